import { etcdserverpb, GrpcStatus, mvccpb } from '@quorate/api';
import { crc32c } from '@quorate/base';
import type { EtcdError } from '@quorate/client';
import { addChecksum } from '../format/records.ts';
import type { Position } from '../format/segment.ts';
import type { WallTime } from './clocks.ts';
import type { ClusterCheck } from './cluster-check.ts';
import { allKeys, type ClusterReads } from './cluster-reads.ts';
import type { JobContext } from './contract.ts';
import type { Scope } from './scope.ts';
import { timelineEnd } from './timeline-end.ts';
import { type LazyWatchResponse, lazyWatch, slicesOf } from './watch-responses.ts';

/** This many revisions fit into memory together, also with the largest values. */
const nearRevisions = 16;
/** etcd sends this many old revisions in one response, whatever their size. */
const batchRevisions = 1_000;
const responseBytesMax = 16 * 1024 * 1024;
/** The work of etcd for a fragment grows with the square of its events, and it cannot be cancelled. */
const fragmentEventsMax = 3_000;
/** etcd needs seconds for the fragments of this many small events. */
const deletesMax = 20_000;
const fragmentSilenceMs = 5_000;
/** etcd's gRPC proxy skips revisions when it joins two watches, so a new watch is tried this often. */
const skipsMax = 3;

/**
 * How the job asks for events. Large values need `fragments`, and many small events need `whole` responses. A job that
 * is behind does not know which come, so it first asks for whole responses up to a `limited` size.
 */
type Mode = 'whole' | 'limited' | 'fragments';

/** Events of one revision, which may continue in the next part. */
export interface RevisionPart {
  readonly events: readonly mvccpb.Event[];
  readonly isComplete: boolean;
}

export interface WatchBatch {
  /**
   * The checksum of the revision with which the watch began, once that revision has arrived or is known to have no
   * events.
   */
  readonly first: { readonly lastSum: number | undefined } | undefined;
  /** The parts of later revisions, without a gap. */
  readonly parts: readonly RevisionPart[];
  readonly arrival: WallTime;
  /** More batches of the same response follow. */
  readonly hasMore: boolean;
}

interface WatchDeps extends Pick<JobContext, 'client' | 'clock' | 'wall'> {
  readonly reads: ClusterReads;
  readonly check: ClusterCheck;
  readonly scope: Scope;
  readonly losesDeletes: boolean;
}

const revisionOf = (event: mvccpb.Event | undefined): number => event?.kv?.modRevision ?? 0;

export const checksumOf = (events: readonly mvccpb.Event[]): number =>
  events.reduce((sum, { kv }) => addChecksum(sum, crc32c(0, mvccpb.KeyValue.encode(kv as mvccpb.KeyValue))), 0);

class SkippedRevision extends Error {}

/** Splits the events of one watch into revisions, and compares the first one with the saved checksum. */
class RevisionReader {
  /** The last complete revision. */
  revision: number;
  first: WatchBatch['first'];
  private readonly start: Position;
  private firstSum = 0;
  /** The revision whose events may continue in the next response, or 0. */
  private openRevision = 0;

  constructor(start: Position) {
    this.start = start;
    this.revision = start.revision;
    if (start.lastSum === undefined) this.first = { lastSum: undefined };
  }

  read(events: readonly mvccpb.Event[], hasMore: boolean): RevisionPart[] {
    const parts: RevisionPart[] = [];
    // A fragment may have ended exactly with its revision.
    if (this.openRevision !== 0 && this.openRevision !== revisionOf(events[0]))
      this.add(parts, this.openRevision, [], true);
    for (let start = 0, end = 0; start < events.length; start = end) {
      const revision = revisionOf(events[start]);
      while (revisionOf(events[end]) === revision) end++;
      this.add(parts, revision, events.slice(start, end), end < events.length || !hasMore);
    }
    return parts;
  }

  private add(parts: RevisionPart[], revision: number, events: readonly mvccpb.Event[], isComplete: boolean): void {
    this.openRevision = isComplete ? 0 : revision;
    if (revision !== this.start.revision) {
      // Every revision changes a key, except the one that a restore adds.
      if (this.first === undefined || revision !== this.revision + 1) throw new SkippedRevision();
      parts.push({ events, isComplete });
      if (isComplete) this.revision = revision;
      return;
    }
    this.firstSum = addChecksum(this.firstSum, checksumOf(events));
    if (!isComplete) return;
    if (this.firstSum !== (this.start.lastSum ?? this.firstSum)) throw timelineEnd('restored');
    this.first = { lastSum: this.firstSum };
  }
}

/**
 * Reads the revisions after a position. A restored cluster has the same id and uses the same revisions for other
 * changes. So each watch begins with the last saved revision, which must be the same. The client's own watch would
 * continue without this check.
 */
export class RevisionWatch {
  private readonly deps: WatchDeps;
  private mode: Mode | undefined;
  private skips = { revision: 0, count: 0 };

  constructor(deps: WatchDeps) {
    this.deps = deps;
  }

  /** Makes the next watch expect old revisions. */
  fallBehind(): void {
    if (this.mode === 'whole') this.mode = 'limited';
  }

  /**
   * Opens a watch. It ends when another watch is needed.
   * @throws CodedError backup/timeline-end, and the errors of the client
   */
  async *open(start: Position): AsyncGenerator<WatchBatch> {
    this.mode ??= this.deps.check.headRevision - start.revision > nearRevisions ? 'limited' : 'whole';
    const reader = new RevisionReader(start);
    const scope = this.deps.scope.child();
    try {
      this.mode = yield* this.watch(reader, this.mode, scope);
    } catch (error) {
      this.deps.scope.signal.throwIfAborted();
      if (error instanceof SkippedRevision) this.countSkip(reader);
      // Only the silence of fragments ends this scope.
      else if (scope.signal.aborted) this.mode = 'whole';
      else if (this.mode === 'fragments' || (error as EtcdError).code !== GrpcStatus.ResourceExhausted) throw error;
      else this.mode = this.mode === 'limited' && (await this.hasLargeDelete(reader.revision)) ? 'whole' : 'fragments';
    } finally {
      scope.end(new Error('the watch has ended'));
    }
  }

  /** @returns the mode of the next watch */
  private async *watch(reader: RevisionReader, mode: Mode, scope: Scope): AsyncGenerator<WatchBatch, Mode> {
    const { client, clock, wall, reads, check, losesDeletes } = this.deps;
    const fragment = mode === 'fragments';
    const createRequest = etcdserverpb.WatchCreateRequest.create({
      ...allKeys,
      startRevision: reader.revision,
      fragment,
    });
    const options = {
      signal: scope.signal,
      needsLeader: true,
      staysOpen: true,
      responseBytesMax: mode === 'limited' ? responseBytesMax : undefined,
    };
    const watchSilence = () =>
      fragment && reader.revision < check.headRevision
        ? clock.setTimer(fragmentSilenceMs, () => scope.end(new Error('the fragments are slow')))
        : undefined;
    let timer: ReturnType<typeof watchSilence>;
    try {
      for await (const response of client.stream(lazyWatch, lazyWatch.request.create({ createRequest }), options)) {
        timer?.cancel();
        if (response.compactRevision > 0) throw timelineEnd('compacted');
        if (response.canceled) throw new Error(`the cluster has cancelled the watch: ${response.cancelReason}`);
        const before = reader.revision;
        const isHistory = response.eventCount > 0 && before + 1 < (response.header?.revision ?? 0);
        if (losesDeletes && isHistory && (await reads.isCompacted(before))) throw timelineEnd('compacted');
        const arrival = wall.read();
        for (const { events, isLast } of slicesOf(response)) {
          const parts = reader.read(events, response.fragment || !isLast);
          yield { first: reader.first, parts, arrival, hasMore: !isLast };
        }
        const next = nextMode(mode, response, before, reader.revision, check.headRevision);
        if (next !== mode) return next;
        timer = watchSilence();
      }
    } finally {
      timer?.cancel();
    }
    throw new Error('the cluster has ended the watch');
  }

  /** Tells whether the response that begins with this revision deletes many keys. */
  private async hasLargeDelete(revision: number): Promise<boolean> {
    const { reads, check } = this.deps;
    const last = Math.min(revision + batchRevisions - 1, (await check.checkHead()).revision);
    const first = revision > 1 && !(await reads.isCompacted(revision - 1)) ? revision - 1 : revision;
    if (await reads.isCompacted(first)) throw timelineEnd('compacted');
    return (await reads.keyCount(first)) - (await reads.keyCount(last)) > deletesMax;
  }

  private countSkip({ revision, first }: RevisionReader): void {
    this.skips = { revision, count: this.skips.revision === revision ? this.skips.count + 1 : 1 };
    if (this.skips.count >= skipsMax) throw timelineEnd(first === undefined ? 'unproven' : 'compacted');
  }
}

function nextMode(
  mode: Mode,
  response: LazyWatchResponse,
  before: number,
  revision: number,
  headRevision: number,
): Mode {
  const hasManyEvents = response.eventCount > fragmentEventsMax;
  if (mode === 'whole') {
    const hasLargeValues = response.bytes.length > responseBytesMax && !hasManyEvents;
    return hasLargeValues && revision - before > nearRevisions ? 'fragments' : mode;
  }
  if (response.fragment) return hasManyEvents ? 'whole' : mode;
  // Only etcd's header tells how much history is still to come.
  const hasCaughtUp = revision > before && revision >= Math.max(response.header?.revision ?? 0, headRevision);
  return hasCaughtUp ? 'whole' : mode;
}
