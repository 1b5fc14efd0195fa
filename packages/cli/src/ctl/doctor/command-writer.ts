import { type CommandWriter, slowTimeout } from '@quorate/doctor';
import { shellWord } from '@quorate/text-formats';
import type { Invocation } from '../../command-line/command.ts';
import { variableOf } from '../environment.ts';

const copiedFlags = [
  'cacert',
  'cert',
  'key',
  'insecure-transport',
  'insecure-skip-tls-verify',
  'user',
  'password-file',
];
const destinationFlags = ['cacert', 'cert', 'key', 'insecure-transport', 'user', 'password-file'];

/** Writes commands that connect as this invocation does. They never contain a password or a token. */
export function commandWriter({ program, flags, tree }: Invocation): CommandWriter {
  const isVariable = (name: string): boolean => (program.env[variableOf({ name })] ?? '') !== '';
  const settingOf = (name: string): string => {
    // The name may contain a colon if the password is given apart.
    const hasPassword = name === 'user' && flags.text('password') === '' && flags.text('password-file') === '';
    return hasPassword ? flags.text(name).replace(/:.*/s, '') : flags.text(name);
  };
  const settings = new Map<string, string>();
  for (const name of copiedFlags) if (flags.isSet(name) && !isVariable(name)) settings.set(name, settingOf(name));
  if (flags.isSet('auth-jwt-token') && !isVariable('auth-jwt-token')) settings.set('auth-jwt-token', 'TOKEN');
  // Discovered endpoints would replace those of the command.
  if (isVariable('discovery-srv')) settings.set('discovery-srv', '');
  return (endpoints, words, options) => {
    const all = new Map([['endpoints', endpoints.join(',')], ...settings]);
    if (options?.isSlow === true) all.set('command-timeout', slowTimeout);
    const [before, after]: [string[], string[]] = [[], []];
    // The flags of a destination must follow the name of the command.
    const destination = (options?.hasDestination === true ? destinationFlags : [])
      .filter((name) => flags.isSet(name))
      .map((name) => `--dest-${name}=${shellWord(settingOf(name))}`);
    for (const [name, value] of all) {
      // ctl rejects a flag whose variable is set.
      if (isVariable(name)) before.push(`${variableOf({ name })}=${shellWord(value)}`);
      else after.push(`--${name}=${shellWord(value)}`);
    }
    return [...before, tree.program, ...after, words, ...destination].join(' ');
  };
}
