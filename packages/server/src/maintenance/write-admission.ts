import { type Clock, copyBytes, type Logger, RateLimitedLogger, type Timer } from '@quorate/base';
import type { Connection } from '@quorate/replica/core';
import type { Call } from '@quorate/transport';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { MemberPart } from '../member/member-part.ts';
import { RequestField } from '../replica/proposals.ts';
import { connectionOf } from '../services/call-address.ts';
import { failCall } from '../services/responses.ts';
import { addsData } from './adds-data.ts';
import type { IndexMemory } from './index-memory.ts';

export interface WriteAdmissionDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memory: Pick<IndexMemory, 'availability' | 'growsBy'>;
  /** Tells whether the compaction must free a part of the quota before further puts. */
  readonly waitsForSpace: () => boolean;
}

interface Write {
  readonly call: Call;
  readonly field: number;
  readonly request: Uint8Array;
  readonly propose: (request: Uint8Array) => void;
}

const checkEveryMs = 20;
/** A compaction may never come, for example without a majority. */
const waitMsMax = 60_000;
/** A waiting write takes this memory besides its request. */
const callBytes = 2048;
const keyWrites = new Set<number>([RequestField.put, RequestField.deleteRange, RequestField.txn]);

/**
 * Lets writes wait while a compaction makes room for them, in the quota or in the key index. It refuses new keys and
 * leases if the key index is full.
 */
export class WriteAdmission implements MemberPart {
  private readonly deps: WriteAdmissionDeps;
  private readonly warnings: RateLimitedLogger;
  private readonly bytesMax: number;
  private readonly waiting: Write[] = [];
  /** The later writes of these connections wait too, so that they keep their order. */
  private readonly connections = new Set<Connection>();
  private bytes = 0;
  private timer: Timer | undefined;

  constructor(deps: WriteAdmissionDeps, budget: Pick<MemoryBudget, 'waitingWritesBytes'>) {
    this.deps = deps;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
    this.bytesMax = budget.waitingWritesBytes;
  }

  /** Tells whether every write may pass. Then {@link admit} is not necessary. */
  get isOpen(): boolean {
    const { memory, waitsForSpace } = this.deps;
    return this.waiting.length === 0 && memory.availability() === 'available' && !waitsForSpace();
  }

  /** Calls `propose`, now or later with a copy of the request, or fails the call. */
  admit(call: Call, field: number, request: Uint8Array, propose: Write['propose']): void {
    const { clock, memory, waitsForSpace } = this.deps;
    const availability = memory.availability();
    const lacksMemory = availability !== 'available' && memory.growsBy(field, request);
    const lacksSpace = waitsForSpace() && addsData(field, request);
    const connection = connectionOf(call);
    // A grant never waits, so that no revocation overtakes it.
    const waits = keyWrites.has(field) && (lacksMemory || lacksSpace || this.connections.has(connection));
    if (lacksMemory && availability === 'none') failCall(call, 'MemoryFull');
    else if (!waits) propose(request);
    else if (this.bytes >= this.bytesMax)
      failCall(call, 'ErrGRPCRequestTooManyRequests', lacksMemory ? 'key-index' : undefined);
    else {
      if (lacksSpace)
        this.warnings.warn('', 'writes wait for the compaction, because the database nears its quota', {});
      if (this.waiting.length === 0) this.checkLater(clock.nowMs() + waitMsMax);
      this.waiting.push({ call, field, request: copyBytes(request), propose });
      this.connections.add(connection);
      this.bytes += request.length + callBytes;
    }
  }

  stop(): void {
    this.timer?.cancel();
    for (const { call } of this.takeAll()) failCall(call, 'ErrGRPCStopped');
  }

  private checkLater(deadlineMs: number): void {
    const { clock, memory, waitsForSpace } = this.deps;
    this.timer = clock.setTimer(checkEveryMs, () => {
      const waitsForMemory = memory.availability() === 'after-compaction';
      if (!waitsForMemory && !waitsForSpace())
        for (const { call, field, request, propose } of this.takeAll()) this.admit(call, field, request, propose);
      else if (clock.nowMs() < deadlineMs) this.checkLater(deadlineMs);
      else
        for (const { call } of this.takeAll())
          failCall(call, waitsForMemory ? 'MemoryFull' : 'ErrGRPCRequestTooManyRequests');
    });
  }

  private takeAll(): Write[] {
    this.bytes = 0;
    this.connections.clear();
    return this.waiting.splice(0).filter(({ call }) => !call.cancelled);
  }
}
