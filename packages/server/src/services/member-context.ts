import type { ErrorSymbol } from '@quorate/api';
import type { Clock, Logger, Refusals, SliceScheduler } from '@quorate/base';
import type { Access } from '../auth/access.ts';
import type { RequestSpans } from '../calls/request-spans.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { ServingState } from '../contracts/serving-state.ts';
import type { CompatibilityCheck } from '../writes/compatibility-check.ts';
import type { WritePipeline } from '../writes/write-pipeline.ts';

interface OpenStream {
  readonly end: (symbol: ErrorSymbol) => void;
  readonly needsLeader: boolean;
  /** Tells whether the stream needs no disk of this member. */
  readonly survivesStall: () => boolean;
}

/** Open streams that must end when the member stops, stalls or loses its leader. */
export class OpenStreams {
  private readonly open = new Set<OpenStream>();
  private closed = false;

  /**
   * @param needsLeader whether the client requires a member that knows its leader (`hasleader`).
   * @returns a function that removes the stream.
   */
  add(end: (symbol: ErrorSymbol) => void, needsLeader: boolean, survivesStall = () => false): () => void {
    const stream = { end, needsLeader, survivesStall };
    this.open.add(stream);
    return () => {
      this.open.delete(stream);
    };
  }

  get size(): number {
    return this.open.size;
  }

  /** True when the member stops. No stream may be added then. */
  get isClosed(): boolean {
    return this.closed;
  }

  /** Ends all streams and rejects new ones. Otherwise a client that reopens its watch at once would delay the stop. */
  close(symbol: ErrorSymbol): void {
    this.closed = true;
    this.endWhere(symbol, () => true);
  }

  memberStalled(): void {
    this.endWhere('MemberStalled', (stream) => !stream.survivesStall());
  }

  /** Ends the streams of clients that require a leader. */
  leaderLost(): void {
    this.endWhere('ErrGRPCNoLeader', (stream) => stream.needsLeader);
  }

  private endWhere(symbol: ErrorSymbol, matches: (stream: OpenStream) => boolean): void {
    for (const stream of [...this.open]) {
      if (!matches(stream)) continue;
      this.open.delete(stream);
      stream.end(symbol);
    }
  }
}

/** The view of the member that its gRPC services use. */
export interface MemberContext {
  readonly clock: Clock;
  /** Divides the time of the event loop among all long operations. */
  readonly slices: SliceScheduler;
  readonly logger: Logger;
  readonly refusals: Refusals;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly streams: OpenStreams;
  readonly serving: Pick<ServingState, 'kind' | 'problem' | 'keepsDamage'>;
  readonly access: Access;
  readonly writes: WritePipeline;
  readonly compatibility: CompatibilityCheck;
  readonly memory: MemoryBudget;
  /** The recorder of tracing spans. The value is undefined unless tracing is enabled. */
  readonly spans: RequestSpans | undefined;
  /** Returns the id of the leader; 0 when none is known. */
  leader(): bigint;
  /** Tells whether no leader is known, and no normal election explains that. */
  isLeaderLost(): boolean;
  isLearner(): boolean;
  /** Returns the term of the last applied entry. */
  appliedTerm(): number;
  /** Returns the current revision of the store. */
  revision(): number;
}
