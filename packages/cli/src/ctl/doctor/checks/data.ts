import { idsOf } from '../cluster-view.ts';
import { type Finding, groupsOf, type Result, type Step, step } from '../finding.ts';
import { type Alarm, type Failure, type Hash, isFailure, statusOf } from '../observations.ts';
import { type Context, replaceCommands, restartText, skippedFor } from './context.ts';

/** Groups of members with equal data, largest first. */
interface Difference {
  readonly code: 'hash-mismatch' | 'revision-mismatch';
  readonly groups: readonly (readonly bigint[])[];
  readonly evidence: string;
}

type MemberHash = Hash & { readonly id: bigint };

/** Groups the hashes that cover the same revisions. Only these are comparable. */
export function comparableGroups(hashes: ReadonlyMap<bigint, Hash | Failure>): [MemberHash, ...MemberHash[]][] {
  const known = [...hashes].flatMap(([id, hash]) => (isFailure(hash) ? [] : [{ ...hash, id }]));
  return groupsOf(known, ({ revision, compactRevision }) => `${revision} ${Math.max(0, compactRevision)}`);
}

function hashDifference({ observations: { hashes } }: Context): Difference | undefined {
  for (const comparable of isFailure(hashes) ? [] : comparableGroups(hashes)) {
    const groups = groupsOf(comparable, ({ hash }) => hash).map((group) => group.map(({ id }) => id));
    const evidence = `the hashes at revision ${comparable[0].revision} differ`;
    if (groups.length > 1) return { code: 'hash-mismatch', groups, evidence };
  }
  return undefined;
}

/** A member does not read its index and its revision at the same moment, so only idle members count. */
function revisionDifference({ view }: Context): Difference | undefined {
  const idle = view.responders.filter(
    ({ now, before }) =>
      now.appliedIndex === now.committedIndex &&
      now.appliedIndex === before?.appliedIndex &&
      now.revision === before.revision,
  );
  for (const comparable of groupsOf(idle, ({ now }) => now.appliedIndex)) {
    const groups = groupsOf(comparable, ({ now }) => now.revision);
    const revisions = groups.map(([{ now }]) => now.revision).reverse();
    const evidence = `the revisions at index ${comparable[0].now.appliedIndex} are ${revisions.join(' and ')}`;
    if (groups.length > 1) return { code: 'revision-mismatch', groups: groups.map(idsOf), evidence };
  }
  return undefined;
}

const differenceOf = (context: Context) => hashDifference(context) ?? revisionDifference(context);

/** Returns no member unless more than half of the compared ones agree. */
function minorityOf({ groups: [largest = [], ...others] }: Difference): bigint[] {
  return largest.length > others.flat().length ? others.flat() : [];
}

export function alarmsOf({ view }: Context, name: string): Alarm[] {
  // The member with the newest log knows which alarms have ended.
  const [alarms = []] = view.responders.flatMap(({ now }) => (isFailure(now.status) ? [] : [now.status.alarms]));
  return alarms.filter((alarm) => alarm.name === name);
}

/** Returns the members whose data is probably wrong. */
export function suspectedMembers(context: Context): bigint[] {
  const difference = differenceOf(context);
  return [
    ...(difference ? minorityOf(difference) : []),
    ...alarmsOf(context, 'CORRUPT').map(({ memberId }) => memberId),
  ];
}

export function checkData(context: Context): Result[] {
  const difference = differenceOf(context);
  const statusFailures = context.view.responders.flatMap(({ now }) =>
    isFailure(now.status) ? [[now.id, now.status] as const] : [],
  );
  const knowsAlarms = context.view.responders.some(({ now }) => statusOf(now) !== undefined);
  return [
    ...(difference === undefined ? [] : [differenceFinding(context, difference)]),
    ...corruptAlarm(context, difference !== undefined),
    ...skippedHashes(context),
    ...(knowsAlarms ? [] : skippedFor(context, 'alarms', statusFailures)),
  ];
}

function differenceFinding(context: Context, difference: Difference): Finding {
  const { view } = context;
  const { code, groups, evidence } = difference;
  const minority = minorityOf(difference);
  if (minority.length > 0) {
    const summary = `The data of ${view.namesOf(minority)} differs from that of ${view.namesOf(groups[0] ?? [])}: ${evidence}.`;
    return { code, severity: 'critical', summary, members: minority, steps: repairSteps(context, minority) };
  }
  const sides = groups.map((group) => view.namesOf(group)).join(' / ');
  return {
    code,
    severity: 'critical',
    summary: `The members have different data (${sides}), and no side is a majority: ${evidence}.`,
    members: groups.flat(),
    steps: [
      step(
        'Save the data of each side:',
        ...snapshotCommands(
          context,
          groups.flatMap((group) => group.slice(0, 1)),
        ),
      ),
      step('Decide which side is right, and restore all members from its snapshot.'),
    ],
  };
}

function snapshotCommands({ view, command }: Context, ids: readonly bigint[]): string[] {
  return ids
    .flatMap((id) => view.responderOf(id) ?? [])
    .map(({ endpoint, now }) => command([endpoint], `snapshot save member-${now.id.toString(16)}.db`));
}

function repairSteps(context: Context, ids: readonly bigint[]): Step[] {
  const snapshots = snapshotCommands(context, ids);
  return [
    ...(snapshots.length === 0
      ? []
      : [step('Save the differing data, which may have keys that the others lack:', ...snapshots)]),
    ...ids.map((id) =>
      step(`Replace ${context.view.nameOf(id)}, and start it ${restartText}:`, ...replaceCommands(context, id, ids)),
    ),
  ];
}

function corruptAlarm(context: Context, hasDifference: boolean): Finding[] {
  const { view, command } = context;
  const members = alarmsOf(context, 'CORRUPT').map(({ memberId }) => memberId);
  if (members.length === 0) return [];
  // The alarm has the id 0 if the leader could not tell which member is wrong, and it outlasts a removed member.
  const current = members.filter((id) => view.members.some((member) => member.id === id));
  const disarm = command(view.endpointsWithout(...members), 'alarm disarm');
  return [
    {
      code: 'alarm-corrupt',
      severity: 'critical',
      summary: `The alarm CORRUPT is active${current.length > 0 ? ` for ${view.namesOf(current)}` : ''}, so writes fail.`,
      members: current,
      steps: [
        ...(hasDifference ? [] : repairSteps(context, current)),
        step('When all members have the same data, end the alarm:', disarm),
      ],
    },
  ];
}

function skippedHashes(context: Context): Result[] {
  const { hashes } = context.observations;
  if (isFailure(hashes)) return [{ check: 'hashes', reason: hashes.problem }];
  const failures = [...hashes].flatMap(([id, hash]) => (isFailure(hash) ? [[id, hash] as const] : []));
  const [first = [], ...others] = comparableGroups(hashes);
  const apart = { problem: 'no other member has a hash for the same revision and compaction' };
  const alone = [...(first.length === 1 && hashes.size > 1 ? first : []), ...others.flat()];
  return skippedFor(context, 'hashes', [...failures, ...alone.map(({ id }) => [id, apart] as const)]);
}
