import { CodedError, type Logger } from '@quorate/base';
import { spanOf } from '../catalog/periods.ts';
import type { Succession } from '../catalog/succession.ts';
import type { Timeline } from '../catalog/timeline.ts';
import { timelineName } from '../format/names.ts';
import { candidatesOf, isTargetEncrypted, predecessorsFor } from './choose-timeline.ts';
import { checkEndpoint, requireSoundMember } from './cluster-check.ts';
import { ClusterReads } from './cluster-reads.ts';
import type { JobContext, JobOptions } from './contract.ts';
import type { TimelineStart } from './open-timeline.ts';
import { proveTimeline } from './prove-timeline.ts';
import { believedPauseMs } from './retention.ts';
import type { Scope } from './scope.ts';
import { isTimelineEnd, type TimelineEnd, timelineEnd } from './timeline-end.ts';

/** The timeline that a process has written, and why it has ended. */
export interface Previous {
  readonly id: string;
  readonly end: TimelineEnd;
  readonly savedUntilMs: number;
}

/**
 * Finds the timeline that the cluster continues, or describes a new one.
 * @throws CodedError backup/target, backup/corrupt
 */
export async function findStart(
  deps: JobContext,
  options: JobOptions,
  { succession, previous, scope }: { succession: Succession; previous: Previous | undefined; scope: Scope },
): Promise<TimelineStart> {
  const { clock, encoding, logger, random, store, wall } = deps;
  const reads = new ClusterReads(deps, scope.signal);
  const [{ clusterId, member }, { instance, corrupt }] = [await reads.head(), await reads.status()];
  await checkEndpoint(reads);
  const cluster = { clusterId, instance };
  if (
    previous === undefined &&
    encoding.keys === '' &&
    !options.allowsPlainText &&
    isTargetEncrypted(succession, cluster)
  ) {
    const remedy = 'give its public key with --recipient, or --unencrypted to write plain text from now on';
    throw new CodedError('backup/target', `the backup in ${store.location} is encrypted; ${remedy}`);
  }
  requireSoundMember(member, corrupt);
  const verdicts = new Map<string, TimelineEnd | 'proven'>(previous && [[previous.id, previous.end]]);
  const describe = (id: string, listed: Timeline | undefined, savedUntilMs: number) => {
    const pauseMsAfter = (timeline: Timeline) =>
      previous === undefined ? believedPauseMs(wall.read().wallMs - spanOf(timeline).untilMs, options.retentionMs) : 0;
    const successor = { id, runMs: listed?.runMs ?? 0, pauseMsAfter };
    const predecessors = predecessorsFor({ succession, cluster, previous: previous?.id, verdicts }, successor);
    return { id, listed, cluster, predecessors, savedUntilMs: previous?.savedUntilMs ?? savedUntilMs };
  };
  for (const timeline of candidatesOf(succession, cluster).filter(({ id }) => id !== previous?.id)) {
    const proof = await proveTimeline(deps, options.timing, timeline, scope);
    verdicts.set(timeline.id, isTimelineEnd(proof) ? proof : 'proven');
    if (isTimelineEnd(proof) || proof.header.keys !== encoding.keys) continue;
    const { header, untilMs, needsSnapshot } = proof;
    const savedUntilMs = clock.nowMs() - Math.max(0, wall.read().wallMs - untilMs);
    return { ...describe(timeline.id, timeline, savedUntilMs), position: header.end, untilMs, needsSnapshot };
  }
  const { revision, raftTerm, untilMs, startMs, ...head } = await reads.head();
  if (head.clusterId !== clusterId) throw new Error('the endpoints belong to several clusters');
  const start = describe(timelineName(untilMs, clusterId, random.nextUint32()), undefined, startMs);
  for (const timeline of previous === undefined ? succession.latest : []) {
    const verdict = verdicts.get(timeline.id);
    if (verdict === 'proven' || !start.predecessors.some((entry) => entry.timeline === timeline.id)) continue;
    const end = verdict ?? timelineEnd(timeline.clusterId === clusterId ? 'restored' : 'other');
    logTimelineEnd(logger, timeline.id, spanOf(timeline).lastRevision, end);
  }
  return { ...start, position: { revision, sum: 0, raftTerm }, untilMs };
}

export function logTimelineEnd(logger: Logger, timeline: string, revision: number, end: TimelineEnd): void {
  const fields = { reason: end.message, timeline, 'last-revision': revision };
  logger.warn('the timeline ends, and a new one begins with a snapshot', fields);
}
