import { type Flag, flags } from './flag-table.ts';
import { refuseMisplaced, seemsToRestrict } from './misplaced-restrictions.ts';
import { variableHint } from './name-hints.ts';
import { invalidValue, type RawSettings, UsageError } from './parse.ts';
import { shownValue, shownVariable } from './secrets.ts';
import { checkEtcdValue, checkValue } from './values.ts';

/** Environment variables by name, like `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

const conflictMessage =
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))';

export const environmentName = (flag: Flag): string => `ETCD_${flag.name.toUpperCase().replaceAll('-', '_')}`;

/** A variable must not replace the start of a member by another action, so these flags have none. */
export const hasVariable = ({ name }: Flag): boolean => name !== 'version' && name !== 'check-config';

/** The flags sorted by name, the order in which etcd reads their variables. */
const settableFlags = flags.filter(hasVariable).sort((a, b) => (a.name < b.name ? -1 : 1));

/**
 * Adds the settings from environment variables. The function records each variable in `settings.notes`, even if this
 * function throws.
 * @param exists tells whether a file or directory exists
 * @throws UsageError when a flag and its variable are both set, or a value is invalid
 */
export function addEnvironment(
  settings: RawSettings,
  environment: Environment,
  exists: (path: string) => boolean = () => false,
): void {
  const version = environment.ETCD_VERSION;
  const isVersionIgnored = version !== undefined && version !== '';
  if (isVersionIgnored) {
    const fields = { key: 'ETCD_VERSION', value: version };
    settings.notes.push({ level: 'warn', message: 'cannot set special environment variable', fields });
  }
  const { used, problem } = applyVariables(settings, environment, exists);
  if (isVersionIgnored) used.add('ETCD_VERSION');
  checkOtherVariables(settings, environment, used);
  if (problem !== undefined) throw problem;
}

/** Returns the names of the applied variables and the last error. Like etcd, it continues after an error. */
function applyVariables(
  settings: RawSettings,
  environment: Environment,
  exists: (path: string) => boolean,
): { used: Set<string>; problem?: UsageError } {
  const used = new Set<string>();
  let problem: UsageError | undefined;
  for (const flag of settableFlags) {
    const variable = environmentName(flag);
    const given = environment[variable];
    if (given === undefined || given === '' || settings.sources.get(flag.name) === 'flag') continue;
    used.add(variable);
    const value = withoutQuotes(settings, flag, given, exists);
    const checked = checkValue(flag, value);
    if (flag.status === 'removed' && 'reason' in checkEtcdValue(flag, value)) {
      // etcd 3.7 starts with such a variable, which may be meant for another program.
      const message = 'environment: a variable of an older etcd has an invalid value and no effect';
      settings.notes.push({ level: 'warn', message, fields: { 'environment-variable': variable } });
      continue;
    }
    if ('reason' in checked) {
      const message = `invalid value ${JSON.stringify(value)} for ${variable}: ${checked.reason}`;
      problem = new UsageError(message, 1, 'verify', {}, invalidValue(variable, flag, value));
      continue;
    }
    settings.values.set(flag.name, checked.value);
    settings.sources.set(flag.name, 'environment');
    settings.notes.push({
      level: 'info',
      message: 'recognized and used environment variable',
      fields: { 'variable-name': variable, 'variable-value': shownValue(flag.name, value) },
    });
  }
  return { used, ...(problem === undefined ? {} : { problem }) };
}

/**
 * Removes the quotes and line ends that `docker --env-file` and similar tools copy from a file. They stay if a
 * directory has them in its name, so that a member finds the data that it already has.
 */
function withoutQuotes({ notes }: RawSettings, flag: Flag, given: string, exists: (path: string) => boolean): string {
  const line = given.replace(/[\r\n]+$/, '');
  const value = /^(["'])(.*)\1$/s.exec(line)?.[2] ?? line;
  if (value === given) return value;
  const directory = flag.name === 'name' ? `${given}.etcd` : given;
  const isKept = ['name', 'data-dir', 'wal-dir'].includes(flag.name) && exists(directory);
  const fields = { 'environment-variable': environmentName(flag) };
  notes.push(
    isKept
      ? {
          level: 'warn',
          message: 'environment: a value keeps its quotes or line end, since a directory of that name exists',
          fields: { ...fields, directory },
        }
      : { level: 'warn', message: 'environment: the quotes or the line end around a value are ignored', fields },
  );
  return isKept ? given : value;
}

/**
 * Checks the variables that were not applied. If a flag overrides a variable, even an empty one, that is an error.
 * So is an unknown variable that is meant to restrict access. Others get a warning.
 */
function checkOtherVariables(settings: RawSettings, environment: Environment, used: ReadonlySet<string>): void {
  const given = settableFlags.filter((flag) => settings.sources.get(flag.name) === 'flag');
  for (const [name, value] of Object.entries(environment)) {
    if (!name.startsWith('ETCD_') || used.has(name)) continue;
    const flag = given.find((one) => environmentName(one) === name);
    if (flag !== undefined) {
      const explanation = {
        problem: `both --${flag.name} and ${name} are set`,
        advice: `Remove the flag, or run: unset ${name}`,
      };
      throw new UsageError(conflictMessage, 1, 'fatal', { 'environment-variable': name }, explanation);
    }
    refuseUnknownRestriction(name, value, settings);
    const hint = variableHint(name);
    settings.notes.push({
      level: 'warn',
      message: 'unrecognized environment variable',
      fields: {
        'environment-variable': `${name}=${shownVariable(name, value ?? '')}`,
        ...(hint === undefined ? {} : { hint }),
      },
    });
  }
}

/** @throws UsageError if the name is not that of a variable, and the value is meant to restrict access */
export function refuseUnknownRestriction(name: string, value: string | undefined, used: RawSettings): void {
  if (!name.startsWith('ETCD_') || flags.some((flag) => environmentName(flag) === name)) return;
  // Templates for etcd 3.3 have this old name beside the new one.
  if (name === 'ETCD_PEER_CA_FILE' && value && !used.values.get('peer-trusted-ca-file'))
    refuseMisplaced(name, 'a member has no such variable', 'use ETCD_PEER_TRUSTED_CA_FILE');
  if (seemsToRestrict(name.slice('ETCD_'.length), value))
    refuseMisplaced(name, 'a member has no such variable', variableHint(name) ?? 'correct the name, or unset it');
}
