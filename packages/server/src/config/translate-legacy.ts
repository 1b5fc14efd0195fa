import { type LegacyFlag, legacyFlags } from './legacy-flags.ts';
import { type RawSettings, UsageError } from './parse.ts';
import { unsupportedFlags } from './unsupported-flags.ts';

/** Older versions of etcd accept these values. Each one means the same as the settings in `now`. */
const legacyValues: readonly { name: string; value: string; now: Readonly<Record<string, string>> }[] = [
  { name: 'logger', value: 'capnslog', now: { logger: 'zap' } },
  { name: 'discovery-fallback', value: 'proxy', now: { 'discovery-fallback': 'exit' } },
  // etcd 3.5 never compacts with an empty mode.
  {
    name: 'auto-compaction-mode',
    value: '',
    now: { 'auto-compaction-mode': 'periodic', 'auto-compaction-retention': '0' },
  },
];

/**
 * Replaces the settings of etcd 3.4 to 3.6 by their successors, with a warning for each. A second call changes nothing.
 * @throws UsageError if a setting asks for a part of etcd v2
 */
export function translateLegacySettings(settings: RawSettings): void {
  const { values, sources, warnings } = settings;
  const warn = (setting: string, effect: string) =>
    warnings.push({ level: 'warn', message: 'a setting of an older etcd is deprecated', fields: { setting, effect } });
  for (const flag of legacyFlags) {
    const value = values.get(flag.name);
    if (value === undefined) continue;
    warn(flag.name, translate(settings, flag, value));
    values.delete(flag.name);
    sources.delete(flag.name);
  }
  for (const { name, value, now } of legacyValues) {
    if (values.get(name) !== value) continue;
    const successors = Object.entries(now);
    for (const [successor, text] of successors) values.set(successor, text);
    warn(`${name}=${value}`, successors.map(([successor, text]) => `--${successor}=${text}`).join(' '));
  }
}

/** Sets the successor of a flag unless the user has set it. Returns a description of the effect. */
function translate(settings: RawSettings, { name, effect }: LegacyFlag, value: string): string {
  const { values, sources } = settings;
  const source = sources.get(name) ?? 'flag';
  const set = (successor: string, text: string): string => {
    if (sources.has(successor)) return `none, because --${successor} is set`;
    values.set(successor, text);
    sources.set(successor, source);
    return `--${successor}=${text}`;
  };
  switch (effect.type) {
    case 'renamed':
      if (source !== 'flag' && unsupportedFlags.has(effect.name)) return `none: ${unsupportedFlags.get(effect.name)}`;
      return set(effect.name, value);
    case 'switch':
      return value === 'true' ? set(effect.name, effect.value) : 'none';
    case 'gate': {
      const gates = values.get('feature-gates')?.split(',') ?? [];
      if (gates.some((gate) => gate.split('=')[0]?.trim() === effect.gate))
        return `none, because --feature-gates sets ${effect.gate}`;
      values.set('feature-gates', [...gates, `${effect.gate}=${value}`].join(','));
      return `--feature-gates=${effect.gate}=${value}`;
    }
    case 'v2': {
      if (value === effect.off || value === '') return 'none';
      const problem = `--${name} is not supported: ${effect.reason}`;
      if (source === 'flag') throw new UsageError(problem, 1, 'verify');
      if (effect.refuses !== 'as-flag') settings.firstStartProblem = problem;
      return `none: ${effect.reason}`;
    }
    case 'none':
      return 'none';
    default:
      return effect satisfies never;
  }
}
