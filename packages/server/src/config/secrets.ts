const hidden = '***';

/** The log must not contain the values of these flags. */
const secretFlags: ReadonlySet<string> = new Set(['discovery-password']);

/** Variables of other programs may begin with `ETCD_` too, for example `ETCD_ROOT_PASSWORD` of a container image. */
const secretVariable = /PASS(?:WORD|WD|PHRASE)?(?:_|$)|SECRET|CREDENTIAL|PRIVATE|TOKEN|KEY(?:_|$)/;

/** Returns the value of a flag for the log. */
export function shownValue(flag: string, value: string): string {
  return secretFlags.has(flag) ? hidden : value;
}

/** Returns the value of an environment variable that is not a setting, for the log. */
export function shownVariable(name: string, value: string): string {
  return secretVariable.test(name) && value !== '' ? hidden : value;
}

/** Returns the command line for the log, with secrets hidden. */
export function shownArguments(args: readonly string[]): string[] {
  return args.map((argument, position) => {
    const [, start = '', name = '', value] = /^(--?([^=]+)=)(.*)$/s.exec(argument) ?? [];
    if (value !== undefined) return `${start}${shownValue(name, value)}`;
    return shownValue((args[position - 1] ?? '').replace(/^--?/, ''), argument);
  });
}
