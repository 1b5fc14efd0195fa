import type { Invocation } from '../command-line/command.ts';
import { ExitError, exitCodes, SilentExit } from '../command-line/command.ts';
import { expectedValue, type Flag, type FlagValues, valueProblem } from '../command-line/flag.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { writeLog } from './log.ts';

const prefix = 'ETCDCTL_';

/** These variables belong to the command `watch`. */
const watchVariables: readonly string[] = ['ETCDCTL_WATCH_KEY', 'ETCDCTL_WATCH_RANGE_END'];

export const variableOf = ({ name }: Pick<Flag, 'name'>): string =>
  `${prefix}${name.toUpperCase().replaceAll('-', '_')}`;

/**
 * Sets the flags that the command line does not contain from the variables ETCDCTL_NAME.
 * @param shared the flags that have variables
 * @throws SilentExit if a flag and its variable are both set
 */
export function addEnvironment({ program, flags, path }: Invocation, shared: readonly Flag[]): void {
  for (const flag of shared) {
    const variable = variableOf(flag);
    const text = program.env[variable];
    if (text === undefined || text === '') continue;
    if (flags.isSet(flag.name)) {
      if (program.stderr.isTTY === true) {
        const problem = `both --${flag.name} and ${variable} are set`;
        throw new ExitError(exitCodes.failure, problem, { advice: `Remove the flag, or run: unset ${variable}` });
      }
      writeLog(program, 'fatal', conflictText, { 'environment-variable': variable });
      throw new SilentExit(exitCodes.failure);
    }
    if (valueProblem(flag.kind, text) === undefined) flags.set(flag.name, text);
    // An ignored switch could turn TLS or a check off.
    else if (flag.kind === 'bool') throw new ExitError(exitCodes.failure, `${variable} is not ${expectedValue(flag)}`);
    else tellPerson(program, `Warning: ${variable} has no effect, because it is not ${expectedValue(flag)}.`);
  }
  const known = new Set([...shared.map(variableOf), ...(path.endsWith(' watch') ? watchVariables : [])]);
  for (const [name, value] of Object.entries(program.env)) {
    if (!name.startsWith(prefix) || known.has(name)) continue;
    writeLog(program, 'warn', 'unrecognized environment variable', { 'environment-variable': `${name}=${value}` });
  }
  if (flags.isOn('debug')) program.stderr.write(shownSettings(flags, shared));
  for (const name of ['cert', 'key', 'cacert']) {
    if (!flags.isSet(name) || flags.text(name) !== '') continue;
    throw new ExitError(exitCodes.badArguments, `empty string is passed to --${name} option`);
  }
}

const secrets: readonly string[] = ['password', 'auth-jwt-token'];

/** Lists all settings, without the passwords. */
function shownSettings(flags: FlagValues, shared: readonly Flag[]): string {
  return shared
    .map((flag) => {
      const text = flag.name === 'user' ? flags.text(flag.name).replace(/:.*$/s, ':<hidden>') : flags.shown(flag.name);
      return `${variableOf(flag)}=${secrets.includes(flag.name) && text !== '' ? '<hidden>' : text}\n`;
    })
    .sort()
    .join('');
}

const conflictText =
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))';
