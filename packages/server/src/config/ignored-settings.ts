import { listed, printable } from '@quorate/text-formats';
import { type Environment, environmentName, hasVariable, refuseUnknownRestriction } from './environment.ts';
import { type Flag, flags } from './flag-table.ts';
import { refuseMisplaced, restrictingFlags } from './misplaced-restrictions.ts';
import { describeFileKey } from './name-hints.ts';
import type { RawSettings } from './parse.ts';
import { checkValue } from './values.ts';

/** People write these flags of etcd 2 for the flag beside them. */
const intendedFlags: ReadonlyMap<string, string> = new Map([
  ['config', '--config-file'],
  ['v', '--version or --log-level=debug'],
  ['vv', '--log-level=debug'],
]);

/**
 * Returns a sentence for each setting that the member ignores without a warning in its log, as etcd does.
 * @param given the flags of the command line
 * @param used the settings of the member, which are those of the configuration file if there is one
 */
export function ignoredSettings(given: RawSettings, environment: Environment, used: RawSettings): string[] {
  const withoutEffect = flags.flatMap((flag) => whyWithoutEffect(flag, used) ?? []);
  return [...(used === given ? [] : replacedByFile(given, environment, used)), ...withoutEffect];
}

/** Returns a sentence about the flags and variables that a configuration file overrides, if there are any. */
export function replacedByFile(given: RawSettings, environment: Environment, used: RawSettings): string[] {
  const others = flags.filter((flag) => flag.name !== 'config-file' && hasVariable(flag));
  const names = [
    ...others
      .filter(({ name }) => given.values.has(name) && given.values.get(name) !== used.values.get(name))
      .map(({ name }) => `--${name}`),
    ...others.map(environmentName).filter((name) => environment[name]),
  ];
  if (names.length === 0) return [];
  const [verb, object] = names.length === 1 ? ['has', 'this setting'] : ['have', 'these settings'];
  // In the file, the setting would remove the other members at every start.
  const forces = names.some((name) => name === '--force-new-cluster' || name === 'ETCD_FORCE_NEW_CLUSTER');
  const advice = forces ? 'To continue from this member, run "quorate recover".' : `Move ${object} into the file.`;
  return [`${listed(names)} ${verb} no effect beside a configuration file. ${advice}`];
}

/** @throws UsageError if a flag or a variable restricts access, and the configuration file lacks that value */
export function refuseReplacedRestrictions(given: RawSettings, environment: Environment, used: RawSettings): void {
  for (const flag of restrictingFlags) {
    const variable = environmentName(flag);
    const texts = { [`--${flag.name}`]: given.values.get(flag.name), [variable]: environment[variable] };
    for (const [setting, text] of Object.entries(texts)) {
      if (!text) continue;
      const checked = checkValue(flag, text);
      const value = 'value' in checked ? checked.value : text;
      if ([flag.default, '*', used.values.get(flag.name)].includes(value)) continue;
      const remedy = `remove it, and set ${describeFileKey(flag.fileKey)} in the file`;
      refuseMisplaced(setting, 'the configuration file replaces flags and variables', remedy);
    }
  }
  for (const [name, value] of Object.entries(environment)) refuseUnknownRestriction(name, value, used);
}

function whyWithoutEffect(flag: Flag, settings: RawSettings): string | undefined {
  const { name, kind, meaning, values } = flag;
  const value = settings.values.get(name);
  if (value === undefined) return undefined;
  const source = settings.sources.get(name) ?? 'flag';
  const written = { flag: `--${name}`, environment: environmentName(flag), file: flag.fileKey }[source];
  if (name === 'metrics' && values?.includes(value) === false) {
    return `${written}=${printable(value)} has no effect. Use ${listed(values, 'or')}.`;
  }
  if (kind !== 'ignored' && !/has no effect/i.test(meaning)) return undefined;
  const intended = intendedFlags.get(name);
  return `${written} has no effect. ${intended === undefined ? 'Remove it.' : `Did you mean ${intended}?`}`;
}
