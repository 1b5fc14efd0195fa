// Slow, cancelled and fast readers and watchers run beside writes and compactions, and must see what a model predicts.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mock, type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { etcdserverpb, type Init, type Method, type mvccpb, services } from '@quorate/api';
import { BufferPool, latin1ToBytes, MemoryDisk, nextBelow, SeededRandom } from '@quorate/base';
import { createGrpcServer, type LocalClient } from '@quorate/transport';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import { until } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { type Change, describeEvent, describeKeyValue, KeyHistory } from './testing/key-history.ts';
import { listenWithLateTls } from './testing/late-tls-server.ts';
import { type PacedCall, PacedConnection, type Windows } from './testing/paced-connection.ts';

// The runner of mutations does not load the module that sets it for all tests.
BufferPool.overwritesReleased = true;

const { Range, RangeStream, Txn, Compact } = services.KV.methods;
const { RequestOp, PutRequest, DeleteRangeRequest, RangeRequest, WatchCreateRequest } = etcdserverpb;
const firstSeed = Number(process.env.QUORATE_SEED ?? 1);
const rounds = Number(process.env.QUORATE_ROUNDS ?? 1);
const prefixes = ['a/', 'b/'] as const;
const keysPerPrefix = 60;
/** The first chunks of a range stream of short values need no pin of their own. */
const valueBytes = { short: [700, 1000], mixed: [100, 1000, 3000, 3000, 20_000] } as const;
const kinds = ['range', 'stream', 'txn'] as const;
const paces = ['fast', 'slow', 'slow', 'cancelled'] as const;
const windows = [
  { stream: 8000, connection: 65_535 },
  { stream: 1 << 20, connection: 65_535 },
  { stream: 1 << 20, connection: 1 << 24 },
] as const;
const [narrow, , wide] = windows;

const rangeOf = (prefix: string) => ({ key: latin1ToBytes(prefix), rangeEnd: latin1ToBytes(`${prefix}~`) });
const keysOf = (prefix: string) => Array.from({ length: keysPerPrefix }, (_, i) => `${prefix}${100 + i}`);

type Connect = (sizes: Windows, end?: 'half-closes') => Promise<PacedConnection>;

class Run {
  private readonly random: SeededRandom;
  private readonly history = new KeyHistory();
  private readonly member: Member;
  private readonly client: LocalClient;
  private readonly connect: Connect;
  /** The actions of the readers, by the number of the write after which they happen. */
  private readonly later: (() => void)[][] = [];
  /** They run after the last write. */
  private readonly checks: (() => Promise<void>)[] = [];
  private writes = 0;

  constructor(seed: number, member: Member, client: LocalClient, connect: Connect) {
    this.random = new SeededRandom(seed);
    this.member = member;
    this.client = client;
    this.connect = connect;
  }

  async run(): Promise<void> {
    const connections = await Promise.all(windows.map((sizes) => this.connect(sizes)));
    for (const prefix of prefixes) await this.putAll(prefix);
    for (const kind of kinds) await this.listAlone(connections[0] as PacedConnection, kind);
    await this.compactBesideFrozenClients();
    const watches = await this.connect({ ...narrow, stream: 65_535 });
    for (const prefix of prefixes) await this.watch(watches, prefix);
    const { revision } = this.history;
    for (const prefix of prefixes) await this.putAll(prefix);
    for (let i = 0; i < 8; i++) await this.write(this.randomChanges());
    for (const prefix of prefixes) await this.resumeByHeader(watches, prefix, revision);
    for (let step = 0; step < 35; step++) {
      if (step === 20) await this.listAndHalfClose();
      if (step < 20) this.list(connections[step % connections.length] as PacedConnection);
      await this.write(this.randomChanges());
      if (step % 5 === 4) await this.call(Compact, { revision: this.history.revision - this.below(2) });
    }
    for (const action of this.later.flat()) action();
    for (const check of this.checks) await check();
    await this.member.store.whenCompacted();
  }

  private below(count: number): number {
    return nextBelow(this.random, count);
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
  }

  private after(writes: number, action: () => void): void {
    const at = this.writes + writes;
    this.later[at] = [...(this.later[at] ?? []), action];
  }

  private async call<Q, A>(method: Method<Q, A>, request: Init<Q>): Promise<void> {
    await this.client.unary(method.path, method.request.encode(method.request.create(request)));
  }

  private putOf(key: string): Change {
    return {
      key,
      value: Buffer.alloc(
        this.pick(key.startsWith('b/') ? valueBytes.mixed : valueBytes.short),
        `${this.random.nextUint32()}`,
      ),
    };
  }

  private randomChanges(): Change[] {
    const keys = keysOf(this.pick(prefixes)).filter(() => this.below(10) === 0);
    const isDeleted = (key: string) => this.history.has(key) && this.below(5) === 0;
    return [...keys.map((key) => (isDeleted(key) ? { key, value: undefined } : this.putOf(key))), this.putOf('other')];
  }

  private async write(changes: readonly Change[]): Promise<void> {
    const success = changes.map(({ key: text, value }) => {
      const key = latin1ToBytes(text);
      return value === undefined
        ? RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
        : RequestOp.create({ requestPut: PutRequest.create({ key, value }) });
    });
    this.history.add(changes);
    await this.call(Txn, { success });
    for (const action of this.later[++this.writes]?.splice(0) ?? []) action();
  }

  private putAll(prefix: string): Promise<void> {
    return this.write(keysOf(prefix).map((key) => this.putOf(key)));
  }

  /** Opens a paused list. `check` resolves when it has been read. */
  private open(connection: PacedConnection, kind: (typeof kinds)[number], prefix: string) {
    const follow = <A>(call: PacedCall<A>, rangeIn: (message: A) => etcdserverpb.RangeResponse | undefined) => ({
      stream: call.stream,
      check: async () => {
        assert.equal(await call.status, '0');
        this.checkList(prefix, call.messages.map(rangeIn));
      },
    });
    const range = rangeOf(prefix);
    if (kind === 'range') return follow(connection.open(Range, range), (response) => response);
    if (kind === 'stream') return follow(connection.open(RangeStream, range), (chunk) => chunk.rangeResponse);
    const success = [RequestOp.create({ requestRange: RangeRequest.create(range) })];
    return follow(connection.open(Txn, { success }), ({ responses }) => responses[0]?.responseRange);
  }

  /** Reads a list at once, later, or only its first bytes. */
  private list(connection: PacedConnection): void {
    const { stream, check } = this.open(connection, this.pick(kinds), this.pick(prefixes));
    const pace = this.pick(paces);
    if (pace === 'fast') stream.resume();
    else this.after(5 + this.below(10), () => (pace === 'slow' ? stream.resume() : stream.destroy()));
    if (pace !== 'cancelled') this.checks.push(check);
  }

  /** A compaction passes a paused list, which no pin of another reader protects. */
  private async listAlone(connection: PacedConnection, kind: (typeof kinds)[number]): Promise<void> {
    const { store } = this.member;
    const { stream, check } = this.open(connection, kind, 'a/');
    await once(stream, 'response');
    await this.putAll('a/');
    const waits = mock.method(store.pins, 'waitBelow').mock;
    await this.call(Compact, { revision: this.history.revision });
    await until(() => waits.callCount() > 0);
    const isBlocked = await Promise.race([waits.calls[0]?.result?.then(() => false), setImmediate(true)]);
    waits.restore();
    if (!isBlocked) await store.whenCompacted();
    stream.resume();
    await check();
    await store.whenCompacted();
  }

  /** A physical compaction ends although no client reads, and each client still gets everything afterwards. */
  private async compactBesideFrozenClients(): Promise<void> {
    const connection = await this.connect(narrow);
    const lists = kinds.map((kind) => this.open(connection, kind, 'b/'));
    await Promise.all(lists.map(({ stream }) => once(stream, 'response')));
    const watch = await this.openWatch(await this.connect(narrow), 'b/');
    watch.stream.pause();
    for (let i = 0; i < 4; i++) await this.putAll('b/');
    await this.call(Compact, { revision: this.history.revision, physical: true });
    for (const { stream } of [...lists, watch]) stream.resume();
    for (const { check } of [...lists, watch]) await check();
    watch.stream.destroy();
  }

  private checkList(prefix: string, parts: readonly (etcdserverpb.RangeResponse | undefined)[]): void {
    const keyValues = parts.flatMap((part) => part?.kvs ?? []).map(describeKeyValue);
    assert.deepEqual(keyValues, this.history.list(prefix, parts.at(-1)?.header?.revision ?? 0));
  }

  /** The server ends the connection within a write, and must still send the right bytes. */
  private async listAndHalfClose(): Promise<void> {
    const { stream, status, messages } = (await this.connect(wide, 'half-closes')).open(Range, rangeOf('b/'));
    stream.resume();
    await status;
    if (messages.length > 0) this.checkList('b/', messages);
  }

  private async watch(connection: PacedConnection, prefix: string): Promise<void> {
    const { stream, check } = await this.openWatch(connection, prefix);
    const pausedAt = this.below(20);
    this.after(1 + pausedAt, () => stream.pause());
    this.after(20 + pausedAt, () => stream.resume());
    this.checks.push(check);
  }

  /** Creates a watch. `check` resolves when it has all events so far. */
  private async openWatch(connection: PacedConnection, prefix: string) {
    const createRequest = WatchCreateRequest.create({ ...rangeOf(prefix), prevKv: true });
    const { stream, messages } = connection.open(services.Watch.methods.Watch, { createRequest });
    const { revision } = this.history;
    while (messages.length === 0) await once(stream.resume(), 'data');
    const check = async () => {
      const expected = this.history.eventsAfter(prefix, revision);
      const events = (): mvccpb.Event[] => messages.flatMap((message) => message.events);
      while (events().length < expected.length && !messages.at(-1)?.canceled) await once(stream, 'data');
      assert.deepEqual(events().map(describeEvent), expected);
      this.checkHeaders(prefix, revision, messages);
    };
    return { stream, check };
  }

  /**
   * Like `etcd3`, this watcher resumes after the header of its last response. It loses its stream after each response.
   */
  private async resumeByHeader(connection: PacedConnection, prefix: string, revision: number): Promise<void> {
    const expected = this.history.eventsAfter(prefix, revision);
    const received: etcdserverpb.WatchResponse[] = [];
    for (let after = revision; this.history.eventsAfter(prefix, after).length > 0;) {
      const createRequest = WatchCreateRequest.create({ ...rangeOf(prefix), prevKv: true, startRevision: after + 1 });
      const { stream, messages } = connection.open(services.Watch.methods.Watch, { createRequest });
      while (messages[1] === undefined) await once(stream.resume(), 'data');
      stream.destroy();
      received.push(messages[1]);
      after = messages[1].header?.revision ?? 0;
    }
    assert.deepEqual(received.flatMap(({ events }) => events).map(describeEvent), expected);
  }

  /** With each response, a watcher has exactly its events up to the revision of the header. */
  private checkHeaders(prefix: string, revision: number, responses: readonly etcdserverpb.WatchResponse[]): void {
    let missing = this.history.eventsAfter(prefix, revision).length;
    for (const { header, events } of responses.filter(({ created }) => !created)) {
      missing -= events.length;
      assert.equal(this.history.eventsAfter(prefix, header?.revision ?? 0).length, missing);
    }
  }
}

async function runSeed(t: TestContext, seed: number): Promise<void> {
  const deps = memberDeps(new MemoryDisk());
  const flags = ['--compaction-sleep-interval=1ms'];
  // With a small cache, the responses read most values from the file.
  const tuning = { caches: { pageCacheBytes: 65_536, recordCacheSlots: 16 } };
  const member = await Member.open(deps, { ...makeConfig(parseArguments(flags)), tuning });
  const grpc = createGrpcServer({ ...deps, slices: member.slices });
  member.serveOn(grpc);
  const { server, address, sockets } = await listenWithLateTls(grpc);
  const connections: PacedConnection[] = [];
  t.after(() => {
    for (const connection of connections) connection.close();
    server.close();
    grpc.close();
    return member.stop();
  });
  await member.start();
  const connect: Connect = async (sizes, end) => {
    const connection = new PacedConnection(address, sizes);
    connections.push(connection);
    await connection.ready();
    if (end !== undefined) Object.assign(sockets.at(-1) ?? {}, { onPiece: () => connection.halfClose() });
    return connection;
  };
  await new Run(seed, member, grpc.local, connect).run();
  assert.deepEqual(
    connections.flatMap(({ errors }) => errors),
    [],
  );
}

for (let seed = firstSeed; seed < firstSeed + rounds; seed++)
  test(`readers and watchers of any speed see the history beside compactions (QUORATE_SEED=${seed})`, (t) =>
    runSeed(t, seed));
