import { humanBytes } from '@quorate/base';
import { idsOf } from '../cluster-view.ts';
import { type Finding, type Result, type Step, step } from '../finding.ts';
import { hasAutopilot, isFailure, metricsOf, type Reading, type Responder } from '../observations.ts';
import { criticalQuotaShare, isFragmented, quotaShareMin } from '../thresholds.ts';
import { type Context, skippedFor } from './context.ts';
import { alarmsOf } from './data.ts';
import { decideFirst, hasOtherHistory } from './history-holders.ts';

/**
 * A history that was never compacted needs attention from this number of old revisions on, or from this share of the
 * quota.
 */
const oldRevisionsMin = 100_000;
const historyQuotaShareMin = 0.25;
/** A compaction that is not urgent keeps this share of the revisions, so that watches can continue. */
const keptShare = 0.01;

/** The database needs about so many bytes for a key beyond the key and its value. */
const recordOverheadBytes = 50;

/** Each record has a revision of this size as its key. */
const revisionKeyBytes = 17;

/** Records fill at least this share of the pages that they need. */
const pageFillMin = 0.4;

const compactsItself = ({ now }: Responder): boolean => metricsOf(now)?.autopilot?.compacts === true;

/** Returns the largest quota of the voters and of one more member. It is Infinity if one of them has no quota. */
function largestQuota({ view }: Context, own: Reading): number {
  const voters = view.responders.map(({ now }) => now).filter(({ isLearner }) => !isLearner);
  return Math.max(
    ...[own, ...voters].map(({ quotaBytes }) => (quotaBytes < 0 ? Number.POSITIVE_INFINITY : quotaBytes)),
  );
}

/**
 * Estimates the size without history. The estimate is rather too low, because a high one leads to the advice to delete
 * keys.
 */
function liveBytesOf(context: Context, responder: Responder): number {
  const { prefixes } = context.observations;
  const { now, before = now } = responder;
  const inUse = Math.min(now.bytesInUse, before.bytesInUse);
  const surveyed = isFailure(prefixes) ? undefined : prefixes.bytes + prefixes.keys * recordOverheadBytes;
  const isCompacted = (compactRevisionOf(context) ?? 0) >= now.revision;
  // Near the quota the autopilot keeps the history smaller than the free space, unless a client compacts.
  const withoutHistory = isCompacted ? inUse : compactsItself(responder) ? 2 * inUse - largestQuota(context, now) : 0;
  if (surveyed === undefined) return Math.min(inUse, Math.max(0, withoutHistory));
  // A compaction may still run, or have left pages that are almost empty.
  return Math.min(inUse, Math.max(surveyed, Math.min(withoutHistory, surveyed / pageFillMin)));
}

const shareOf = (bytes: number, { now }: Responder): number => (now.quotaBytes > 0 ? bytes / now.quotaBytes : 0);

/** The quota limits the file. With the autopilot it limits only what the autopilot cannot free. */
function quotaShare(context: Context, responder: Responder): number {
  if (compactsItself(responder)) return shareOf(liveBytesOf(context, responder), responder);
  return shareOf(hasAutopilot(responder) ? responder.now.bytesInUse : responder.now.bytes, responder);
}

export function checkSpace(context: Context): Result[] {
  const { view, observations } = context;
  const unknown = { problem: 'the quota is neither in the status nor in the metrics' };
  const withoutQuota = view.responders.filter(({ now }) => now.quotaBytes === 0);
  const full = fullDatabase(context);
  return [
    // The steps for a full database include those of the other findings.
    ...(full.length > 0 ? full : [...history(context), ...fragmentation(context)]),
    ...skippedFor(
      context,
      'space',
      idsOf(withoutQuota).map((id) => [id, unknown] as const),
    ),
    ...(isFailure(observations.prefixes)
      ? [{ check: 'prefixes', reason: observations.prefixes.problem } as const]
      : []),
  ];
}

function compactRevisionOf({ view, observations: { hashes } }: Context): number | undefined {
  const fromMetrics = view.responders.flatMap(({ now }) => metricsOf(now)?.compactRevision ?? []);
  const fromHashes = isFailure(hashes)
    ? []
    : [...hashes.values()].flatMap((hash) => (isFailure(hash) ? [] : hash.compactRevision));
  const known = [...fromMetrics, ...fromHashes];
  return known.length === 0 ? undefined : Math.max(...known);
}

function fullDatabase(context: Context): Finding[] {
  const { view } = context;
  const alarmed = alarmsOf(context, 'NOSPACE').map(({ memberId }) => memberId);
  // A learner with the autopilot raises no alarm, and is not promoted while its smaller quota is full.
  const isHarmless = (one: Responder) =>
    one.now.isLearner && hasAutopilot(one) && one.now.quotaBytes < largestQuota(context, one.now);
  const byShare = view.responders
    .filter((one) => !isHarmless(one))
    .toSorted((a, b) => quotaShare(context, b) - quotaShare(context, a));
  const near = byShare.filter((responder) => quotaShare(context, responder) >= quotaShareMin);
  const [fullest] = byShare;
  if (fullest === undefined || (alarmed.length === 0 && near.length === 0)) return [];
  const { id, bytes, bytesInUse, quotaBytes } = fullest.now;
  const quota = quotaBytes > 0 ? `, and a quota of ${humanBytes(quotaBytes)}` : '';
  const size = `${view.nameOf(id)} has a file of ${humanBytes(bytes)} with ${humanBytes(bytesInUse)} in use${quota}`;
  const isLive = near.some((responder) => shareOf(liveBytesOf(context, responder), responder) >= quotaShareMin);
  // Until the database is full, the autopilot leaves the history to a client that compacts.
  const isCertain = alarmed.length > 0 || !compactsItself(fullest);
  const raise = raiseSteps(context, near, alarmed);
  const liveText = isLive && isCertain ? ' The current keys take that space, not their history.' : '';
  const cause = `${size}.${raise === undefined ? liveText : ' Other members have a larger quota, with enough space.'}`;
  const steps = raise ?? (isLive ? deleteSteps(context, alarmed) : releaseSteps(context, alarmed));
  if (alarmed.length > 0) {
    const summary = `The alarm NOSPACE is active, so puts fail. ${cause}`;
    return [{ code: 'alarm-nospace', severity: 'critical', summary, members: alarmed, steps }];
  }
  const share = quotaShare(context, fullest);
  const severity = share >= criticalQuotaShare ? 'critical' : 'warning';
  const summary = `The database is ${Math.floor(100 * share)}% full. ${cause}`;
  return [{ code: 'quota-near', severity, summary, members: idsOf(near), steps }];
}

/** Returns undefined unless the full members only lack the quota that another voter has. */
function raiseSteps(context: Context, near: readonly Responder[], alarmed: readonly bigint[]): Step[] | undefined {
  const { view } = context;
  const [fullest] = near;
  if (fullest === undefined) return undefined;
  const quotaBytes = largestQuota(context, fullest.now);
  const isEnough = (one: Responder) =>
    one.now.quotaBytes < quotaBytes && (quotaShare(context, one) * one.now.quotaBytes) / quotaBytes < quotaShareMin;
  if (!near.every(isEnough)) return undefined;
  const flag = `--quota-backend-bytes=${Number.isFinite(quotaBytes) ? quotaBytes : -1}`;
  const order = near.length > 1 ? ', one at a time' : '';
  return [step(`Restart ${view.namesOf(idsOf(near))} with ${flag}${order}.`), ...alarmSteps(context, alarmed)];
}

/** The shell rejects the placeholder: only a person knows which keys can go. */
function deleteSteps(context: Context, alarmed: readonly bigint[]): Step[] {
  const { view, command } = context;
  const endpoints = view.endpointsWithout();
  const text =
    'Delete keys that you do not need, or restart the members one at a time with a larger --quota-backend-bytes:';
  const deletion = step(text, command(endpoints, 'del --prefix <prefix>'));
  if (view.responders.every(compactsItself))
    return [deletion, step('Leave it to the autopilot to release the space.'), ...alarmSteps(context, alarmed)];
  return [deletion, freeSpaceStep(context, alarmed)];
}

/**
 * An autopilot ends its own alarm and those of former members. That of the leader also ends the alarms of members that
 * are down.
 */
function alarmSteps({ view, command }: Context, alarmed: readonly bigint[]): Step[] {
  if (alarmed.length === 0) return [];
  const piloted = idsOf(view.responders.filter(hasAutopilot));
  const disarm = command(view.endpointsWithout(), 'alarm disarm');
  const others = view.members.filter(({ id }) => alarmed.includes(id) && !piloted.includes(id));
  if (piloted.length > 0 && others.length === 0) return [step('The autopilot ends the alarm once there is space.')];
  const isLeaderPiloted = view.leader !== undefined && hasAutopilot(view.leader);
  if (!isLeaderPiloted || others.some(({ presence }) => presence !== 'down')) return [step('End the alarm:', disarm)];
  const names = view.namesOf(others.map(({ id }) => id));
  return [
    step(`The autopilot of the leader ends the alarm of ${names} once there is space. If it lasts, end it:`, disarm),
  ];
}

/** Returns the steps that no autopilot takes. */
function releaseSteps(context: Context, alarmed: readonly bigint[]): Step[] {
  const { view } = context;
  if (view.responders.every(compactsItself))
    return [
      step(
        'The autopilot compacts the history. If the database fills again, write less, or raise --quota-backend-bytes.',
      ),
      ...alarmSteps(context, alarmed),
    ];
  return [freeSpaceStep(context, alarmed)];
}

function freeSpaceStep(context: Context, alarmed: readonly bigint[]): Step {
  const { view, command } = context;
  if (hasOtherHistory(context)) return decideFirst;
  const text = `Delete the history and release its space${alarmed.length > 0 ? ', which ends the alarm' : ''}. Watches and reads of older revisions then fail, and the members pause one after the other:`;
  return step(text, command(view.endpointsWithout(), 'free-space'));
}

export function compactStep(context: Context, revision: number): Step {
  const { view, command } = context;
  if (hasOtherHistory(context)) return decideFirst;
  const compact = command(view.endpointsWithout(), `compaction --physical ${revision}`, { isSlow: true });
  return step('Delete the history; watches and reads of older revisions then fail:', compact);
}

/** The leader is the last, because its pause stops all writes. */
function defragStep({ command }: Context, responders: readonly Responder[]): Step {
  const ordered = responders.toSorted((a, b) => Number(a.now.isLeader) - Number(b.now.isLeader));
  const endpoints = ordered.map(({ endpoint }) => endpoint);
  return step(
    'Release the unused space; the members pause one after the other:',
    command(endpoints, 'defrag', { isSlow: true }),
  );
}

function history(context: Context): Finding[] {
  const { view, observations } = context;
  const now = view.responders[0]?.now;
  if (now === undefined || view.responders.some(compactsItself) || (compactRevisionOf(context) ?? 1) > 0) return [];
  const keys = isFailure(observations.prefixes) ? metricsOf(now)?.keys : observations.prefixes.keys;
  if (keys === undefined) return [];
  const { descent = [] } = view.history;
  const revisions = now.revision - descent.reduce((sum, one) => sum + one.revision - one.fromRevision, 0);
  // The database cannot hold so many revisions, so a restore has skipped some. etcd does not tell how many.
  if (revisions * revisionKeyBytes > now.bytesInUse) return [];
  const oldRevisions = revisions - keys;
  const isLarge = now.quotaBytes > 0 && now.bytesInUse >= historyQuotaShareMin * now.quotaBytes && oldRevisions > keys;
  if (oldRevisions < oldRevisionsMin && !isLarge) return [];
  return [
    {
      code: 'never-compacted',
      severity: 'warning',
      summary: `The history was never compacted: ${revisions} revisions for ${keys} keys, in ${humanBytes(now.bytesInUse)}.`,
      members: [],
      steps: [
        compactStep(context, now.revision - Math.floor(revisions * keptShare)),
        step('Start the members with --auto-compaction-retention=1h.'),
      ],
    },
  ];
}

function fragmentation(context: Context): Finding[] {
  const { view } = context;
  // etcd's learners reject the call Defragment, and the autopilot shrinks its file.
  const fragmented = view.responders.filter(
    (one) => !one.now.isLearner && !hasAutopilot(one) && isFragmented(one.now.bytes, one.now.bytesInUse),
  );
  if (fragmented.length === 0) return [];
  const sizes = fragmented.map(
    ({ now }) => `${humanBytes(now.bytes - now.bytesInUse)} of ${humanBytes(now.bytes)} at ${view.nameOf(now.id)}`,
  );
  const summary = `Much of the database is unused: ${sizes.join(', ')}.`;
  const steps = [defragStep(context, fragmented)];
  return [{ code: 'fragmented', severity: 'warning', summary, members: idsOf(fragmented), steps }];
}
