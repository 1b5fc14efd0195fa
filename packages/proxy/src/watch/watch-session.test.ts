// Compares what the watchers of the proxy get with the history, while streams lag, fill and fail at random.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AnyIdWatchRequest, etcdserverpb, type mvccpb } from '@quorate/api';
import { concatBytes, emptyBytes, nextBelow, SeededRandom } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { GrpcStatus, type StreamCall, type UnaryCallback } from '@quorate/transport';
import { Namespace } from '../namespace.ts';
import { History, ScriptedWatch } from '../testing/scripted-watches.ts';
import type { Upstream } from '../upstream.ts';
import { WatchPool } from './watch-pool.ts';
import { WatchSession } from './watch-session.ts';

const rounds = Number(process.env.QUORATE_ROUNDS ?? 40);
const firstSeed = Number(process.env.QUORATE_SEED ?? 1);
const keys = [Uint8Array.of(1), Uint8Array.of(2)];

type WatchFields = Pick<etcdserverpb.WatchCreateRequest, 'key' | 'startRevision' | 'fragment' | 'progressNotify'>;

interface Watcher {
  readonly fields: WatchFields;
  readonly fromRevision: number;
  readonly got: (mvccpb.KeyValue | undefined)[];
}

/** A client that checks each response at once. */
class Client {
  readonly session: WatchSession;
  readonly watchers = new Map<number, Watcher>();
  readonly requested: WatchFields[] = [];
  isFull = false;
  private readonly history: History;
  private drained = () => {};

  constructor(pool: WatchPool, history: History) {
    this.history = history;
    const write = (...parts: Uint8Array[]) => {
      this.receive(etcdserverpb.WatchResponse.decode(concatBytes(parts)));
      return !this.isFull;
    };
    const onDrain = (callback: () => void) => {
      this.drained = callback;
    };
    const call = double<StreamCall>({
      write,
      writeShared: write,
      onDrain,
      pause() {},
      resume() {},
      fail: (_, message) => assert.fail(message),
    });
    this.session = new WatchSession(pool, call, []);
  }

  send(request: Partial<etcdserverpb.WatchRequest>): void {
    const { WatchRequest } = etcdserverpb;
    this.session.handle(AnyIdWatchRequest.decode(WatchRequest.encode(WatchRequest.create(request))));
  }

  watch(fields: WatchFields): void {
    this.requested.push(fields);
    this.send({ createRequest: etcdserverpb.WatchCreateRequest.create(fields) });
  }

  drain(): void {
    this.isFull = false;
    this.drained();
  }

  /** Checks that a watcher has only its events, in their order, and all of them up to a revision. */
  check({ fields, fromRevision, got }: Watcher, revision: number): void {
    const values = (kvs: Watcher['got']) => kvs.map((kv) => `${kv?.modRevision} ${kv?.value}`);
    assert.deepEqual(values(got), values(this.history.of(fields.key, fromRevision).slice(0, got.length)));
    assert.ok(got.length >= this.history.of(fields.key, fromRevision, revision).length, `lacks events to ${revision}`);
  }

  private receive({ header, watchId, created, canceled, events, fragment }: etcdserverpb.WatchResponse): void {
    const revision = header?.revision ?? 0;
    if (created) {
      const fields = this.requested.shift() ?? assert.fail('no watch is requested');
      assert.ok(!canceled && !this.watchers.has(watchId));
      this.watchers.set(watchId, { fields, fromRevision: fields.startRevision || revision + 1, got: [] });
    } else if (watchId === -1) for (const watcher of this.watchers.values()) this.check(watcher, revision);
    else {
      const watcher = this.watchers.get(watchId) ?? assert.fail('a response has no watcher');
      assert.ok(watcher.fields.fragment || !fragment);
      watcher.got.push(...events.map(({ kv }) => kv));
      if (canceled) this.watchers.delete(watchId);
      else this.check(watcher, fragment ? 0 : revision);
    }
  }
}

function runCase(seed: number): void {
  const [random, clock, history] = [new SeededRandom(seed), new ManualClock(), new History()];
  const below = (bound: number) => nextBelow(random, bound);
  const pick = <Item>(items: readonly Item[]) => items[below(Math.max(1, items.length))];
  const streams: ScriptedWatch[] = [];
  const open = () => streams.filter(({ isOpen }) => isOpen);
  const stream = () => streams[streams.push(new ScriptedWatch(history)) - 1] as ScriptedWatch;
  const reads: UnaryCallback[] = [];
  const unary: Upstream['unary'] = (_path, _request, _options, respond) => {
    reads.push(respond);
    return { cancel() {} };
  };
  const upstream = { stream, unary };
  const pool = new WatchPool({ upstream, clock, namespace: new Namespace(emptyBytes) });
  // Other clients have used up the allowance, so that a full stream pauses its watchers at once.
  const othersBytes = seed % 2 === 0 ? 2 ** 30 : 0;
  pool.lagBytes = othersBytes;
  const clients = [new Client(pool, history), new Client(pool, history)];
  const kind = { fragment: below(2) === 0, progressNotify: below(2) === 0 };
  const step = () => pick(open())?.step(1 + below(3));
  const actions: ((client: Client) => unknown)[] = [
    ...[step, step, step, step, step, step, step, step],
    () => history.write(Array.from({ length: 1 + below(5) }, () => pick(keys) as Uint8Array)),
    () => history.write([pick(keys) as Uint8Array]),
    () => below(2) === 0 && pick(open())?.fail(),
    () => clock.advance(3000),
    () => reads.shift()?.(GrpcStatus.ok, '', emptyBytes),
    (client) => {
      const startRevision = below(2) * below(history.revision + 4);
      if (client.watchers.size < 4) client.watch({ ...kind, key: pick(keys) as Uint8Array, startRevision });
    },
    (client) => below(3) === 0 && client.send({ cancelRequest: { watchId: pick([...client.watchers.keys()]) ?? 0 } }),
    (client) => client.send({ progressRequest: {} }),
    (client) => (below(2) === 0 ? client.drain() : Object.assign(client, { isFull: true })),
  ];
  for (let i = 0; i < 400; i++) pick(actions)?.(pick(clients) as Client);

  for (const client of clients) client.drain();
  clock.advance(3000);
  while (open().filter((one) => one.step(2)).length > 0);
  for (const client of clients) {
    assert.deepEqual(client.requested, []);
    for (const watcher of client.watchers.values()) client.check(watcher, history.revision);
    client.session.close();
  }
  assert.deepEqual([pool.size, open().length, pool.lagBytes], [0, 0, othersBytes]);
}

test('each watcher gets its events once and in order, and no header is ahead of them', () => {
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    try {
      runCase(seed);
    } catch (cause) {
      throw new Error(`QUORATE_SEED=${seed} QUORATE_ROUNDS=1`, { cause });
    }
  }
});
