import { humanBytes } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import type { ClusterView } from '../cluster-view.ts';
import { type Finding, groupsOf, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

const quota = 'quota-backend-bytes';
/** The values of these settings are numbers of bytes, or `none`. */
const capacities = [quota, 'memory-limit'];

const effects: ReadonlyMap<string, string> = new Map([
  [quota, 'When the data fills the smallest quota of a voter, the writes of all members stop.'],
  [
    'memory-limit',
    'A member with a smaller limit refuses new keys earlier, and can run out of memory for the writes of the other members.',
  ],
  ['max-request-bytes', 'A large request succeeds at some members, and fails at the others.'],
  ['max-txn-ops', 'A long transaction succeeds at some members, and fails at the others.'],
  ['auto-compaction-retention', 'A change of the leader changes how much history the cluster keeps.'],
  ['heartbeat-interval', 'A leader with a longer interval can lose the leadership although it works.'],
  ['election-timeout', 'A member with a shorter timeout starts elections while the others still wait for the leader.'],
  ['auth-token', 'A member rejects the tokens of the other members, so clients must log in again when they switch.'],
  ['auth-token-ttl', 'A token expires at some members while it is still valid at the others.'],
  ['join-token-file', 'A leader with another token neither adds, replaces nor promotes a member.'],
  ['remove-dead-voters-after', 'The value of the leader counts, and a voter with the value 0 prevents each removal.'],
  ['write-limits', 'A client evades a limit if it writes through another member.'],
]);

type Values = ReadonlyMap<bigint, string>;

/** Returns the values of the members for each setting that differs. */
function differences(view: ClusterView): ReadonlyMap<string, Values> {
  const result = new Map<string, Values>();
  for (const { now } of view.responders) {
    const reported = Map.groupBy(metricsOf(now)?.settingValues ?? [], ({ setting }) => setting);
    // Each member describes a secret relative to its own secret, so the reports of two members cannot be merged.
    for (const [setting, values] of reported)
      if (values.length > (result.get(setting)?.size ?? 0))
        result.set(setting, new Map(values.map(({ memberId, value }) => [memberId, value])));
  }
  // etcd reports its quota only to clients.
  const shown = (view.isMixed ? view.responders : []).filter(({ now }) => now.quotaBytes !== 0);
  const quotas = new Map([
    ...(result.get(quota) ?? []),
    ...shown.map(({ now }) => [now.id, now.quotaBytes < 0 ? 'none' : String(now.quotaBytes)] as const),
  ]);
  if (new Set(quotas.values()).size > 1) result.set(quota, quotas);
  return result;
}

const bytesOf = (value = ''): number => (value === 'none' ? Number.POSITIVE_INFINITY : Number(value || Number.NaN));

/** Returns the flags in which a member has a smaller quota or memory limit than a voter. */
export function smallerLimits(view: ClusterView, id: bigint): string[] {
  const all = differences(view);
  const isSmaller = (values: Values | undefined) =>
    view.voters.some((voter) => bytesOf(values?.get(id)) < bytesOf(values?.get(voter.id)));
  return capacities.filter((setting) => isSmaller(all.get(setting))).map((setting) => `--${setting}`);
}

/** Reports each setting in which the members differ. */
export function checkSettings({ view }: Context): Finding[] {
  return [...differences(view)].map(([setting, values]) => {
    const isCapacity = capacities.includes(setting);
    const groups = groupsOf([...values], ([, value]) => value).map((group) => ({
      value: group[0][1],
      ids: group.map(([id]) => id),
    }));
    // The largest limit is the only one that is known to hold the data.
    if (isCapacity) groups.sort((a, b) => bytesOf(b.value) - bytesOf(a.value));
    const shown = (value: string) =>
      isCapacity && Number.isFinite(bytesOf(value)) ? `${value} (${humanBytes(bytesOf(value))})` : printable(value);
    const parts = groups.map(({ value, ids }) => `${shown(value)} at ${view.namesOf(ids)}`);
    const others = groups.slice(1).flatMap(({ ids }) => ids);
    const flag = `--${printable(setting)}`;
    const model = view.namesOf(groups[0]?.ids ?? []);
    return {
      code: 'setting-differs',
      severity: 'warning',
      summary: `The members differ in ${flag}: ${parts.join('; ')}. ${effects.get(setting) ?? ''}`.trim(),
      members: others,
      steps: [
        step(
          `Give all members the same value, for example that of ${model}. Restart one member at a time. If you are changing the value, complete that change.`,
        ),
      ],
    };
  });
}
