import { type Flag, FlagValues, valueProblem } from './flag.ts';

/** The flags are wrong. The message is that of the library pflag, which etcd uses. */
export class FlagError extends Error {
  readonly mistake: FlagMistake;

  constructor(message: string, mistake: FlagMistake) {
    super(message);
    this.mistake = mistake;
  }
}

export type FlagMistake =
  | { readonly kind: 'unknown'; readonly argument: string }
  | { readonly kind: 'no-value'; readonly flag: Flag }
  | { readonly kind: 'invalid-value'; readonly flag: Flag; readonly text: string };

export const helpFlag = (command: string): Flag => ({
  name: 'help',
  short: 'h',
  kind: 'bool',
  meaning: `help for ${command}`,
});

export const longFlag = (flags: readonly Flag[], name: string): Flag | undefined =>
  flags.find((flag) => flag.name === name) ?? (name === 'help' ? helpFlag('') : undefined);

export const shortFlag = (flags: readonly Flag[], letter: string): Flag | undefined =>
  flags.find((flag) => flag.short === letter) ?? (letter === 'h' ? helpFlag('') : undefined);

/** `--flag` alone means `--flag=true`, and a value after a blank is an argument of its own. */
export const isValueOptional = (flag: Flag): boolean => flag.kind === 'bool';

export interface ReadFlags {
  readonly values: FlagValues;
  readonly args: readonly string[];
  readonly argsBeforeDashes: number | undefined;
  readonly wantsHelp: boolean;
}

/**
 * Separates flags from arguments. Flags may stand anywhere before `--`.
 * @throws FlagError
 */
export function readFlags(flags: readonly Flag[], command: readonly string[]): ReadFlags {
  const values = new FlagValues([...flags, helpFlag('')]);
  const args: string[] = [];
  let rest = command;
  let argsBeforeDashes: number | undefined;
  const next = (): string | undefined => {
    const [value] = rest;
    rest = rest.slice(1);
    return value;
  };
  for (let argument = next(); argument !== undefined; argument = next()) {
    if (argument === '--') {
      argsBeforeDashes = args.length;
      args.push(...rest);
      break;
    }
    if (argument.startsWith('--')) readLong(flags, argument, next, values);
    else if (argument.startsWith('-') && argument !== '-') readShort(flags, argument.slice(1), next, values);
    else args.push(argument);
  }
  return { values, args, argsBeforeDashes, wantsHelp: values.isOn('help') };
}

type Next = () => string | undefined;

function readLong(flags: readonly Flag[], argument: string, next: Next, values: FlagValues): void {
  const [, name = '', written] = /^--([^=]*)(?:=(.*))?$/s.exec(argument) ?? [];
  if (name === '' || name.startsWith('-'))
    throw new FlagError(`bad flag syntax: ${argument}`, { kind: 'unknown', argument });
  const flag = longFlag(flags, name);
  if (flag === undefined) throw new FlagError(`unknown flag: --${name}`, { kind: 'unknown', argument });
  const text = written ?? (isValueOptional(flag) ? 'true' : next());
  if (text === undefined) throw new FlagError(`flag needs an argument: --${name}`, { kind: 'no-value', flag });
  setFlag(flag, text, values);
}

/** Reads `-w json`, `-wjson`, `-w=json`, and several letters such as `-il`. */
function readShort(flags: readonly Flag[], letters: string, next: Next, values: FlagValues): void {
  for (let rest = letters; rest !== '';) {
    const letter = rest[0] as string;
    const flag = shortFlag(flags, letter);
    if (flag === undefined) {
      throw new FlagError(`unknown shorthand flag: '${letter}' in -${rest}`, {
        kind: 'unknown',
        argument: `-${letters}`,
      });
    }
    const after = rest.slice(1);
    if (after.length > 1 && after.startsWith('=')) {
      setFlag(flag, after.slice(1), values);
      return;
    }
    if (isValueOptional(flag)) {
      setFlag(flag, 'true', values);
      rest = after;
      continue;
    }
    const text = after === '' ? next() : after;
    if (text === undefined)
      throw new FlagError(`flag needs an argument: '${letter}' in -${rest}`, { kind: 'no-value', flag });
    setFlag(flag, text, values);
    return;
  }
}

function setFlag(flag: Flag, text: string, values: FlagValues): void {
  const problem = valueProblem(flag.kind, text);
  if (problem !== undefined) {
    const name = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
    const message = `invalid argument ${JSON.stringify(text)} for "${name}" flag: ${problem}`;
    throw new FlagError(message, { kind: 'invalid-value', flag, text });
  }
  values.set(flag.name, text);
}
