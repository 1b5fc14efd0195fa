import { createHash } from 'node:crypto';
import { SeededRandom } from '@quorate/base';
import { sleep } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { canonicalMessage, canonicalResult } from './canonical.ts';
import type { Connection } from './connection.ts';
import { Generator } from './generator.ts';
import { runPart, type ServerPair } from './pair.ts';
import { writeRandomly } from './random-suite.ts';
import { ALL_KEYS, bytes, OPEN_END } from './requests.ts';
import type { Message } from './services.ts';
import { joinChunks } from './ties.ts';

const WAIT_MS = 10_000;

/**
 * Returns whether a stream has a sort target without an order. etcd then sorts each chunk and continues after its last
 * key, so keys may be repeated or missing, and are counted that way. Quorate sorts the whole range.
 */
function isSortedByChunk({ sort_order: order, sort_target: target }: Message): boolean {
  return order === 0 && target !== 0;
}

/**
 * Compares a range stream. The chunks may differ, but joined they must be equal to those of the reference and to the
 * unary response.
 */
async function compareStream(pair: ServerPair, name: string, request: Message): Promise<void> {
  const results = await pair.both((connection) => connection.serverStream('KV.RangeStream', request));
  const context = `KV.RangeStream ${canonicalMessage(request)}`;
  pair.check(`${name}: end`, JSON.stringify(results.reference.end), JSON.stringify(results.underTest.end), context);
  if (results.reference.end.code !== 'OK') return;
  const reference = joinChunks(results.reference.messages);
  const underTest = joinChunks(results.underTest.messages);
  if (!isSortedByChunk(request)) pair.check(`${name}: joined`, reference.text, underTest.text, context);
  pair.check(`${name}: chunks`, reference.problems.join('\n'), underTest.problems.join('\n'), context);
  const unary = await pair.connection('underTest').unary('KV.Range', request);
  if (unary.ok)
    pair.check(`${name}: same as the unary response`, canonicalMessage(unary.message), underTest.text, context);
}

async function rangeStreams(pair: ServerPair, seed: number): Promise<void> {
  const generator = new Generator(new SeededRandom(seed + 1));
  for (let index = 0; index < 120; index++) await writeRandomly(pair, generator, `range stream: fill ${index}`);
  for (let index = 0; index < 60; index++) {
    // These are enough keys for several chunks (the first one has ten).
    await pair.unary('range stream: many', 'KV.Put', {
      key: bytes(`many/${index}`),
      value: Buffer.alloc(index * 50, 'x'),
    });
  }
  for (let index = 0; index < 150; index++) {
    await compareStream(pair, `range stream ${index}`, generator.range(undefined, { sorted: index % 10 === 0 }));
  }
  await compareStream(pair, 'range stream: all', ALL_KEYS);
}

interface SnapshotFacts {
  readonly problems: readonly string[];
  readonly version: string;
}

/**
 * Checks that a snapshot ends with the SHA-256 of its content, counts its remaining bytes correctly and is a bbolt
 * file.
 */
async function readSnapshot(connection: Connection): Promise<SnapshotFacts> {
  const result = await connection.serverStream('Maintenance.Snapshot', {});
  const problems: string[] = [];
  if (result.end.code !== 'OK') problems.push(`ended with ${result.end.code} ${result.end.details}`);
  const blobs = result.messages.map((message) => message.blob as Buffer);
  const total = blobs.reduce((sum, blob) => sum + blob.length, 0);
  const digest = blobs.at(-1) ?? Buffer.alloc(0);
  const body = Buffer.concat(blobs.slice(0, -1));
  if (!createHash('sha256').update(body).digest().equals(digest))
    problems.push('the last blob is not the sha256 of the rest');
  if (body.length % 512 !== 0) problems.push(`${body.length} bytes are not a multiple of 512 bytes`);
  if (body.readUInt32LE(16) !== 0xed0c_daed) problems.push('no bbolt magic number in page 0');
  let sent = 0;
  result.messages.forEach((message, index) => {
    const blob = blobs[index] as Buffer;
    sent += blob.length;
    const expected = index === blobs.length - 1 ? 0 : total - 32 - sent;
    if (Number(message.remaining_bytes) !== expected)
      problems.push(`message ${index}: remaining_bytes ${message.remaining_bytes}, not ${expected}`);
    if (blob.length > 32 * 1024) problems.push(`message ${index}: blob of ${blob.length} bytes`);
  });
  return { problems, version: String(result.messages[0]?.version) };
}

async function snapshots(pair: ServerPair): Promise<void> {
  const facts = await pair.both(readSnapshot);
  pair.check('snapshot', JSON.stringify(facts.reference), JSON.stringify(facts.underTest));
  pair.require('snapshot is complete', facts.underTest.problems.length === 0, facts.underTest.problems.join('\n'));
}

async function keepAlives(pair: ServerPair): Promise<void> {
  await pair.unary('keep-alive: grant', 'Lease.LeaseGrant', { ID: 501, TTL: 600 });
  await pair.compare('keep-alive stream', async (connection) => {
    const call = connection.duplex('Lease.LeaseKeepAlive');
    for (const id of [501, 999, 501, 0, -4]) call.send({ ID: id });
    await call.until(() => call.received.length >= 5, WAIT_MS);
    await connection.unary('Lease.LeaseRevoke', { ID: 501 });
    call.send({ ID: 501 });
    await call.until(() => call.received.length >= 6, WAIT_MS);
    call.halfClose();
    await call.until(() => call.end !== undefined, WAIT_MS);
    return `${call.received.map((message) => canonicalMessage(message)).join('\n')}\n${JSON.stringify(call.end)}`;
  });
}

const EXPIRY_TTL_SECONDS = 2;
const EXPIRY_LATE_MS = 2500;

/** Checks that an expired lease deletes its keys in one revision, in key order and in time. */
async function leaseExpiry(pair: ServerPair): Promise<void> {
  await pair.compare('lease expiry', async (connection) => {
    const watch = connection.duplex('Watch.Watch');
    watch.send({ create_request: { key: bytes('exp/'), range_end: bytes('exp0'), prev_kv: true } });
    await watch.until(() => watch.received.length >= 1, WAIT_MS);
    await connection.unary('Lease.LeaseGrant', { ID: 601, TTL: EXPIRY_TTL_SECONDS });
    const granted = Date.now();
    for (const name of ['exp/b', 'exp/a', 'exp/c']) {
      await connection.unary('KV.Put', { key: bytes(name), value: bytes(name), lease: 601 });
    }
    const deleted = (): Message | undefined =>
      watch.received.find((message) => (message.events as Message[]).some((event) => event.type === 1));
    await watch.until(() => deleted() !== undefined, WAIT_MS);
    const took = Date.now() - granted;
    watch.cancel();
    const late = took > EXPIRY_TTL_SECONDS * 1000 + EXPIRY_LATE_MS;
    const early = took < EXPIRY_TTL_SECONDS * 1000 - 100;
    const text = canonicalMessage(deleted() ?? {});
    return `${text}\n${early ? `early: ${took} ms` : late ? `late: ${took} ms` : 'in time'}`;
  });
  await pair.unary('lease expiry: lease is gone', 'Lease.LeaseTimeToLive', { ID: 601, keys: true });
  await pair.unary('lease expiry: keys are gone', 'KV.Range', { key: bytes('exp/'), range_end: bytes('exp0') });
}

async function locks(pair: ServerPair): Promise<void> {
  await pair.unary('lock: unknown lease', 'Lock.Lock', { name: bytes('L'), lease: 4711 });
  for (const id of [701, 702, 703]) await pair.unary('lock: lease', 'Lease.LeaseGrant', { ID: id, TTL: 600 });
  await pair.unary('lock: first', 'Lock.Lock', { name: bytes('L'), lease: 701 });
  await pair.unary('lock: first again', 'Lock.Lock', { name: bytes('L'), lease: 701 });
  await pair.compare('lock: second waits', async (connection) => {
    const waiting = connection.unary('Lock.Lock', { name: bytes('L'), lease: 702 });
    // The lock must not be granted while another client has it, so the pause must end first.
    const early = await Promise.race([waiting.then(() => true), sleep(300).then(() => false)]);
    await connection.unary('Lock.Unlock', { key: bytes('L/2bd') });
    return `${early ? 'too early' : 'waited'} ${canonicalMessage(await waiting)}`;
  });
  await pair.unary('lock: unlock a missing key', 'Lock.Unlock', { key: bytes('L/none') });
  await pair.unary('election: no leader', 'Election.Leader', { name: bytes('E') });
  const campaign = await pair.unary('election: campaign', 'Election.Campaign', {
    name: bytes('E'),
    lease: 701,
    value: bytes('one'),
  });
  await pair.unary('election: leader', 'Election.Leader', { name: bytes('E') });
  if (campaign.ok) {
    const leader = campaign.message.leader as Message;
    await pair.unary('election: proclaim', 'Election.Proclaim', { leader, value: bytes('two') });
    await pair.unary('election: leader after', 'Election.Leader', { name: bytes('E') });
    await pair.unary('election: resign', 'Election.Resign', { leader });
    await pair.unary('election: proclaim after resigning', 'Election.Proclaim', { leader, value: bytes('three') });
  }
  await pair.unary('election: no leader again', 'Election.Leader', { name: bytes('E') });
  await electionEdges(pair);
  await observers(pair);
}

/**
 * Compares what an observer receives before the first leader, during its term and at the next election; and what
 * happens when a waiting client cancels.
 */
async function observers(pair: ServerPair): Promise<void> {
  await pair.compare('election: observe', async (connection) => {
    const observed = connection.serverStream('Election.Observe', { name: bytes('O') }, { timeoutMs: 2_000 });
    const pause = () => sleep(150);
    await pause();
    const first = await connection.unary('Election.Campaign', { name: bytes('O'), lease: 702, value: bytes('1') });
    await pause();
    await connection.unary('Election.Campaign', { name: bytes('O'), lease: 702, value: bytes('2') });
    await pause();
    const next = connection.unary('Election.Campaign', { name: bytes('O'), lease: 703, value: bytes('3') });
    await pause();
    if (first.ok) await connection.unary('Election.Resign', { leader: first.message.leader as Message });
    await next;
    const { messages, end } = await observed;
    // The client or the server may detect the expired deadline first.
    const isOver = end.code === 'DEADLINE_EXCEEDED' || end.code === 'CANCELLED';
    return [...messages.map((message) => canonicalMessage(message)), isOver ? 'over' : end.code].join('\n');
  });
  await pair.compare('lock: a cancelled call leaves the queue', async (connection) => {
    await connection.unary('Lock.Lock', { name: bytes('W'), lease: 702 });
    const cancelled = await connection.unary('Lock.Lock', { name: bytes('W'), lease: 703 }, { timeoutMs: 300 });
    const queue = () => connection.unary('KV.Range', { key: bytes('W/'), range_end: bytes('W0') });
    let now = await queue();
    for (let i = 0; i < 50 && now.ok && now.message.count !== '1'; i++) {
      await sleep(20);
      now = await queue();
    }
    return `${cancelled.ok ? 'granted' : 'not granted'}\n${canonicalResult(now)}`;
  });
}

async function electionEdges(pair: ServerPair): Promise<void> {
  await pair.unary('lock: unlock without a key', 'Lock.Unlock', {});
  await pair.unary('election: unknown lease', 'Election.Campaign', { name: bytes('E'), lease: 4711 });
  for (const method of ['Proclaim', 'Resign']) {
    await pair.unary(`election: ${method} without a leader`, `Election.${method}`, { value: bytes('x') });
  }
  const first = await pair.unary('election: campaign again', 'Election.Campaign', {
    name: bytes('F'),
    lease: 701,
    value: bytes('1'),
  });
  await pair.unary('election: the same again', 'Election.Campaign', {
    name: bytes('F'),
    lease: 701,
    value: bytes('1'),
  });
  await pair.unary('election: another value', 'Election.Campaign', { name: bytes('F'), lease: 701, value: bytes('2') });
  await pair.unary('election: the value now', 'Election.Leader', { name: bytes('F') });
  await pair.compare('election: the next when the lease ends', async (connection) => {
    const waiting = connection.unary('Election.Campaign', { name: bytes('F'), lease: 702, value: bytes('3') });
    const early = await Promise.race([waiting.then(() => true), sleep(300).then(() => false)]);
    await connection.unary('Lease.LeaseRevoke', { ID: 701 });
    return `${early ? 'too early' : 'waited'} ${canonicalMessage(await waiting)}`;
  });
  await pair.unary('election: the leader then', 'Election.Leader', { name: bytes('F') });
  if (!first.ok) return;
  const leader = first.message.leader as Message;
  await pair.unary('election: resign for another leader', 'Election.Resign', { leader });
  await pair.unary('election: the leader still', 'Election.Leader', { name: bytes('F') });
}

/** Sends requests that crash the real etcd. Quorate must respond to them and continue. */
async function crashRequests(pair: ServerPair): Promise<void> {
  const connection = pair.connection('underTest');
  const success = [
    { request_delete_range: { key: bytes('a'), range_end: OPEN_END } },
    { request_put: { key: bytes('survivor'), ignore_value: true } },
  ];
  const requests: readonly (readonly [string, Message])[] = [
    ['Maintenance.Alarm', { action: 9, memberID: 123, alarm: 1 }],
    ['KV.Txn', { success }],
  ];
  await connection.unary('KV.Put', { key: bytes('survivor'), value: bytes('v') });
  for (const [method, request] of requests) {
    await connection.unary(method, request);
    const alive = await connection.unary('KV.Range', { key: bytes('a') });
    pair.require(`survives ${method} ${canonicalMessage(request)}`, alive.ok, alive.ok ? '' : alive.details);
  }
}

export async function runStreamParts(options: Options, report: Report, directory: string): Promise<void> {
  await runPart('grpc range stream', options, report, directory, [], (pair) => rangeStreams(pair, options.seed));
  await runPart('grpc streams', options, report, directory, [], async (pair) => {
    await keepAlives(pair);
    await leaseExpiry(pair);
    await snapshots(pair);
  });
  await runPart('grpc locks', options, report, directory, [], locks);
  if (options.serverUnderTest !== 'quorate') {
    report.skip('grpc survival', 'its requests crash the real etcd');
    return;
  }
  await runPart('grpc survival', options, report, directory, [], crashRequests);
}
