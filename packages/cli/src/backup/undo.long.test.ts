import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type etcdserverpb, services } from '@quorate/api';
import { startBackup } from '@quorate/backup';
import { scratchDir } from '@quorate/harness';
import { runProgram } from '../command-line/testing/run-program.ts';
import { wordOf } from '../command-line/words.ts';
import { runCtl } from '../ctl/main.ts';
import { Session } from '../ctl/session.ts';
import { startInMemory } from '../testing/servers.ts';
import { runBackup } from './main.ts';

const { LeaseGrant, LeaseRevoke } = services.Lease.methods;
const { Put } = services.KV.methods;
const generatedId = 0x694d_9b6e_51c2_7a04n;

/** Starts a member. Members with the same token have the same cluster id. */
async function startCluster(t: TestContext, token = 'one') {
  const member = await startInMemory(t, { flags: { 'initial-cluster-token': token } });
  const client = member.client();
  const env = { ETCDCTL_ENDPOINTS: member.clientUrls.join() };
  return {
    client,
    ctl: (args: string[], input = '') => runProgram((program) => runCtl('ctl', args, program), { env, input }),
    grant: (id: bigint, ttl = 500) => client.call(LeaseGrant, { id, ttl }),
    revoke: (id: bigint) => client.call(LeaseRevoke, { id }),
    put: (key: string | Buffer, lease = 0n) =>
      client.call(Put, Put.request.create({ key: Buffer.from(key), value: Buffer.from('v'), lease })),
    leaseOf: async (key: string) => (await client.get(key))?.lease,
    compact: async () => client.compact((await client.maintenance.status()).revision),
  };
}

type Cluster = Awaited<ReturnType<typeof startCluster>>;

/** Saves the changes of `work`. @returns the folder, and a function that runs a command on the backup */
async function backUp({ client }: Cluster, work: () => Promise<unknown>) {
  const folder = scratchDir('undo');
  const to = join(folder, 'backup');
  const job = await startBackup({ client, to, intervalMs: 10 });
  await job.flush();
  await work();
  await job.stop();
  const backup = (...args: string[]) => runProgram((program) => runBackup([...args, `--from=${to}`], program));
  return { folder, backup };
}

/** Deletes two keys with a lease, and follows the recipe of docs/backup.md up to the import. @returns the file */
async function deleteAndExport(cluster: Cluster, id: bigint): Promise<string> {
  const { folder, backup } = await backUp(cluster, async () => {
    await cluster.grant(id);
    for (const key of ['config/a', 'config/b']) await cluster.put(key, id);
    await cluster.client.delete({ prefix: 'config/' });
  });
  const revision = Number.parseInt((await backup('log', 'config/', '--deletes', '--since=1h ago')).stdout, 10);
  const file = join(folder, 'config.jsonl');
  await backup('export', 'config/', `--revision=${revision - 1}`, '--leases', `--output=${file}`);
  return file;
}

for (const [id, isCompacted] of [
  [generatedId, false],
  [generatedId, true],
  [-generatedId, true],
  [7n, false],
] as const) {
  test(`the recipe returns keys to their lease ${id}${isCompacted ? ', also after a compaction' : ''}`, async (t) => {
    const cluster = await startCluster(t);
    const file = await deleteAndExport(cluster, id);
    if (isCompacted) await cluster.compact();
    assert.equal((await cluster.ctl(['import', file, '--only-missing', '--dry-run'])).stderr, '');
    const outcome = await cluster.ctl(['import', file, '--only-missing']);
    assert.deepEqual(outcome, { code: 0, stdout: 'created: 2, changed: 0, unchanged: 0, skipped: 0\n', stderr: '' });
    assert.deepEqual([await cluster.leaseOf('config/a'), await cluster.leaseOf('config/b')], [id, id]);
    await cluster.ctl(['import', file, '--prefix=copy/']);
    assert.notEqual(await cluster.leaseOf('copy/config/a'), id);
  });
}

test('keys whose lease has ended share a new lease, with a warning', async (t) => {
  const cluster = await startCluster(t);
  const file = await deleteAndExport(cluster, generatedId);
  await cluster.revoke(generatedId);
  assert.match(
    (await cluster.ctl(['import', file])).stderr,
    /not have the original lease of 2 keys, and nobody renews/,
  );
  const lease = (await cluster.leaseOf('config/a')) ?? 0n;
  assert.equal((await cluster.client.leases.timeToLive(lease)).grantedSeconds, 500);
  assert.equal(await cluster.leaseOf('config/b'), lease);
});

test('--only-missing leaves the values and leases of existing keys, also with --original-leases', async (t) => {
  const cluster = await startCluster(t);
  const file = await deleteAndExport(cluster, generatedId);
  await cluster.client.put('config/a', 'newer');
  await cluster.put('config/b');
  const before = (await cluster.client.maintenance.status()).revision;
  for (const flags of [['--dry-run'], [], ['--original-leases']]) {
    const { stdout, stderr } = await cluster.ctl(['import', file, '--only-missing', ...flags]);
    assert.match(stdout, /^created: 0, changed: 0, unchanged: 1, skipped: 1\b/, `flags: ${flags}`);
    assert.equal(
      stderr,
      'Warning: the import skips 1 key with another value in the cluster: "config/a"\n',
      `flags: ${flags}`,
    );
  }
  assert.equal((await cluster.client.maintenance.status()).revision, before);
});

test('--only-missing keeps a key that a client creates between the read and the write of the import', async (t) => {
  const cluster = await startCluster(t);
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
  const original = Session.prototype.tryCall;
  const racing = ['k3', 'k127', 'k150'];
  t.mock.method(Session.prototype, 'tryCall', async function (this: Session, ...args: Parameters<typeof original>) {
    const puts = (args[2] as Partial<etcdserverpb.TxnRequest>).success?.flatMap(({ requestPut }) => requestPut ?? []);
    // One key appears before each attempt, so that the repeated transaction also meets a new key.
    if (puts?.some(({ key }) => Buffer.from(key).toString() === racing[0]))
      await cluster.client.put(racing.shift() ?? '', 'newer');
    return original.apply(this, args);
  });
  const input = keys.map((key) => `${JSON.stringify({ key, value: 'old' })}\n`).join('');
  const { stdout } = await cluster.ctl(['import', '--only-missing'], input);
  assert.equal(stdout, 'created: 197, changed: 0, unchanged: 0, skipped: 3\n');
  const values = await Promise.all(keys.map(async (key) => (await cluster.client.get(key))?.value));
  assert.deepEqual(
    keys.filter((_, i) => values[i] !== 'old'),
    ['k3', 'k127', 'k150'],
  );
  assert.deepEqual(new Set(values), new Set(['old', 'newer']));
});

test('a key that its owner has written again keeps its present lease', async (t) => {
  const cluster = await startCluster(t);
  const file = await deleteAndExport(cluster, generatedId);
  await cluster.grant(8n);
  await cluster.put('config/a', 8n);
  await cluster.ctl(['import', file]);
  assert.deepEqual([await cluster.leaseOf('config/a'), await cluster.leaseOf('config/b')], [8n, generatedId]);
});

for (const [name, id, token, writes, isCompacted] of [
  ['another id', generatedId, 'other', 5, true],
  ['the same id and a shorter history', generatedId, 'one', 0, false],
  ['the same id and another history', generatedId, 'one', 5, false],
  ['the same id and a compacted history', 7n, 'one', 5, true],
] as const) {
  test(`keys do not get an equal lease id in a cluster with ${name}`, async (t) => {
    const [source, other] = [await startCluster(t), await startCluster(t, token)];
    const file = await deleteAndExport(source, id);
    const [sourceId, otherId] = await Promise.all(
      [source, other].map(async ({ put }) => (await put('first')).header?.clusterId),
    );
    assert.equal(sourceId === otherId, token === 'one');
    await other.grant(id);
    for (let i = 0; i < writes; i++) await other.put('theirs', id);
    if (isCompacted) await other.compact();
    assert.match((await other.ctl(['import', file])).stderr, /^Warning: .* may belong to another client[^\n]*\n$/);
    assert.notEqual(await other.leaseOf('config/a'), id);
  });
}

test('a file without an origin gives new leases, until --original-leases moves its keys back', async (t) => {
  const cluster = await startCluster(t);
  await cluster.grant(generatedId);
  await cluster.put('a', generatedId);
  const { stdout: file } = await cluster.ctl(['export', '--leases']);
  assert.equal(file, '{"key":"a","value":"v","lease":"694d9b6e51c27a04","ttl":500}\n');
  await cluster.client.delete('a');
  assert.match((await cluster.ctl(['import'], file)).stderr, /--original-leases/);
  assert.notEqual(await cluster.leaseOf('a'), generatedId);
  assert.match((await cluster.ctl(['import', '--original-leases'], file)).stdout, /changed: 1, unchanged: 0/);
  assert.equal(await cluster.leaseOf('a'), generatedId);
});

test('log and export take a prefix as bytes, and as log prints it', async (t) => {
  const cluster = await startCluster(t);
  const texts = ['ä\n1', 'ä\\x0a2', 'ä\\x5c3', 'ä\\x2d4', 'ä-5', 'ä\u202e6', 'ä\\\0', '\ufeffä'];
  const binary = Buffer.of(0xc3, 0xa4, 0xff, 0x5c, 0xfe);
  const keys = [binary, Buffer.of(0xff, 0, 1), ...texts.map((text) => Buffer.from(text))];
  const { backup } = await backUp(cluster, async () => {
    for (const key of keys) await cluster.put(key);
  });
  const lines = (await backup('log')).stdout.trimEnd().split('\n');
  assert.equal(lines.length, keys.length);
  for (const [i, line] of lines.entries()) {
    const printed = line.split(/ +/).at(-1) ?? '';
    assert.equal((await backup('log', printed)).stdout, `${line}\n`);
    const { key, keyBase64 } = JSON.parse((await backup('export', printed)).stdout);
    assert.deepEqual(key === undefined ? Buffer.from(keyBase64, 'base64') : Buffer.from(key), keys[i]);
  }
  assert.ok(lines.some((line) => line.endsWith('ä\\x2d4')));
  const word = wordOf(binary.subarray(0, 3));
  assert.equal((await backup('log', word)).stdout, `${lines[0]}\n`);
  assert.match((await backup('export', word)).stdout, /^\{"keyBase64":"w6T\/XP4=".*\n$/);
});

test('export, import, copy and diff of ctl take a prefix that is not UTF-8', async (t) => {
  const { ctl } = await startCluster(t);
  const [first, second] = [wordOf(Buffer.of(0xff)), wordOf(Buffer.of(0xfe))];
  await ctl(['import', `--prefix=${first}`], 'a: v');
  assert.equal((await ctl(['diff', first, second])).code, 1);
  await ctl(['copy', first, second]);
  assert.equal((await ctl(['export', second])).stdout, '{"keyBase64":"/mE=","value":"v"}\n');
});
