import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MemoryDisk, silentLogger } from '@quorate/base';
import { freePorts, waitUntil } from '@quorate/harness';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const timing = { 'election-timeout': 100, 'heartbeat-interval': 10 };
const peerUrls = async () => (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
const memberOf = (urls: readonly string[], index: number) => ({
  peerUrls: urls.slice(index, index + 1),
  flags: { ...timing, name: `m${index}`, 'initial-cluster': urls.map((url, i) => `m${i}=${url}`).join() },
});

function captureStderr(t: TestContext) {
  const lines: string[] = [];
  t.mock.method(process.stderr, 'write', (line: string) => lines.push(line));
  const printed = (pattern: RegExp) => waitUntil(`${pattern}`, 60_000, () => lines.some((one) => pattern.test(one)));
  return { lines, printed };
}

test('a healthy cluster prints nothing, also when a member stops', async (t) => {
  const { lines } = captureStderr(t);
  const urls = await peerUrls();
  const members = await Promise.all(
    urls.map((_, i) => {
      const { peerUrls, flags } = memberOf(urls, i);
      return startQuorate({ inMemory: true, peerUrls, flags: { ...flags, 'election-timeout': 1000 } });
    }),
  );
  await members[0]?.client().put('a', '1');
  for (const member of members) await member.stop();
  assert.deepEqual(lines, []);
});

for (const more of [{ worker: false }, { worker: true }, { worker: false, autopilot: true }]) {
  test(`a member with ${JSON.stringify(more)} prints whom it waits for`, async (t) => {
    const { lines, printed } = captureStderr(t);
    const [urls, starting] = [await peerUrls(), new AbortController()];
    const start = startQuorate({ inMemory: true, ...memberOf(urls, 0), ...more, signal: starting.signal });
    await printed(new RegExp(`^quorate member m0: .*waits.*${urls[1]}`)).finally(() => starting.abort());
    await assert.rejects(start, { name: 'AbortError' });
    assert.equal(lines.length, 1);
  });
}

test('both sides of two clusters print that, unless they are quiet or have a logger', async (t) => {
  const { lines, printed } = captureStderr(t);
  const [urls, disk] = [await peerUrls(), new MemoryDisk()];
  await (await startQuorate({ disk, ...memberOf(urls.slice(0, 1), 0) })).stop();
  for (const silence of [{ quiet: true }, { logger: silentLogger }])
    await (await startQuorate({ disk, ...memberOf(urls, 0), ...silence })).stop();
  assert.deepEqual(lines, []);
  const disks = [disk, new MemoryDisk(), new MemoryDisk()];
  const members = await Promise.all(disks.map((disk, i) => startQuorate({ disk, ...memberOf(urls, i) })));
  t.after(() => Promise.all(members.map((member) => member.stop())));
  await printed(/m0: this member is alone/);
  await printed(/m1: .*second cluster/);
});

test('a member prints that its history nears the quota while it still accepts puts, and then the alarm', async (t) => {
  const { printed } = captureStderr(t);
  const flags = { ...timing, 'quota-backend-bytes': 4_000_000, 'auto-compaction-retention': 0 };
  await using running = await startQuorate({ inMemory: true, flags });
  const client = running.client();
  const put = async () => {
    await client.put('key', 'x'.repeat(100_000));
    await insideOf(running).store.backend.commit();
  };
  while (insideOf(running).quota.usedShare <= 0.8) await put();
  await printed(/nears its quota. It keeps all old values/);
  await assert.rejects(client.put('key', 'x'.repeat(1_000_000)), { name: 'NoSpaceError' });
  await printed(/NOSPACE/);
});

for (const autopilot of [false, true]) {
  test(`a member publishes the ports that it has bound at each start, with autopilot: ${autopilot}`, async (t) => {
    const [{ lines }, disk] = [captureStderr(t), new MemoryDisk()];
    for (const version of [1, 2, 3]) {
      await using member = await startQuorate({ disk, autopilot, peerUrls: ['http://127.0.0.1:0'] });
      const client = member.client();
      await client.findMembers();
      await client.put('a', '');
      assert.deepEqual([client.endpoints, (await client.get('a'))?.version], [member.clientUrls, version]);
      const [own] = await client.cluster.members();
      assert.match(await (await fetch(`${own?.peerUrls[0]}/version`)).text(), /etcdserver/);
    }
    assert.deepEqual(lines, []);
  });
}
