import { humanBytes } from '@quorate/base';
import { isFragmented, quotaShareMin } from '../../output/verdict.ts';
import { idsOf } from '../cluster-view.ts';
import { type Finding, type Result, type Step, step } from '../finding.ts';
import { isFailure, metricsOf, type Reading, type Responder } from '../observations.ts';
import { type Context, skippedFor } from './context.ts';
import { alarmsOf } from './data.ts';

const criticalQuotaShare = 0.95;
/** A history that was never compacted needs attention from this number of old revisions on, or from this share of the quota. */
const oldRevisionsMin = 100_000;
const historyQuotaShareMin = 0.25;
/** A compaction that is not urgent keeps this share of the revisions, so that watches can continue. */
const keptShare = 0.01;

const quotaShare = ({ bytes, quotaBytes }: Reading): number => (quotaBytes > 0 ? bytes / quotaBytes : 0);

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
  const { view, command } = context;
  const alarms = alarmsOf(context, 'NOSPACE');
  const byShare = view.responders.toSorted((a, b) => quotaShare(b.now) - quotaShare(a.now));
  const near = byShare.filter(({ now }) => quotaShare(now) >= quotaShareMin);
  const fullest = byShare[0]?.now;
  if (fullest === undefined || (alarms.length === 0 && near.length === 0)) return [];
  const quota = fullest.quotaBytes > 0 ? ` of its quota of ${humanBytes(fullest.quotaBytes)}` : '';
  const size = `${view.nameOf(fullest.id)} has ${humanBytes(fullest.bytes)}${quota}, with ${humanBytes(fullest.bytesInUse)} in use.`;
  const revision = Math.max(...view.responders.map(({ now }) => now.revision));
  const steps = [
    ...((compactRevisionOf(context) ?? 0) < revision ? [compactStep(context, revision)] : []),
    defragStep(context, view.responders),
    ...(view.members.length > view.responders.length
      ? [step('Run defrag also for the members that were not examined.')]
      : []),
    ...(alarms.length > 0 ? [step('End the alarm:', command(view.endpointsWithout(), 'alarm disarm'))] : []),
    step('If the database stays full, delete keys and repeat this, or raise --quota-backend-bytes.'),
  ];
  if (alarms.length > 0) {
    const summary = `The alarm NOSPACE is active, so puts fail. ${size}`;
    return [
      { code: 'alarm-nospace', severity: 'critical', summary, members: alarms.map(({ memberId }) => memberId), steps },
    ];
  }
  const severity = quotaShare(fullest) >= criticalQuotaShare ? 'critical' : 'warning';
  const summary = `The database is ${Math.floor(100 * quotaShare(fullest))}% full. ${size}`;
  return [{ code: 'quota-near', severity, summary, members: idsOf(near), steps }];
}

function compactStep({ view, command }: Context, revision: number): Step {
  const compact = command(view.endpointsWithout(), `compaction --physical ${revision}`, { isSlow: true });
  return step('Delete the history; watches and reads of older revisions then fail:', compact);
}

/** The leader is the last, because its pause stops all writes. */
function defragStep({ command }: Context, responders: readonly Responder[]): Step {
  const ordered = responders.toSorted((a, b) => Number(a.now.isLeader) - Number(b.now.isLeader));
  const endpoints = ordered.filter(({ now }) => !now.isLearner).map(({ endpoint }) => endpoint);
  return step(
    'Release the unused space; the members pause one after the other:',
    command(endpoints, 'defrag', { isSlow: true }),
  );
}

function history(context: Context): Finding[] {
  const { view, observations } = context;
  const now = view.responders[0]?.now;
  if (now === undefined || (compactRevisionOf(context) ?? 1) > 0) return [];
  const keys = isFailure(observations.prefixes) ? metricsOf(now)?.keys : observations.prefixes.keys;
  if (keys === undefined) return [];
  const oldRevisions = now.revision - keys;
  const isLarge = now.quotaBytes > 0 && now.bytesInUse >= historyQuotaShareMin * now.quotaBytes && oldRevisions > keys;
  if (oldRevisions < oldRevisionsMin && !isLarge) return [];
  return [
    {
      code: 'never-compacted',
      severity: 'warning',
      summary: `The history was never compacted: ${now.revision} revisions for ${keys} keys, in ${humanBytes(now.bytesInUse)}.`,
      members: [],
      steps: [
        compactStep(context, Math.ceil(now.revision * (1 - keptShare))),
        step('Start the members with --auto-compaction-retention=1h.'),
      ],
    },
  ];
}

function fragmentation(context: Context): Finding[] {
  const { view } = context;
  // etcd's learners reject the call Defragment.
  const fragmented = view.responders.filter(({ now }) => !now.isLearner && isFragmented(now.bytes, now.bytesInUse));
  if (fragmented.length === 0) return [];
  const sizes = fragmented.map(
    ({ now }) => `${humanBytes(now.bytes - now.bytesInUse)} of ${humanBytes(now.bytes)} at ${view.nameOf(now.id)}`,
  );
  const summary = `Much of the database is unused: ${sizes.join(', ')}.`;
  const steps = [defragStep(context, fragmented)];
  return [{ code: 'fragmented', severity: 'warning', summary, members: idsOf(fragmented), steps }];
}
