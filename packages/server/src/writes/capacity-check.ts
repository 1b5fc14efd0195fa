import { type Clock, copyBytes, type Logger, RateLimitedLogger, type Timer } from '@quorate/base';
import type { Connection } from '@quorate/replica/core';
import type { Call } from '@quorate/transport';
import { connectionOf } from '../calls/call-address.ts';
import { failCall } from '../calls/responses.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { MemberPart } from '../contracts/member-part.ts';
import { addsData } from '../maintenance/adds-data.ts';
import type { IndexMemory } from '../maintenance/index-memory.ts';
import { RequestField } from '../replica/proposals.ts';

export interface CapacityCheckDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memory: Pick<IndexMemory, 'availability' | 'growsBy'>;
  /** Tells whether the compaction must free a part of the quota before further puts. */
  readonly waitsForQuota: () => boolean;
  readonly space: { readonly isFull: boolean };
  /** Tells whether a request of this size may add data although a disk of this member is full. */
  readonly passesFullDisk: (requestBytes: number) => boolean;
}

interface WaitingWrite {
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
 * Keeps the data within the quota, the memory of the key index, and the disks. A write waits while a compaction makes
 * room for the write. If the key index or a disk is full, a write that adds data fails.
 */
export class CapacityCheck implements MemberPart {
  private readonly deps: CapacityCheckDeps;
  private readonly warnings: RateLimitedLogger;
  private readonly bytesMax: number;
  private readonly waiting: WaitingWrite[] = [];
  /** The later writes of these connections wait too, so that they keep their order. */
  private readonly connections = new Set<Connection>();
  private bytes = 0;
  private timer: Timer | undefined;

  constructor(deps: CapacityCheckDeps, budget: Pick<MemoryBudget, 'waitingWritesBytes'>) {
    this.deps = deps;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
    this.bytesMax = budget.waitingWritesBytes;
  }

  /** Tells whether every write may pass. Then {@link admit} is not necessary. */
  get isOpen(): boolean {
    const { memory, waitsForQuota, space } = this.deps;
    return this.waiting.length === 0 && !space.isFull && memory.availability() === 'available' && !waitsForQuota();
  }

  /** Calls `propose`, now or later with a copy of the request, or fails the call. */
  admit(call: Call, field: number, request: Uint8Array, propose: WaitingWrite['propose']): void {
    const { clock, memory, waitsForQuota } = this.deps;
    const availability = memory.availability();
    const lacksMemory = availability !== 'available' && memory.growsBy(field, request);
    const lacksQuota = waitsForQuota() && addsData(field, request);
    const connection = connectionOf(call);
    // A grant never waits, so that no revocation overtakes it.
    const waits = keyWrites.has(field) && (lacksMemory || lacksQuota || this.connections.has(connection));
    if (lacksMemory && availability === 'none') failCall(call, 'MemoryFull');
    else if (!waits && this.lacksDiskFor(field, request)) failCall(call, 'DiskFull');
    else if (!waits) propose(request);
    else if (this.bytes >= this.bytesMax)
      failCall(call, 'ErrGRPCRequestTooManyRequests', lacksMemory ? 'key-index' : undefined);
    else {
      if (lacksQuota)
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

  private lacksDiskFor(field: number, request: Uint8Array): boolean {
    const { space, passesFullDisk } = this.deps;
    return space.isFull && !passesFullDisk(request.length) && addsData(field, request);
  }

  private checkLater(deadlineMs: number): void {
    const { clock, memory, waitsForQuota } = this.deps;
    this.timer = clock.setTimer(checkEveryMs, () => {
      const waitsForMemory = memory.availability() === 'after-compaction';
      if (!waitsForMemory && !waitsForQuota())
        for (const { call, field, request, propose } of this.takeAll()) this.admit(call, field, request, propose);
      else if (clock.nowMs() < deadlineMs) this.checkLater(deadlineMs);
      else
        for (const { call } of this.takeAll())
          failCall(call, waitsForMemory ? 'MemoryFull' : 'ErrGRPCRequestTooManyRequests');
    });
  }

  private takeAll(): WaitingWrite[] {
    this.bytes = 0;
    this.connections.clear();
    return this.waiting.splice(0).filter(({ call }) => !call.cancelled);
  }
}
