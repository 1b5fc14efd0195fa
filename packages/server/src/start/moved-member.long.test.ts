import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { type LogFields, silentLogger } from '@quorate/base';
import { freePorts, scratchDir, waitUntil } from '@quorate/harness';
import { startQuorate } from './start-quorate.ts';

interface Start {
  /** The index of the URL that the member listens on. */
  readonly at?: number;
  readonly directory?: string;
  readonly advertised?: string;
  readonly signal?: AbortSignal;
  readonly flags?: Record<string, string>;
}

/** Forwards the connections at one URL to another, until the returned function is called. */
async function forward(t: TestContext, from: string, to: string): Promise<() => void> {
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(Number(new URL(to).port), '127.0.0.1');
    sockets.add(near);
    pipeline(near, far, near, () => sockets.delete(near));
  });
  await once(server.listen(Number(new URL(from).port), '127.0.0.1'), 'listening');
  const end = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  t.after(end);
  return end;
}

/** Starts three members. The other URLs are free. */
async function setUp(t: TestContext, autopilot: boolean, flags: Record<string, number> = {}) {
  const [folder, urls] = [scratchDir('moved'), (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`)];
  const urlAt = (i: number) => urls[i] as string;
  const warnings: (LogFields & { text: string })[] = [];
  const failures: unknown[] = [];
  const initialCluster = urls.slice(0, 3).map((url, i) => `m${i}=${url}`);
  const ending = new AbortController();
  t.after(() => ending.abort());
  const start = async (i: number, how: Start = {}) => {
    const { at = i, directory = `m${i}`, advertised = urlAt(at), signal = ending.signal } = how;
    const member = await startQuorate({
      autopilot,
      dataDir: join(folder, directory),
      logger: { ...silentLogger, warn: (text, fields) => void warnings.push({ ...fields, text }) },
      onFatal: (error) => failures.push(error),
      signal,
      flags: {
        name: `m${i}`,
        'listen-peer-urls': urlAt(at),
        'initial-advertise-peer-urls': advertised,
        'initial-cluster': initialCluster.join(),
        'heartbeat-interval': 50,
        'election-timeout': 500,
        ...flags,
        ...how.flags,
      },
    });
    t.after(() => member.stop());
    return member;
  };
  const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
  const client = first.client();
  const listedUrl = async (wanted = 'm2') =>
    (await client.cluster.members()).find(({ name }) => name === wanted)?.peerUrls[0];
  const whenListed = (name: string, at: number) =>
    waitUntil(`the update of ${name}`, 60_000, async () => (await listedUrl(name)) === urls[at]);
  const warning = async (words: string, matches: (fields: LogFields) => boolean = () => true) => {
    const find = () => warnings.find((one) => one.text.includes(words) && matches(one));
    await waitUntil(`the warning "${words}"`, 60_000, () => find() !== undefined);
    return find() as LogFields;
  };
  const copy = () =>
    cpSync(join(folder, 'm2'), join(folder, 'copy'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
  const members = { first, second, third };
  return { ...members, urlAt, client, warnings, failures, start, copy, listedUrl, whenListed, warning };
}

test('with the autopilot, a member follows its address', async (t) => {
  const { start, third, whenListed } = await setUp(t, true);
  await third.stop();
  await start(2, { at: 3 });
  await whenListed('m2', 3);
});

test('a moved member that needs a snapshot follows its address', async (t) => {
  const short = { 'snapshot-count': 10, 'snapshot-catchup-entries': 5 };
  const { start, client, third, whenListed } = await setUp(t, true, short);
  await third.stop();
  for (let i = 0; i < 300; i++) await client.put('key', `${i}`);
  const moved = await start(2, { at: 3 });
  await whenListed('m2', 3);
  assert.equal((await moved.client().get('key'))?.value, '299');
});

for (const autopilot of [true, false])
  test(`a copy of a directory stops, and the original keeps its place, ${autopilot ? 'with' : 'without'} the autopilot`, async (t) => {
    const { urlAt, failures, start, copy, third, listedUrl } = await setUp(t, autopilot);
    await third.stop();
    copy();
    const original = await start(2);
    await assert.rejects(start(2, { at: 3, directory: 'copy' }), /this directory is a copy/);
    await waitUntil('the stop of the copy', 60_000, () => failures.length > 0);
    assert.match(failures.join(), /^[^;]*this directory is a copy/);
    await original.client().put('a', '');
    assert.deepEqual([await listedUrl(), failures.length], [urlAt(2), 1]);
  });

test('a copy stops although it advertises the address of its original', async (t) => {
  const { urlAt, start, copy, third, failures } = await setUp(t, true);
  await third.stop();
  copy();
  const original = await start(2);
  await assert.rejects(start(2, { at: 3, directory: 'copy', advertised: urlAt(2) }), /this directory is a copy/);
  await original.client().put('a', '');
  assert.ok(failures.length <= 1, failures.join());
});

test('a copy stops although its original has moved since', async (t) => {
  const { start, copy, third, whenListed } = await setUp(t, true);
  await third.stop();
  copy();
  await start(2, { at: 3 });
  await whenListed('m2', 3);
  await assert.rejects(start(2, { at: 4, directory: 'copy' }), /this directory is a copy/);
});

test('a copy stops although its original runs at an address that is not listed', async (t) => {
  const { start, copy, third, failures } = await setUp(t, false);
  await third.stop();
  copy();
  const original = await start(2, { at: 3 });
  await assert.rejects(start(2, { at: 4, directory: 'copy' }), /this directory is a copy/);
  await original.client().put('a', '');
  assert.equal(failures.length, 1);
});

for (const isListed of [true, false])
  test(`the old machine of a moved member stops, ${isListed ? 'after' : 'before'} the update of the list`, async (t) => {
    const { start, copy, third, failures, whenListed } = await setUp(t, isListed);
    await third.stop();
    copy();
    const moved = await start(2, { at: 3, directory: 'copy' });
    if (isListed) await whenListed('m2', 3);
    await assert.rejects(start(2), /this directory is a copy/);
    await moved.client().put('a', '');
    assert.equal(failures.length, 1);
  });

test('the old machine of a moved member forms no majority with a member that has missed a write', async (t) => {
  const { start, copy, client, first, second, third, whenListed } = await setUp(t, true);
  await third.stop();
  copy();
  await start(2, { at: 3, directory: 'copy' });
  await whenListed('m2', 3);
  await second.client().get('a');
  await second.stop();
  await client.put('a', 'new');
  await first.stop();
  const [, restarted] = await Promise.all([assert.rejects(start(2), /this directory is a copy/), start(1)]);
  assert.equal((await restarted.client().get('a'))?.value, 'new');
});

test('the old machine of a moved member waits while the new machine is down', async (t) => {
  const { urlAt, start, copy, third, whenListed, warning } = await setUp(t, true);
  await third.stop();
  copy();
  const flags = { 'listen-client-urls': urlAt(5), 'advertise-client-urls': urlAt(5) };
  const moved = await start(2, { at: 3, directory: 'copy', flags });
  await whenListed('m2', 3);
  await moved.stop();
  const old = assert.rejects(start(2), /this directory is a copy/);
  await warning('sends no raft message', ({ reason }) => String(reason).includes(`has served at ${urlAt(5)}`));
  await (await start(2, { at: 3, directory: 'copy', flags })).client().put('a', '');
  await old;
});

test('the old directory of a moved member forms no majority with a member that was down during the move', async (t) => {
  const { urlAt, start, copy, client, first, second, third, warning } = await setUp(t, false);
  await second.stop();
  await third.client().cluster.update(third.memberId, [urlAt(3)]);
  await third.stop();
  copy();
  const moved = await start(2, { at: 3, directory: 'copy' });
  await client.put('a', 'new');
  await Promise.all([first.stop(), moved.stop()]);
  const [stale, old] = [start(1), start(2)];
  const serves = old.then(() => 'the old directory serves');
  const waits = warning('sends no raft message', ({ reason }) => /was moved/.test(String(reason))).then(() => 'waits');
  assert.equal(await Promise.race([serves, waits]), 'waits');
  await start(2, { at: 3, directory: 'copy' });
  await assert.rejects(old, /this directory is a copy/);
  assert.equal((await (await stale).client().get('a'))?.value, 'new');
});

test('a member restarts at its old address after its update while the others run, and then moves beside one', async (t) => {
  const { urlAt, start, second, third } = await setUp(t, false);
  await third.client().cluster.update(third.memberId, [urlAt(3)]);
  await third.stop();
  const restarted = await start(2);
  await restarted.client().put('a', '');
  await Promise.all([restarted.stop(), second.stop()]);
  await (await start(2, { at: 3 })).client().put('b', '');
});

test('a member restarts at its old address after the update of two members', async (t) => {
  const { urlAt, start, client, first, second, third } = await setUp(t, false);
  const members = [first, second, third];
  await client.put('a', '');
  const leaderId = (await client.maintenance.status()).leaderId;
  const [running, restarted] = members.filter(({ memberId }) => memberId !== leaderId);
  assert.ok(running && restarted);
  await client.cluster.update(running.memberId, [urlAt(4)]);
  await restarted.client().cluster.update(restarted.memberId, [urlAt(3)]);
  await restarted.stop();
  await (await start(members.indexOf(restarted))).client().put('a', '');
});

test('a member that still advertises its old address needs only a majority at its listed address', async (t) => {
  const { urlAt, start, second, third } = await setUp(t, false);
  await third.client().cluster.update(third.memberId, [urlAt(3)]);
  await Promise.all([second.stop(), third.stop()]);
  await (await start(2, { at: 3, advertised: urlAt(2) })).client().put('a', '');
});

test('a member starts with its old flags after an operator has listed another address', async (t) => {
  const { urlAt, start, client, third } = await setUp(t, false);
  await third.stop();
  await client.cluster.update(third.memberId, [urlAt(3), 'unix://a,ü:0']);
  await (await start(2)).client().put('a', '');
});

test('a moved member waits while no other member responds, and joins the first that does', async (t) => {
  const { urlAt, start, first, second, third, warning } = await setUp(t, false);
  await Promise.all([first, second, third].map((member) => member.stop()));
  const moved = start(2, { at: 3 });
  const { reason, ...fields } = await warning('sends no raft message');
  assert.equal(reason, 'no other member responds');
  assert.deepEqual([fields['listed-peer-urls'], fields['advertised-peer-urls']], [[urlAt(2)], [urlAt(3)]]);
  await start(0);
  await (await moved).client().put('a', '');
});

test('a member that was down while all members got new addresses rejoins', async (t) => {
  const { urlAt, start, first, second, third } = await setUp(t, false);
  const client = first.client();
  await third.stop();
  await client.cluster.update(third.memberId, [urlAt(5)]);
  await client.cluster.update(second.memberId, [urlAt(4)]);
  await second.stop();
  const moved = await start(1, { at: 4 });
  await moved.client().cluster.update(first.memberId, [urlAt(3)]);
  await first.stop();
  await start(0, { at: 3 });
  await (await start(2, { at: 5 })).client().put('a', '');
});

test('a new address is reported while the old one works, and published when that ends', async (t) => {
  const { urlAt, start, third, listedUrl, whenListed, warning } = await setUp(t, true);
  await third.stop();
  const endOldAddress = await forward(t, urlAt(2), urlAt(3));
  await start(2, { at: 3 });
  const fields = await warning('other peer URLs');
  assert.deepEqual([fields['listed-peer-urls'], fields['advertised-peer-urls']], [[urlAt(2)], [urlAt(3)]]);
  assert.equal(await listedUrl(), urlAt(2));
  endOldAddress();
  await whenListed('m2', 3);
});

test('the autopilot publishes no address at which the other voters do not reach the member', async (t) => {
  const { urlAt, start, third, listedUrl, warning } = await setUp(t, true);
  await third.stop();
  await start(2, { at: 3, advertised: urlAt(4) });
  await warning('cannot update the peer URLs', ({ reason }) => /does not reach this process/.test(String(reason)));
  assert.equal(await listedUrl(), urlAt(2));
});

test('with the autopilot, two members swap their addresses', async (t) => {
  const { start, second, third, whenListed } = await setUp(t, true);
  await Promise.all([second.stop(), third.stop()]);
  await Promise.all([start(1, { at: 2 }), start(2, { at: 1 })]);
  await Promise.all([whenListed('m1', 2), whenListed('m2', 1)]);
});

test('without the autopilot, the advised commands complete a swap of addresses', async (t) => {
  const { start, client, second, third, whenListed, warning } = await setUp(t, false);
  await Promise.all([second.stop(), third.stop()]);
  const starts = Promise.all([start(1, { at: 2 }), start(2, { at: 1 })]);
  const { advice } = await warning('other peer URLs');
  for (const [, id, url] of String(advice).matchAll(/member update (\w+) --peer-urls=([^`]+)/g))
    await client.cluster.update(BigInt(`0x${id}`), [url as string]);
  await Promise.all([whenListed('m1', 2), whenListed('m2', 1), starts]);
});

test('a member follows its address although another cluster with the same ids runs at its old one', async () => {
  const [old, moved] = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]);
  const [dataDir, failures] = [scratchDir('moved'), [] as unknown[]];
  const options = { autopilot: true, onFatal: (error: unknown) => failures.push(error) };
  const first = await startQuorate({ ...options, dataDir, peerUrls: old as string[] });
  await first.stop();
  await using other = await startQuorate({ ...options, inMemory: true, peerUrls: old as string[] });
  assert.equal(other.memberId, first.memberId);
  await using member = await startQuorate({ ...options, dataDir, peerUrls: moved as string[] });
  const client = member.client();
  await waitUntil(
    'the update',
    60_000,
    async () => String((await client.cluster.members())[0]?.peerUrls) === String(moved),
  );
  assert.deepEqual(failures, []);
});

test('without the autopilot, a member at a new address warns with both addresses and the command', async (t) => {
  const { urlAt, warnings, start, third, listedUrl, warning } = await setUp(t, false);
  await third.stop();
  assert.ok(!warnings.some(({ text }) => text.includes('other peer URLs')));
  await start(2, { at: 3 });
  const fields = await warning('other peer URLs');
  assert.deepEqual([fields['listed-peer-urls'], await listedUrl()], [[urlAt(2)], urlAt(2)]);
  assert.ok(String(fields.advice).includes(`member update ${third.memberId.toString(16)} --peer-urls=${urlAt(3)}`));
});

test('a member that is alone beside a running cluster reports that cluster, and advises no choice', async (t) => {
  const { urlAt, start, client, third, warning } = await setUp(t, false);
  await third.stop();
  await client.put('later', '');
  const alone = await start(2, { directory: 'alone', flags: { 'initial-cluster': `m2=${urlAt(2)}` } });
  await alone.stop();
  await start(2, { directory: 'alone' });
  const { evidence, advice } = await warning('alone in its cluster');
  for (const i of [0, 1])
    assert.ok(String(evidence).includes(`${urlAt(i)} has a majority and revision 2 of another history`), `${evidence}`);
  assert.match(String(evidence), /^This member has revision 1,/);
  assert.doesNotMatch(String(advice), /--keep/);
});

test('a member without a majority reports the members that do not respond', async (t) => {
  const { urlAt, start, first, second, third, warning } = await setUp(t, true);
  await Promise.all([first, second, third].map((member) => member.stop()));
  const stop = new AbortController();
  const waiting = start(2, { signal: stop.signal });
  const { evidence } = await warning('waits for a majority');
  assert.ok(String(evidence).includes(`No member responds at `), `${evidence}`);
  for (const i of [0, 1]) assert.ok(String(evidence).includes(urlAt(i)));
  stop.abort();
  await assert.rejects(waiting);
});

test('a member that has lost its log reports who responds, and whose log is newer', async (t) => {
  const { urlAt, start, client, second, third, warning } = await setUp(t, false);
  await client.put('a', '');
  await Promise.all([second.stop(), third.stop()]);
  const stop = new AbortController();
  const flags = { 'initial-cluster-state': 'existing' };
  const waiting = start(2, { directory: 'empty', flags, signal: stop.signal });
  const evidence = String((await warning('waits until all other members run')).evidence);
  assert.ok(evidence.includes(`${urlAt(0)} has revision 2, and its log is newer`), evidence);
  assert.ok(evidence.includes(`No member responds at ${urlAt(1)}`), evidence);
  stop.abort();
  await assert.rejects(waiting);
});
