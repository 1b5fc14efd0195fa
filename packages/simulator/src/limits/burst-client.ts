import { etcdserverpb, mvccpb, prefixRangeEnd, services } from '@quorate/api';
import { nextBelow, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import type { ClientDeps } from '../clients/client-deps.ts';
import { type CallOutcome, describeOutcome } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { burstPrefix } from './draw-limits.ts';

export interface BurstPut {
  readonly key: string;
  /** No other put has this value. */
  readonly value: string;
  readonly outcome: CallOutcome<unknown>;
}

/** Puts of different keys that a client has sent at once on one connection, directly after a linearizable read. */
export interface Burst {
  readonly client: number;
  /** The size of each key that the read has returned; undefined if the member has restarted since. */
  readonly before: ReadonlyMap<string, number> | undefined;
  readonly puts: readonly BurstPut[];
  /** A client that gets a new token sends its requests again, in any order. */
  readonly isSentInOrder: boolean;
  /** The outcome of the delete that follows some bursts. */
  readonly deletion: CallOutcome<unknown> | undefined;
}

/** A record takes these bytes in its page of the database, besides its encoded key and value. */
export const pageBytes = 33;

const { Put, Range, DeleteRange } = services.KV.methods;
const settings = { timeoutMs: 10_000 };
const pauseMs = 150;
const keyCount = 16;
const valueLengths = [10, 10, 200, 2_000];

/** Fills a prefix of its own up to its limit, with many puts at a time, and deletes keys again. */
export class BurstClient {
  private readonly deps: ClientDeps<Burst>;
  private readonly number: number;
  private values = 0;

  constructor(deps: ClientDeps<Burst>, number: number) {
    this.deps = deps;
    this.number = number;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network, nodes } = this.deps;
    while (!isOver()) {
      await network.scheduler.delay(exponential(random, pauseMs));
      await this.sendBurst(pick(random, nodes));
    }
  }

  private async sendBurst(node: SimulatedNode): Promise<void> {
    const { random, rpc, record } = this.deps;
    const prefix = burstPrefix(this.number);
    const all = { key: utf8ToBytes(prefix), rangeEnd: prefixRangeEnd(utf8ToBytes(prefix)) };
    const read = await rpc.call(node, Range, etcdserverpb.RangeRequest.create(all), settings);
    const token = await rpc.tokenAt(node);
    if (read.kind !== 'ok') return;
    const first = nextBelow(random, keyCount);
    const keys = Array.from({ length: 1 + nextBelow(random, 10) }, (_, i) => `${prefix}${(first + i) % keyCount}`);
    const puts = await Promise.all(keys.map((key) => this.put(node, key)));
    // After a restart, the member may not have applied everything that the read has returned.
    const isSameProcess = node.isCurrentProcess(read.processNumber);
    const isSentInOrder = (await rpc.tokenAt(node)) === token;
    const deleted = chance(random, 0.5) ? all : { key: utf8ToBytes(pick(random, keys)) };
    const deletion = chance(random, 0.4)
      ? await rpc.call(node, DeleteRange, etcdserverpb.DeleteRangeRequest.create(deleted), settings)
      : undefined;
    const before = new Map(
      read.response.kvs.map((kv) => [utf8FromBytes(kv.key), pageBytes + mvccpb.KeyValue.byteLength(kv)]),
    );
    record({ client: this.number, before: isSameProcess ? before : undefined, puts, isSentInOrder, deletion });
  }

  private async put(node: SimulatedNode, key: string): Promise<BurstPut> {
    const { random, rpc, network } = this.deps;
    const value = `b${this.number}-${this.values++}`.padEnd(pick(random, valueLengths), '.');
    const request = etcdserverpb.PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(value) });
    const outcome = await rpc.call(node, Put, request, settings);
    network.trace.add(rpc.name, `put ${key} of ${value.length} bytes at ${node.name}: ${describeOutcome(outcome)}`);
    return { key, value, outcome };
  }
}
