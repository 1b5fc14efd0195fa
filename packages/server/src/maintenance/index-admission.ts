import { type Clock, copyBytes, type Timer } from '@quorate/base';
import type { Connection } from '@quorate/replica/core';
import type { Call } from '@quorate/transport';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { MemberPart } from '../member/member-part.ts';
import { RequestField } from '../replica/proposals.ts';
import { connectionOf } from '../services/call-address.ts';
import { failCall } from '../services/responses.ts';
import type { IndexMemory } from './index-memory.ts';

export interface IndexAdmissionDeps {
  readonly clock: Clock;
  readonly memory: Pick<IndexMemory, 'availability' | 'growsBy'>;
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

/** Refuses new keys and leases if the key index is full. If the autopilot can make room, new keys wait instead. */
export class IndexAdmission implements MemberPart {
  private readonly deps: IndexAdmissionDeps;
  private readonly bytesMax: number;
  private readonly waiting: Write[] = [];
  /** The later writes of these connections wait too, so that they keep their order. */
  private readonly connections = new Set<Connection>();
  private bytes = 0;
  private timer: Timer | undefined;

  constructor(deps: IndexAdmissionDeps, budget: Pick<MemoryBudget, 'waitingWritesBytes'>) {
    this.deps = deps;
    this.bytesMax = budget.waitingWritesBytes;
  }

  /** Tells whether every write may pass. Then {@link admit} is not necessary. */
  get isOpen(): boolean {
    return this.waiting.length === 0 && this.deps.memory.availability() === 'available';
  }

  /** Calls `propose`, now or later with a copy of the request, or fails the call. */
  admit(call: Call, field: number, request: Uint8Array, propose: Write['propose']): void {
    const { clock, memory } = this.deps;
    const availability = memory.availability();
    const lacksMemory = availability !== 'available' && memory.growsBy(field, request);
    const connection = connectionOf(call);
    // A grant never waits, so that no revocation overtakes it.
    const waits = keyWrites.has(field) && (lacksMemory || this.connections.has(connection));
    if (lacksMemory && availability === 'none') failCall(call, 'MemoryFull');
    else if (!waits) propose(request);
    else if (this.bytes >= this.bytesMax) failCall(call, 'ErrGRPCRequestTooManyRequests', 'key-index');
    else {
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
    const { clock, memory } = this.deps;
    this.timer = clock.setTimer(checkEveryMs, () => {
      if (memory.availability() !== 'after-compaction')
        for (const { call, field, request, propose } of this.takeAll()) this.admit(call, field, request, propose);
      else if (clock.nowMs() < deadlineMs) this.checkLater(deadlineMs);
      else for (const { call } of this.takeAll()) failCall(call, 'MemoryFull');
    });
  }

  private takeAll(): Write[] {
    this.bytes = 0;
    this.connections.clear();
    return this.waiting.splice(0).filter(({ call }) => !call.cancelled);
  }
}
