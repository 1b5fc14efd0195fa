import { parseMetrics } from '@quorate/base';

export interface AutopilotAction {
  readonly text: string;
  readonly count: number;
  readonly lastMs: number;
}

const texts: Readonly<Record<string, string>> = {
  form: 'Formed the cluster',
  join: 'Joined the cluster',
  repair: 'Moved its damaged files aside',
  stop: 'Stopped for a repair',
  remove: 'Removed the former self of a member',
  'remove-dead': 'Removed a dead voter that was replaced',
  add: 'Added a learner',
  promote: 'Promoted a learner',
  compact: 'Compacted history older than an hour',
  'compact-early': 'Compacted younger history, because the quota or the memory limit was near',
  shrink: 'Shrank the database file',
  disarm: 'Cleared the alarm NOSPACE',
  move: 'Updated its peer URLs',
  'disarm-corrupt': 'Cleared the alarm CORRUPT of a removed member',
  transfer: 'Transferred the leadership to a better member',
};

const names = {
  enabled: 'quorate_autopilot_enabled',
  count: 'quorate_autopilot_actions_total',
  last: 'quorate_autopilot_last_action_timestamp_seconds',
} as const;

/** Returns the actions in the text of `/metrics`, the latest first; undefined if the member has no autopilot. */
export function autopilotActions(text: string): readonly AutopilotAction[] | undefined {
  const metrics = parseMetrics(text, new Set(Object.values(names)));
  if (!metrics.has(names.enabled)) return undefined;
  const actions = (metrics.get(names.count) ?? []).map(({ labels: { action = '' }, value: count }) => {
    const seconds = metrics.get(names.last)?.find(({ labels }) => labels.action === action)?.value ?? 0;
    return { text: texts[action] ?? action, count, lastMs: seconds * 1_000 };
  });
  return actions.sort((a, b) => b.lastMs - a.lastMs);
}
