import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { finishSteps, latin1ToBytes, MemoryDisk, nextBelow, nextTurn, SeededRandom, Slice } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { openBackend } from '@quorate/storage';
import { bytesOf } from '../mvcc/encoded.ts';
import { hashKeys } from '../mvcc/hash.ts';
import { readTxn } from '../mvcc/txn.ts';
import { makeHeaderWriter } from '../watch/response-header.ts';
import { createRequest, type DecodedEvent, TestOutput } from '../watch/testing/watch-response.ts';
import { WatchHub } from '../watch/watch-hub.ts';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from './testing/test-machine.ts';
import type { AppliedRequest, CommittedEntry } from './types.ts';

const clock = new NodeClock();
const { CompareResult, CompareTarget, InternalRaftRequest, RequestHeader, TxnRequest } = etcdserverpb;
const keyCount = 3000;

/** Reads the parts of a response that are still in the store. */
function asSent(applied: AppliedRequest | undefined): unknown {
  const result = applied?.result;
  if (result?.kind !== 'txn' && result?.kind !== 'delete') return applied;
  const parts =
    result.kind === 'txn' ? { responses: result.responses.map(bytesOf) } : { prevKvs: bytesOf(result.prevKvs) };
  result.draft.pin.release();
  return { ...applied, result: { ...result, ...parts, draft: result.draft.size.bytes } };
}

/**
 * Runs two state machines with the same log. The test never interrupts `steady`. It interrupts `sliced` at random, and
 * reads, watches and crashes in between.
 */
class Pair {
  private readonly random: SeededRandom;
  private readonly steady: TestMachine;
  private readonly disk = new MemoryDisk();
  private sliced!: TestMachine;
  private hub!: WatchHub;
  private readonly outputs: { output: TestOutput; from: number; events: DecodedEvent[] }[] = [];
  private readonly log: CommittedEntry[] = [];
  interruptions = 0;
  crashes = 0;

  private constructor(random: SeededRandom, steady: TestMachine) {
    this.random = random;
    this.steady = steady;
  }

  static async open(random: SeededRandom): Promise<Pair> {
    const pair = new Pair(random, await TestMachine.open(clock));
    await pair.start();
    return pair;
  }

  private async start(): Promise<void> {
    const backend = await openBackend({ disk: this.disk, clock }, '/db', { onFatal() {}, batchLimit: 500 });
    this.sliced = await TestMachine.open(clock, { backend });
    const { store } = this.sliced;
    const writeHeader = makeHeaderWriter(1n, 2n, () => 3);
    this.hub = new WatchHub({ history: store, clock, random: this.random, writeHeader });
    store.setObserver(this.hub);
    this.outputs.length = 0;
  }

  below(bound: number): number {
    return nextBelow(this.random, bound);
  }

  private key(): string {
    return `k${String(this.below(keyCount)).padStart(4, '0')}`;
  }

  private puts(count: number, lease: bigint): etcdserverpb.RequestOp[] {
    const from = this.below(keyCount);
    const step = [1, 7, 11][this.below(3)] as number;
    return Array.from({ length: count }, (_, i) => {
      const key = `k${String((from + i * step) % keyCount).padStart(4, '0')}`;
      return putOp(key, `v${this.log.length}`, { lease, prevKv: this.below(9) === 0 });
    });
  }

  private request(): Partial<etcdserverpb.InternalRaftRequest> {
    const lease = BigInt(1 + this.below(3));
    const [from, to] = [this.key(), this.key()];
    switch (this.below(8)) {
      case 0:
        return { leaseRevoke: etcdserverpb.LeaseRevokeRequest.create({ id: lease }) };
      case 1:
      case 2:
        return { leaseGrant: etcdserverpb.LeaseGrantRequest.create({ id: lease, ttl: 100 }) };
      case 3: {
        const prevKv = this.below(2) === 0;
        const bounds = { key: latin1ToBytes(from), rangeEnd: latin1ToBytes(to) };
        return { deleteRange: etcdserverpb.DeleteRangeRequest.create({ ...bounds, prevKv }) };
      }
      case 4: {
        const success = [deleteOp(from, to), rangeOp('k', { rangeEnd: latin1ToBytes('l') }), deleteOp(to, from)];
        return { txn: TxnRequest.create({ success: [txnOp({ success }), ...success] }) };
      }
      default: {
        const present = { target: CompareTarget.VERSION, result: CompareResult.GREATER, version: 0 };
        const allPresent = compare('k0', { ...present, rangeEnd: latin1ToBytes('k2') });
        const puts = this.puts(this.below(1500), this.below(3) === 0 ? lease : 0n);
        return { txn: TxnRequest.create({ compare: [allPresent], success: puts, failure: puts.slice(0, 900) }) };
      }
    }
  }

  /**
   * Applies one more entry, first to `sliced` and then to `steady`. While `sliced` applies it, readers must see the
   * same state as in `steady`.
   */
  async step(): Promise<void> {
    const index = this.log.length + 1;
    const header = RequestHeader.create({ id: BigInt(index) });
    const data = InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...this.request() }));
    this.log.push({ index, term: 1, data: new Uint8Array(data) });
    const sliced = await this.applySliced(index);
    if (sliced === 'crash') await this.crash();
    const result = this.steady.applier.apply(this.log[index - 1] as CommittedEntry);
    if (sliced !== 'crash') assert.deepEqual(asSent(sliced), asSent(result));
    await this.compareReads();
  }

  /** Returns the result, or `crash` when `sliced` must crash while it applies the entry. */
  private async applySliced(index: number): Promise<AppliedRequest | 'crash'> {
    const { applier } = this.sliced;
    const slice = new Slice({ nowMs: () => this.below(6) }, 5);
    const entry = this.log[index - 1] as CommittedEntry;
    let result = applier.apply(entry, slice);
    while (result === 'unfinished') {
      this.interruptions += 1;
      // The revision is already higher while a finished transaction is reported to the watchers.
      if (this.sliced.store.currentRevision === this.steady.store.currentRevision) await this.compareReads();
      if (this.below(4) === 0) this.watch();
      if (this.below(3) === 0) await nextTurn(clock);
      if (this.below(150) === 0) return 'crash';
      result = applier.apply(entry, slice);
    }
    assert.ok(result !== undefined);
    return result;
  }

  /** Replays the log from the last durable entry. */
  private async crash(): Promise<void> {
    this.crashes += 1;
    const { backend, store } = this.sliced;
    store.close();
    this.hub.close();
    if (this.below(2) === 0) await backend.close();
    this.disk.crash(this.random, this.below(2) === 0 ? 'torn' : 'synced');
    await this.start();
    const { applier } = this.sliced;
    assert.ok(applier.appliedIndex < this.log.length, 'half an entry is durable');
    for (const entry of this.log.slice(applier.appliedIndex)) applier.apply(entry);
  }

  /** Creates a watch, also while an entry is being applied. */
  private watch(): void {
    const { currentRevision } = this.sliced.store;
    const startRevision = this.below(2) === 0 ? 0 : 1 + this.below(currentRevision + 1);
    const output = new TestOutput();
    this.outputs.push({ output, from: startRevision === 0 ? currentRevision + 1 : startRevision, events: [] });
    const prevKv = this.below(2) === 0;
    this.hub.openStream(output).create(createRequest({ key: 'k', rangeEnd: 'l', startRevision, prevKv }));
  }

  private async compareReads(): Promise<void> {
    const [sliced, steady] = [this.sliced.store, this.steady.store];
    assert.equal(sliced.currentRevision, steady.currentRevision);
    const key = latin1ToBytes(this.key());
    assert.deepEqual(sliced.get(key), steady.get(key));
    const request = etcdserverpb.RangeRequest.create({
      key,
      rangeEnd: latin1ToBytes(this.below(2) === 0 ? 'l' : this.key()),
      limit: this.below(3) * 20,
      countOnly: this.below(4) === 0,
      sortTarget: this.below(5),
      sortOrder: this.below(3),
      keysOnly: this.below(3) === 0,
      minModRevision: this.below(3) === 0 ? this.below(20) : 0,
    });
    assert.deepEqual(sliced.range(request), steady.range(request));
    const leased = compare('k', { target: CompareTarget.LEASE, rangeEnd: latin1ToBytes('l'), lease: 0n });
    const txn = TxnRequest.create({ compare: [leased], success: [rangeOp('k0001')], failure: [rangeOp('k0002')] });
    assert.deepEqual(finishSteps(readTxn(sliced, txn)), finishSteps(readTxn(steady, txn)));
    if (this.below(40) === 0) {
      const hashes = await Promise.all([hashKeys(sliced, 0), hashKeys(steady, 0)]);
      assert.deepEqual(hashes[0], hashes[1]);
    }
  }

  /** Checks that every watcher has received each change once and in order, and each revision in one response. */
  async checkWatches(): Promise<void> {
    const { store } = this.sliced;
    for (const { output, from } of this.outputs) {
      const expected: string[] = [];
      store.readChanges(from, store.currentRevision, (revision, event) => {
        expected.push(`${revision} ${event.type} ${event.key} ${event.keyValue.length}`);
        return true;
      });
      const received: string[] = [];
      let last = from - 1;
      while (received.length < expected.length) {
        await nextTurn(clock);
        for (const { events } of output.read()) {
          for (const [i, { type, keyValue }] of events.entries()) {
            const { mod, keyStart, keyEnd } = store.fields.read(keyValue);
            if (i === 0) assert.ok(mod > last, 'a revision comes in two responses');
            last = mod;
            received.push(
              `${mod} ${type} ${String.fromCharCode(...keyValue.subarray(keyStart, keyEnd))} ${keyValue.length}`,
            );
          }
        }
      }
      assert.deepEqual(received, expected);
    }
  }

  async close(): Promise<void> {
    this.sliced.store.index.verify();
    this.hub.close();
    this.sliced.store.close();
    this.steady.store.close();
    await this.sliced.backend.close();
  }
}

test('an entry that is applied in slices becomes visible as a whole, and a crash keeps all of it or nothing', async () => {
  const rounds = Number(process.env.QUORATE_ROUNDS ?? 3);
  const totals = { interruptions: 0, crashes: 0 };
  for (let round = 0; round < rounds; round++) {
    const seed = Number(process.env.QUORATE_SEED ?? round + 1);
    try {
      const pair = await Pair.open(new SeededRandom(seed));
      for (let i = 0; i < 40; i++) await pair.step();
      await pair.checkWatches();
      await pair.close();
      totals.interruptions += pair.interruptions;
      totals.crashes += pair.crashes;
    } catch (error) {
      console.error(`seed ${seed}: QUORATE_SEED=${seed} QUORATE_ROUNDS=1 replays it`);
      throw error;
    }
  }
  assert.ok(totals.interruptions > 100 && (rounds < 3 || totals.crashes > 0), JSON.stringify(totals));
});
