import { majorityValue } from '@quorate/base';
import { shellWord } from '@quorate/text-formats';
import { idsOf, isIdle, isWorking } from '../cluster-view.ts';
import { type Finding, groupsOf, type Result, type Step, step } from '../finding.ts';
import {
  type Alarm,
  type Failure,
  type Hash,
  hasAutopilot,
  isFailure,
  metricsOf,
  type Responder,
  statusOf,
} from '../observations.ts';
import { type Context, failuresOf, skippedFor } from './context.ts';
import { decideFirst, hasOtherHistory } from './history-holders.ts';
import { comparisonOf, differingKeysStep, keyEvidence, keyResults } from './keys.ts';
import { isLagging } from './lag.ts';
import { followSteps, gapDetails, recoverCommand, replaceStep } from './replacement.ts';

/** Groups of members with equal data, largest first. */
interface Difference {
  readonly code: 'hash-mismatch' | 'revision-mismatch' | 'key-mismatch';
  readonly groups: readonly (readonly bigint[])[];
  readonly evidence: string;
}

type MemberHash = Hash & { readonly id: bigint };

/** Groups the hashes that cover the same revisions in the same way. Only these are comparable. */
export function comparableGroups(hashes: ReadonlyMap<bigint, Hash | Failure>): [MemberHash, ...MemberHash[]][] {
  const known = [...hashes].flatMap(([id, hash]) => (isFailure(hash) ? [] : [{ ...hash, id }]));
  return groupsOf(
    known,
    ({ revision, compactRevision, release }) => `${revision} ${Math.max(0, compactRevision)} ${release}`,
  );
}

export const hashesDiffer = (hashes: ReadonlyMap<bigint, Hash | Failure>): boolean =>
  comparableGroups(hashes).some((group) => group.some(({ hash }) => hash !== group[0].hash));

function hashDifference({ observations: { hashes } }: Context): Difference | undefined {
  for (const comparable of isFailure(hashes) ? [] : comparableGroups(hashes)) {
    const groups = groupsOf(comparable, ({ hash }) => hash).map((group) => group.map(({ id }) => id));
    const evidence = `the hashes at revision ${comparable[0].revision} differ`;
    if (groups.length > 1) return { code: 'hash-mismatch', groups, evidence };
  }
  return undefined;
}

function keyDifference(context: Context): Difference | undefined {
  const comparison = comparisonOf(context);
  if (comparison === undefined || comparison.groups.length < 2) return undefined;
  const code = comparison.lowerRevisions.size > 0 ? 'revision-mismatch' : 'key-mismatch';
  return { code, groups: comparison.groups, evidence: keyEvidence(context, comparison) };
}

function revisionDifference({ view }: Context): Difference | undefined {
  const idle = view.responders.filter((one) => isIdle(one) && one.now.revision === one.before?.revision);
  for (const comparable of groupsOf(idle, ({ now }) => now.appliedIndex)) {
    const groups = groupsOf(comparable, ({ now }) => now.revision);
    const revisions = groups.map(([{ now }]) => now.revision).reverse();
    const evidence = `the revisions at index ${comparable[0].now.appliedIndex} are ${revisions.join(' and ')}`;
    if (groups.length > 1) return { code: 'revision-mismatch', groups: groups.map(idsOf), evidence };
  }
  return undefined;
}

export const differenceOf = (context: Context): Difference | undefined =>
  hashDifference(context) ?? keyDifference(context) ?? revisionDifference(context);

/**
 * Returns the members whose data equals that of a majority of all voters, including the voters that were not compared.
 */
function confirmedBy({ view }: Context, { groups }: Difference): readonly bigint[] {
  const groupOfEachVoter = view.voters.flatMap(({ id }) => groups.filter((group) => group.includes(id)));
  return majorityValue(groupOfEachVoter, view.voters.length) ?? [];
}

export function alarmsOf({ view }: Context, name: string): Alarm[] {
  // The member with the newest log knows which alarms have ended.
  const [alarms = []] = view.responders.flatMap(({ now }) => (isFailure(now.status) ? [] : [now.status.alarms]));
  return alarms.filter((alarm) => alarm.name === name);
}

/**
 * Returns the members whose data may be wrong. They must not lead, get a vote or start a new cluster, because others
 * would copy their data. Once members differ, that includes those that were not compared: they may have a snapshot of
 * either side.
 */
export function disputedMembers(context: Context): bigint[] {
  const { members, responders } = context.view;
  const difference = differenceOf(context);
  const alarmed = alarmsOf(context, 'CORRUPT').map(({ memberId }) => memberId);
  const ids = [...new Set([...members.map(({ id }) => id), ...idsOf(responders)])];
  // The alarm has the id 0 if the leader could not tell which member is wrong.
  if (difference === undefined) return alarmed.includes(0n) ? ids : ids.filter((id) => alarmed.includes(id));
  const confirmed = confirmedBy(context, difference);
  return ids.filter((id) => !confirmed.includes(id) || alarmed.includes(id));
}

/** Returns the voters that can take over the leadership. */
export function successors(context: Context): Responder[] {
  const { view } = context;
  const disputed = disputedMembers(context);
  return view.responders.filter(
    (one) => isWorking(one) && !one.now.isLearner && !disputed.includes(one.now.id) && !isLagging(view, one),
  );
}

/** Tells whether any Quorate member reports that the disk of this member is slow. */
export const hasSlowDisk = ({ view }: Context, id: bigint): boolean =>
  view.responders.some(({ now }) => metricsOf(now)?.slowMembers.some((one) => one.id === id && one.cause === 'disk'));

export function checkData(context: Context): Result[] {
  const difference = differenceOf(context);

  const knowsAlarms = context.view.responders.some(({ now }) => statusOf(now) !== undefined);
  return [
    ...(difference === undefined ? [] : [differenceFinding(context, difference)]),
    ...corruptAlarm(context, difference !== undefined),
    ...skippedHashes(context),
    ...keyResults(context, difference !== undefined),
    ...(knowsAlarms ? [] : skippedFor(context, 'alarms', failuresOf(context.view, 'status'))),
  ];
}

function differenceFinding(context: Context, difference: Difference): Finding {
  const { view } = context;
  const { code, groups, evidence } = difference;
  const confirmed = confirmedBy(context, difference);
  const members = groups.flat().filter((id) => !confirmed.includes(id));
  const samples = groups.flatMap((group) => group.slice(0, 1));
  const keys = differingKeysStep(context);
  if (confirmed.length > 0) {
    const summary = `The data of ${view.namesOf(members)} differs from that of ${view.namesOf(confirmed)}: ${evidence}.`;
    const steps = mayDifferByRelease(context) ? decisionSteps(context, samples) : repairSteps(context, members);
    return { code, severity: 'critical', summary, members, steps: [...keys, ...steps] };
  }
  const sides = groups.map((group) => view.namesOf(group)).sort();
  const summary = `The members have different data (${sides.join(' / ')}), and no side is a majority of the voters: ${evidence}.`;
  return { code, severity: 'critical', summary, members, steps: [...keys, ...decisionSteps(context, samples)] };
}

/**
 * If releases have applied an entry differently, the majority is no better than the other side. A new member would also
 * read that entry from the log again.
 */
const mayDifferByRelease = ({ view }: Context): boolean => view.isMixed || view.hasDivergentEntries;

/**
 * Returns the steps that keep the data of one side, which the user chooses.
 * @param ids one member of each side
 */
export function decisionSteps(context: Context, ids: readonly bigint[]): Step[] {
  const { view, command } = context;
  const [first = '', ...others] = ids.flatMap((id) => view.responderOf(id)?.endpoint ?? []);
  const diffs = others.map((other) =>
    command([first], `diff '' --dest-endpoints=${shellWord(other)}`, { isSlow: true, hasDestination: true }),
  );
  const isIncomplete = view.voters.some(({ presence }) => presence !== 'responds');
  return [
    step('Stop the writes of your clients, and save the data of each side:', ...snapshotCommands(context, ids)),
    ...(isIncomplete ? [step('Bring back the missing voters, and run the doctor again. They may decide.')] : []),
    ...(view.isDown ? [] : [step('List the keys that differ:', ...diffs)]),
    ...(hasOtherHistory(context) ? [decideFirst] : restoreSteps(context)),
  ];
}

/** A directory would keep its log, from which new members would compute other data than the chosen database has. */
function restoreSteps(context: Context): Step[] {
  const restore = step(
    'Decide which side is right, and stop all members. Bring the saved file of that side to the machine of its member, run this command there, and start the member as usual:',
    recoverCommand('--keep=FILE'),
  );
  const details = [lossText, ...gapDetails(context), ...(mayDifferByRelease(context) ? releaseTexts : [])];
  return [{ ...restore, details }, ...followSteps(context, context.view.members)];
}

const lossText =
  'You lose the keys, leases, users and grants that only another side has, even if clients got a response for them. The saved files keep them. Write those that you need again after the restore.';

const releaseTexts = [
  'The majority may be the side that lacks writes. Do not just replace a member: a new member may read the same log, and differ again.',
  'Start all members with the program and the release of the member that you restore.',
];

function snapshotCommands({ view, command }: Context, ids: readonly bigint[]): string[] {
  return ids
    .flatMap((id) => view.responderOf(id) ?? [])
    .map(({ endpoint, now }) => command([endpoint], `snapshot save member-${now.id.toString(16)}.db`));
}

function repairSteps(context: Context, ids: readonly bigint[]): Step[] {
  const { view, command } = context;
  if (ids.length === 0) return [];
  if (hasOtherHistory(context)) return [decideFirst];
  const isPiloted = (id: bigint) => view.responders.some((one) => one.now.id === id && hasAutopilot(one));
  const manual = ids.filter((id) => !isPiloted(id));
  const snapshots = snapshotCommands(context, manual);
  const steps =
    snapshots.length === 0
      ? []
      : [step('Save the differing data, which may have keys that the others lack:', ...snapshots)];
  if (view.isDown)
    return [...steps, step(`Replace ${view.namesOf(ids)} when the cluster serves again; the doctor then prints how.`)];
  const [successor] = successors(context);
  if (view.leader !== undefined && ids.includes(view.leader.now.id) && successor !== undefined) {
    const move = command([view.leader.endpoint], `move-leader ${successor.now.id.toString(16)}`);
    steps.push(step(`Let ${view.nameOf(successor.now.id)} lead, because members copy the data of the leader:`, move));
  }
  for (const id of ids) {
    const name = view.nameOf(id);
    const automatic = `The autopilot of ${name} repairs it after its next comparison, usually within a minute, and keeps the old files.`;
    steps.push(
      replaceStep(context, isPiloted(id) ? `${automatic} If this lasts, replace it.` : `Replace ${name}.`, id, ids),
    );
  }
  return steps;
}

function corruptAlarm(context: Context, hasDifference: boolean): Finding[] {
  const { view, command } = context;
  const members = alarmsOf(context, 'CORRUPT').map(({ memberId }) => memberId);
  if (members.length === 0) return [];
  // The alarm has the id 0 if the leader could not tell which member is wrong, and it outlasts a removed member.
  const current = members.filter((id) => view.members.some((member) => member.id === id));
  const disarm = command(view.endpointsWithout(...members), 'alarm disarm');
  const piloted = idsOf(view.responders.filter(hasAutopilot));
  // An autopilot repairs its member because of the hashes, and not because of the alarm.
  const unrepaired = hasDifference || view.isDown ? [] : current.filter((id) => piloted.includes(id));
  const replaced = hasDifference ? [] : current.filter((id) => !unrepaired.includes(id));
  const ending =
    piloted.length > 0 && !members.includes(0n) && unrepaired.length === 0
      ? 'The autopilot ends the alarm once its member is removed and a majority has the same data, or logs why not. If the alarm lasts although all members have the right data, end it:'
      : 'When all members have the same data, end the alarm:';
  return [
    {
      code: 'alarm-corrupt',
      severity: 'critical',
      summary: `The alarm CORRUPT is active${current.length > 0 ? ` for ${view.namesOf(current)}` : ''}, so writes fail.`,
      members: current,
      steps: [
        ...repairSteps(context, replaced),
        ...unrepaired.map((id) =>
          replaceStep(
            context,
            `The autopilot replaces ${view.nameOf(id)} only if its keys differ, but you can replace it anyway.`,
            id,
            unrepaired,
          ),
        ),
        step(ending, disarm),
      ],
    },
  ];
}

function skippedHashes(context: Context): Result[] {
  const { hashes } = context.observations;
  if (isFailure(hashes)) return [{ check: 'hashes', reason: hashes.problem }];
  const failures = [...hashes].flatMap(([id, hash]) => (isFailure(hash) ? [[id, hash] as const] : []));
  const [first = [], ...others] = comparableGroups(hashes);
  const apart = { problem: 'no other member has a hash for the same revision, compaction and release' };
  const alone = [...(first.length === 1 && hashes.size > 1 ? first : []), ...others.flat()];
  // The comparison of the keys takes the place of hashes that are not comparable.
  const comparison = comparisonOf(context);
  const compared = comparison?.cutShort === undefined ? (comparison?.groups.flat() ?? []) : [];
  const left = alone.filter(({ id }) => !compared.includes(id));
  return skippedFor(context, 'hashes', [...failures, ...left.map(({ id }) => [id, apart] as const)]);
}
