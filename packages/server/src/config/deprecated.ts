import { formatDuration, parseDurationMs } from '@quorate/text-formats';
import type { RawSettings, SettingNote } from './parse.ts';

const texts: ReadonlyMap<string, string> = new Map([
  ['max-snapshots', '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.'],
  [
    'v2-deprecation',
    '--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.',
  ],
]);

/** Returns a warning for each deprecated flag that is set. */
export function deprecationWarnings(settings: RawSettings): SettingNote[] {
  return [...texts].flatMap(([name, message]) => (settings.sources.has(name) ? [{ level: 'warn', message }] : []));
}

const raftTimeoutMinMs = 5_000;

/**
 * Raises the timeouts of peer connections to at least five seconds. As in etcd, the timeouts are not raised if a
 * configuration file is used.
 */
export function raiseRaftTimeouts(settings: RawSettings): void {
  for (const flag of ['raft-read-timeout', 'raft-write-timeout']) {
    const given = parseDurationMs(settings.values.get(flag) ?? '5s');
    if (given === undefined || given >= raftTimeoutMinMs) continue;
    const minimum = formatDuration(raftTimeoutMinMs);
    settings.values.set(flag, minimum);
    settings.notes.push({ level: 'info', message: `${flag} increased to minimum value: ${minimum}` });
  }
}
