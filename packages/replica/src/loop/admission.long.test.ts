import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { RawNode } from '@quorate/raft';
import { Admission, type AdmissionOptions } from './admission.ts';
import { defaultLimits, type ReplicaLimits } from './contract.ts';
import type { FailureName } from './outcomes.ts';
import { Overload } from './overload.ts';
import { Proposer } from './proposer.ts';
import { noReplicaMetrics } from './replica-metrics.ts';
import { proposerDeps } from './testing/proposer-deps.ts';

const requestTimeoutMs = 7_000;
const electionMs = 1_000;
const large = 100_000;
const zeros = new Uint8Array(1_500_000);

/** An admission before a log that applies `bytesPerMs`, and then needs `latencyMs` for each result. */
function makeAdmission(options: Partial<AdmissionOptions & ReplicaLimits> = {}) {
  const clock = new ManualClock();
  const log = { bytesPerMs: 50_000, latencyMs: 2, isLosing: false, hasLeader: true, isAlone: false, busyUntilMs: 0 };
  const encode = (_kind: number, request: Uint8Array, idHigh: number, idLow: number) => {
    const nowMs = clock.nowMs();
    const label = request[0] ?? 0;
    if (log.isLosing) return request;
    log.busyUntilMs = Math.max(log.busyUntilMs, nowMs) + request.length / log.bytesPerMs;
    clock.setTimer(log.busyUntilMs + log.latencyMs - nowMs, () => {
      proposer.complete(idHigh, idLow, label);
      admission.entriesApplied(clock.nowMs());
    });
    return request;
  };
  const proposer = new Proposer<number, FailureName, never>(
    { ...proposerDeps(), encoder: { encode } },
    { requestTimeoutMs, requestBytesMax: zeros.length },
  );
  const node = { proposeBatch: () => undefined, basicStatus: () => ({ hardState: { term: 1 } }) } as unknown as RawNode;
  const admission: Admission<number, FailureName, never> = new Admission(
    {
      clock,
      logger: silentLogger,
      machine: {},
      metrics: noReplicaMetrics,
      proposer,
      overload: new Overload(
        { machine: {}, proposer, applyGap: () => 0, unsyncedBytes: () => 0 },
        { ...defaultLimits, ...options },
      ),
      isApplying: () => false,
      isAlone: () => log.isAlone,
      onRequest: () => {},
      onWork: () => void (log.hasLeader && proposer.proposeAll(node)),
    },
    { ...defaultLimits, electionMs, ...options },
  );
  const results: (number | FailureName)[] = [];
  const record = (result: number | FailureName) => void results.push(result);
  /** Sends a request whose result is its label. The request's memory is reused at once, as that of a socket is. */
  const send = (connection: object | undefined, bytes: number, label = 0) => {
    const request = zeros.subarray(0, bytes).fill(label, 0, 1);
    const call = { applied: record, failed: record };
    if (connection === undefined) admission.add(4, request, call);
    else admission.addFairly(connection, 4, request, call);
    request[0] = 0;
  };
  /** Starts a client that always has this number of requests in flight. */
  const startClient = (inFlight: number, bytes: number) => {
    const client = { bytes: 0, latenciesMs: [] as number[], hasStopped: false };
    const next = (): void => {
      if (client.hasStopped) return;
      const sentMs = clock.nowMs();
      const applied = () => {
        client.bytes += bytes;
        client.latenciesMs.push(clock.nowMs() - sentMs);
        clock.defer(next);
      };
      admission.addFairly(client, 4, zeros.subarray(0, bytes), { applied, failed: assert.fail });
    };
    for (let i = 0; i < inFlight; i++) next();
    return client;
  };
  return { clock, log, admission, results, send, startClient };
}

test('a small client waits for a fraction of the queue of a greedy client, which keeps the whole rate', () => {
  const { clock, log, startClient } = makeAdmission();
  const greedy = startClient(100, large);
  const small = startClient(1, 256);
  clock.advance(1_000);
  assert.ok(Math.max(...small.latenciesMs) < 25, `${Math.max(...small.latenciesMs)} ms`);
  assert.ok((greedy.latenciesMs.at(-1) ?? 0) > 190);
  assert.ok(greedy.bytes > 0.98 * log.bytesPerMs * 1_000);
});

/** Runs only large writes on a member without peers, whose log applies 5 MB in 100 ms. */
function startBulk(options: Partial<ReplicaLimits> = {}) {
  const setup = makeAdmission(options);
  setup.log.isAlone = true;
  setup.send({}, 10);
  setup.clock.advance(5);
  let client = setup.startClient(100, large);
  /** A minute of writes would copy 3 GB. */
  const rest = (ms: number) => {
    client.hasStopped = true;
    setup.clock.advance(ms);
    client = setup.startClient(100, large);
  };
  const megabytesAfter = (ms: number) => {
    setup.clock.advance(ms);
    return Math.round(setup.admission.status.windowBytes / 1e6);
  };
  return { ...setup, rest, megabytesAfter };
}

test('large writes get a window of 100 ms, but only within the memory and until another member joins', () => {
  const { log, megabytesAfter } = startBulk();
  assert.equal(megabytesAfter(500), 5);
  log.isAlone = false;
  assert.equal(megabytesAfter(10), 1);
  assert.equal(startBulk({ queuedBytesMax: 32e6 }).megabytesAfter(500), 2);
});

test('a short write, a write without a connection and a waiting read each narrow the window for a minute', () => {
  const { admission, send, rest, megabytesAfter } = startBulk();
  for (const call of [() => send({}, 60_000), () => send(undefined, 10), () => admission.readQueued()]) {
    assert.equal(megabytesAfter(2_000), 5);
    call();
    assert.equal(megabytesAfter(0), 1);
    rest(57_000);
    assert.equal(megabytesAfter(2_000), 1);
  }
});

test('only the first write of a small client waits for a wide window', () => {
  const { clock, startClient } = startBulk();
  clock.advance(500);
  const { latenciesMs } = startClient(1, 256);
  clock.advance(1_000);
  const [firstMs = 0, ...laterMs] = latenciesMs;
  assert.ok(firstMs > 90 && firstMs < 110 && Math.max(...laterMs) < 25, String(latenciesMs));
});

test('requests that are larger than the window overlap, although a small request had a much shorter latency', () => {
  const { clock, log, send, startClient } = makeAdmission();
  for (let i = 0; i < 2; i++) {
    send({}, 10);
    clock.advance(5);
  }
  const greedy = startClient(10, zeros.length);
  clock.advance(3_000);
  assert.ok(greedy.bytes > 0.98 * log.bytesPerMs * 3_000);
});

test('connections get equal bytes, whatever the size and the number of their requests', () => {
  const { clock, startClient } = makeAdmission();
  const clients = [startClient(100, large), startClient(4, 1_000_000), startClient(300, 8_000)];
  clock.advance(1_000);
  const bytes = clients.map((client) => client.bytes);
  assert.ok(Math.max(...bytes) - Math.min(...bytes) < 2_000_000, String(bytes));
});

test('many connections with one small request each do not starve a large request', () => {
  const { clock, startClient } = makeAdmission();
  for (let i = 0; i < 200; i++) startClient(1, 8_000);
  const client = startClient(1, 24_000);
  // Each of the other connections gets as many bytes in 96 ms.
  clock.advance(150);
  assert.ok(client.bytes > 0);
});

test('the window grows until a distant cluster has its whole rate, and shrinks when the latency is short again', () => {
  const { clock, log, admission, startClient } = makeAdmission();
  log.bytesPerMs = 20_000;
  const greedy = startClient(100, large);
  clock.advance(500);
  log.latencyMs = 100;
  clock.advance(11_000);
  const before = greedy.bytes;
  clock.advance(20_000);
  assert.ok(greedy.bytes - before > 0.95 * log.bytesPerMs * 20_000);
  // The window's own queue does not count as latency.
  assert.ok(admission.status.windowBytes < 6_000_000, `${admission.status.windowBytes} bytes`);
  log.latencyMs = 2;
  clock.advance(11_000);
  assert.ok(admission.status.windowBytes < 1_000_000, `${admission.status.windowBytes} bytes`);
});

test('the window also grows if each result takes longer than an election timeout', () => {
  const { clock, log, admission, startClient } = makeAdmission();
  log.latencyMs = 1.2 * electionMs;
  startClient(30, large);
  for (let ticks = 0; ticks < 90; ticks++) {
    clock.advance(100);
    admission.tick(clock.nowMs());
  }
  assert.equal(admission.status.delayedRequests, 0);
});

test('a small request overtakes those of other connections, but never those of its own', () => {
  const { clock, results, send } = makeAdmission({ windowBytesMin: large });
  const greedy = {};
  for (const label of [1, 2, 3]) send(greedy, large, label);
  send(greedy, 10, 4);
  send({}, 5_000, 5);
  send({}, 10, 6);
  send(undefined, large, 7);
  clock.advance(100);
  assert.deepEqual(results, [1, 6, 7, 5, 2, 3, 4]);
});

test('small requests exceed a full window only by a limited amount', () => {
  const { admission, send } = makeAdmission({ windowBytesMin: 64_000 });
  send({}, large);
  for (let i = 0; i < 20; i++) send({}, 1_000);
  assert.equal(admission.status.delayedRequests, 12);
});

test('requests beyond the limits of the queue fail as overloaded', () => {
  for (const limit of [{ delayedRequestsMax: 2 }, { delayedBytesMax: 2 * large }]) {
    const { clock, results, send } = makeAdmission({ windowBytesMin: 1, ...limit });
    for (const label of [1, 2, 3, 4]) send({}, large, label);
    clock.advance(100);
    assert.deepEqual(results, ['overloaded', 1, 2, 3]);
  }
});

test('lost proposals free the window after an election timeout, a change of the leader, or a later result', () => {
  for (const event of ['timeout', 'leader', 'result']) {
    const { clock, log, admission, results, send } = makeAdmission({ windowBytesMin: large });
    log.isLosing = true;
    for (const label of [1, 2]) send({}, large, label);
    log.isLosing = false;
    clock.advance(electionMs - 1);
    admission.tick(clock.nowMs());
    assert.equal(admission.status.delayedRequests, 1);
    if (event === 'timeout') clock.advance(1);
    else if (event === 'leader') admission.leaderChanged();
    else send({}, 10, 3);
    admission.tick(clock.nowMs());
    clock.advance(100);
    assert.equal(results.at(-1), 2, event);
  }
});

test('a delayed request fails at its timeout or at the stop, and is never proposed', () => {
  const { clock, log, admission, results, send } = makeAdmission({ windowBytesMin: 1, electionMs: Infinity });
  const connection = {};
  log.latencyMs = 2 * requestTimeoutMs;
  for (const label of [1, 2]) send(connection, large, label);
  send({}, large, 3);
  clock.advance(1);
  send(connection, large, 4);
  clock.advance(requestTimeoutMs - 1);
  admission.tick(clock.nowMs());
  assert.deepEqual(results.splice(0), ['notProposed', 'notProposed']);
  log.latencyMs = 1;
  clock.advance(2 * requestTimeoutMs);
  assert.deepEqual(results.splice(0), [1, 4]);
  for (const label of [5, 6]) send(connection, large, label);
  admission.stop();
  send(connection, large, 7);
  assert.deepEqual(results, ['stopped', 'stopped', 'stopped']);
  assert.deepEqual([admission.status.delayedRequests, admission.status.delayedBytes], [0, 0]);
});

test('a request that takes long to apply fills the window, and a full queue still takes a small request', () => {
  const { admission } = makeAdmission({ delayedBytesMax: 1000 });
  const failures: string[] = [];
  const send = (connection: string, bytes: number, extraBytes: number) => {
    const call = { applied() {}, failed: () => failures.push(connection) };
    admission.addFairly(connection, 4, zeros.subarray(0, bytes), call, undefined, extraBytes);
  };
  for (let i = 0; i < 4; i++) send('greedy', 500, 10_000_000);
  send('other', 500, 100_000);
  assert.deepEqual([admission.status.delayedRequests, admission.status.delayedBytes, failures], [3, 1500, ['greedy']]);
});

test('the waiting calls and the queued bytes are limited, but one request may exceed the bytes', () => {
  for (const [limit, expected] of [
    [{ waitingCallsMax: 2 }, ['overloaded', 1, 2]],
    [{ queuedBytesMax: 500 }, ['overloaded', 'overloaded', 1]],
  ] as const) {
    const { clock, log, results, send } = makeAdmission(limit);
    log.hasLeader = false;
    for (const label of [1, 2, 3]) send(undefined, 900, label);
    clock.advance(100);
    assert.deepEqual(results, expected);
  }
});

test('a request that is cancelled while it waits for its turn is never proposed', () => {
  const { clock, admission, results, send } = makeAdmission({ windowBytesMin: 1 });
  send({}, large, 1);
  const call = {
    isCancelled: false,
    applied: assert.fail as () => void,
    failed: (failure: FailureName) => results.push(failure),
  };
  admission.addFairly({}, 4, zeros.subarray(0, large), call);
  call.isCancelled = true;
  clock.advance(100);
  assert.deepEqual(results, [1, 'notProposed']);
});
