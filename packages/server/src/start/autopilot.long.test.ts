import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { LogFields } from '@quorate/base';
import { freePorts, scratchDir, tampered, waitUntil } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { insideOf } from './member-inside.ts';
import type { QuorateOptions } from './quorate-options.ts';
import { startQuorate } from './start-quorate.ts';

const mebibyte = 1024 * 1024;

/** Members with the autopilot, whose options stay the same for each start. */
async function setUp(t: TestContext, founders: number, options: (folder: string) => QuorateOptions) {
  const folder = scratchDir('autopilot');
  const common = options(folder);
  const urls = (await freePorts(4)).map((port) => `${common.peerTls ? 'https' : 'http'}://127.0.0.1:${port}`);
  const lines: string[] = [];
  const log = (text: string, fields?: LogFields) =>
    void lines.push(
      `${text} ${JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? `${value}` : value))}`,
    );
  const started: { stop(): Promise<void> }[] = [];
  t.after(async () => {
    await Promise.all(started.map((member) => member.stop()));
  });
  const start = async (i: number, more: QuorateOptions = {}) => {
    const listed = urls.slice(0, founders).map((url, k) => `m${k}=${url}`);
    const where = i < founders ? { 'initial-cluster': listed.join() } : { join: urls[0] as string };
    const times = { 'heartbeat-interval': 30, 'election-timeout': 300 };
    const member = await startQuorate({
      autopilot: true,
      dataDir: join(folder, `m${i}`),
      peerUrls: [urls[i] as string],
      logger: { debug() {}, info: log, warn: log, error: log },
      ...common,
      ...more,
      flags: { name: `m${i}`, ...where, ...times, ...common.flags, ...more.flags },
    });
    started.push(member);
    return member;
  };
  return { folder, start, logged: (text: string) => lines.find((line) => line.includes(text)) };
}

const until = (holds: () => unknown) => waitUntil(String(holds), 60_000, () => Boolean(holds()));

function withToken(folder: string): QuorateOptions {
  writeFileSync(join(folder, 'token'), '\ufeffa secret of all members\r\n');
  return { flags: { 'join-token-file': join(folder, 'token') } };
}

test('a member with a wrong value, or with a deleted directory, returns under a new id with the right data', async (t) => {
  const { folder, start, logged } = await setUp(t, 3, withToken);
  const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
  await third.client().put('key', 'a value that rots');
  await third.stop();
  await first.client().get('key');
  await assert.rejects(start(2, { flags: { 'force-new-cluster': true } }), /the cluster has a majority/);
  const path = join(folder, 'm2/member/snap/db');
  writeFileSync(path, tampered(readFileSync(path), 'that rots', 'that rotS'));
  const repaired = await start(2);
  assert.notEqual(repaired.memberId, third.memberId);
  assert.equal((await repaired.client().get('key', { serializable: true }))?.value, 'a value that rots');
  assert.equal(readdirSync(join(folder, 'm2/member')).filter((name) => name.includes('.aside-')).length, 2);
  assert.ok(logged('the keys of this member differ from those of a majority'));

  const { memberId, clientUrls } = second;
  rmSync(join(folder, 'm1'), { recursive: true });
  await until(() => second.memberId !== memberId);
  assert.deepEqual(second.clientUrls, clientUrls);
  assert.equal((await second.client().get('key'))?.value, 'a value that rots');
  await until(() => insideOf(first).cluster.voters.some(({ id }) => id === second.memberId));
  assert.equal(insideOf(first).cluster.members.length, 3);
});

test('a member takes a page with one flipped bit from the cluster, and restores the bit only without a majority', async (t) => {
  const { folder, start, logged } = await setUp(t, 3, (folder) => ({
    flags: { ...withToken(folder).flags, 'snapshot-count': 10, 'snapshot-catchup-entries': 5 },
  }));
  const members = await Promise.all([start(0), start(1), start(2)]);
  await members[2].client().put('key', 'a value that rots');
  for (const member of members) await member.client().get('key');
  const flip = (i: number) => {
    const path = join(folder, `m${i}/member/snap/db`);
    writeFileSync(path, readFileSync(path, 'latin1').replaceAll('that rots', 'that rotS'), 'latin1');
  };
  // A member that has got a snapshot from the leader cannot rebuild its database from its log.
  for (let i = 0; i < 50; i++) await members[0].client().put('other', '');
  await members[2].stop();
  rmSync(join(folder, 'm2'), { recursive: true });
  const joined = await start(2);
  await until(() => insideOf(members[0]).cluster.voters.length === 3);
  await joined.stop();
  flip(2);
  const replaced = await start(2);
  assert.deepEqual([replaced.memberId === joined.memberId, logged('wrote it again')], [false, undefined]);
  await until(() => insideOf(members[0]).cluster.voters.length === 3);
  await Promise.all([members[0], members[1], replaced].map((member) => member.stop()));
  flip(2);
  const starting = start(2);
  await until(() => logged('wrote it again'));
  const [restored] = await Promise.all([starting, start(0), start(1)]);
  assert.equal(restored.memberId, replaced.memberId);
  assert.equal((await restored.client().get('key', { serializable: true }))?.value, 'a value that rots');
});

test('a member joins with a peer certificate, and with another token it waits and says why', async (t) => {
  const certificates = new CertificateFolder();
  t.after(() => certificates.remove());
  const authority = new Authority();
  const peerTls = { ...authority.issueFiles(certificates), trustedCaFile: certificates.write(authority.certificate) };
  const { folder, start, logged } = await setUp(t, 1, () => ({ peerTls }));
  const first = await start(0);
  await start(1);
  assert.equal(insideOf(first).cluster.voters.length, 2);

  const other = await setUp(t, 1, withToken);
  await other.start(0);
  writeFileSync(join(folder, 'token'), 'the secret of another cluster');
  const stopping = new AbortController();
  const joining = other.start(1, { signal: stopping.signal, flags: { 'join-token-file': join(folder, 'token') } });
  await until(() => other.logged('waits, and changes nothing {"reason":"the leader has another token'));
  stopping.abort(new Error('given up'));
  await assert.rejects(joining, /given up/);
  assert.ok(logged('autopilot promotes a learner'));
});

test('the only founder forms no cluster after a crash during its repair', async (t) => {
  const { folder, start, logged } = await setUp(t, 1, withToken);
  mkdirSync(join(folder, 'm0/member'), { recursive: true });
  writeFileSync(join(folder, 'm0/member/quorate.repairs'), '{"timesMs":[1],"isMoving":true}');
  const stopping = new AbortController();
  const starting = start(0, { signal: stopping.signal });
  await until(() => logged('waits, and changes nothing') ?? logged('forms a new cluster'));
  stopping.abort(new Error('given up'));
  await assert.rejects(starting, /given up/);
});

test('a member with an unfinished restore never says that it has no data', async (t) => {
  const { folder, start, logged } = await setUp(t, 3, withToken);
  const waiting = start(1);
  await until(() => logged('waits, and changes nothing'));
  for (const name of ['m0', 'm1']) mkdirSync(join(folder, name, 'restore.tmp'), { recursive: true });
  await Promise.all([waiting, start(0)].map((starting) => assert.rejects(starting, /running or was interrupted/)));
});

test('history never fills the quota; live data does, until it is deleted, and then the file shrinks', async (t) => {
  const flags = { 'quota-backend-bytes': 24 * mebibyte, 'unsafe-no-fsync': true };
  const { folder, start, logged } = await setUp(t, 1, () => ({ flags }));
  const client = (await start(0)).client();
  const value = 'x'.repeat(mebibyte / 8);
  for (let i = 0; i < 3 * 24 * 8; i++) await client.put('/small/key', value);
  const fill = async () => {
    for (let i = 0; ; i++) await client.put(`/large/values/${i}`, value);
  };
  await assert.rejects(fill, /database space exceeded/);
  await until(() => logged('largest-prefixes'));
  assert.match(logged('largest-prefixes') ?? '', /\["\/large\/values\/ \d\d MB","\/small\/ 131 kB"\]/);
  await client.delete({ prefix: '/large/' });
  await until(
    () => logged('disarms alarm NOSPACE') && statSync(join(folder, 'm0/member/snap/db')).size < 17 * mebibyte,
  );
  await client.put('/small/key', value);
});

test('flags of the autopilot that cannot work are refused with their cause', async (t) => {
  const { folder, start } = await setUp(t, 1, () => ({}));
  await assert.rejects(start(1, { autopilot: false }), /--join needs --autopilot/);
  const flags = { 'join-token-file': join(folder, 'token') };
  await assert.rejects(start(0, { flags }), /cannot read --join-token-file/);
  writeFileSync(join(folder, 'token'), 'short\n');
  await assert.rejects(start(0, { flags }), /at least 16 characters/);
});
