// Starts Quorate and etcd on directories with the numbers of a cluster that has run for years, or on another machine.
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { latin1ToBytes, writeUint64BE } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import { Database } from '@quorate/bbolt';
import { connect } from '@quorate/client';
import {
  launch,
  prepareServer,
  type ServerKind,
  scratchDir,
  serverProgram,
  skipWithout,
  waitUntil,
} from '@quorate/harness';
import { restoreSnapshot } from '@quorate/recovery';
import { makeBootstrap } from '@quorate/state-machine';
import { encodeWalMetadata, layoutOf, MetaKey, openBackend, SnapshotStore, Wal } from '@quorate/storage';
import { memberDeps } from '../testing/member-deps.ts';

const skip = skipWithout(serverProgram('etcd37'));
const writes = 40;
/** Each write gets its own commit, so that the transaction id grows too. */
const extraArgs = ['--backend-batch-limit=1', '--snapshot-count=10'];
const txidAt = 64;

/** Raises the transaction id in both meta pages (see bbolt/meta.ts). */
function ageTransactions(path: string, pageSize: number, added: number): void {
  const bytes = readFileSync(path);
  for (const page of [bytes, bytes.subarray(pageSize)]) {
    page.writeBigUInt64LE(page.readBigUInt64LE(txidAt) + BigInt(added), txidAt);
    const mix = (hash: bigint, byte: number) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
    page.writeBigUInt64LE(page.subarray(16, txidAt + 8).reduce(mix, 0xcbf2_9ce4_8422_2325n), txidAt + 8);
  }
  writeFileSync(path, bytes);
}

/** Returns a directory whose revision, index and transaction id are about `age`. */
async function makeAged(age: number, pageSize: number): Promise<string> {
  const [deps, layout] = [memberDeps(new NodeDisk()), layoutOf(join(scratchDir('aged'), 'data'))];
  const bootstrap = makeBootstrap(deps.sha1, [{ name: 'default', peerUrls: ['http://localhost:2380'] }], 'token');
  const [nodeId, { clusterId }] = [bootstrap.members[0]?.id ?? 0n, bootstrap];
  const createDatabase = async (path: string) => (await openBackend(deps, path, { ...deps, pageSize })).close();
  const member = { memberId: nodeId, clusterId, bootstrap };
  await restoreSnapshot(deps, { layout, member, bumpRevision: age, marksCompacted: true, createDatabase });

  const database = await Database.open(deps, layout.database);
  const [transaction, index] = [database.beginWrite(), new Uint8Array(8)];
  writeUint64BE(age, index, 0);
  transaction.bucket(latin1ToBytes('meta'))?.put(latin1ToBytes(MetaKey.consistentIndex), index);
  await transaction.commit().finally(() => database.close());
  ageTransactions(layout.database, pageSize, age);

  const snapshots = new SnapshotStore(deps, layout.snap);
  const { data, metadata: first } = (await snapshots.loadNewest()) ?? assert.fail('no snapshot');
  const metadata = { ...first, index: age };
  await snapshots.save({ data, metadata });
  rmSync(layout.wal, { recursive: true });
  const wal = await Wal.create(deps, { directory: layout.wal }, encodeWalMetadata({ nodeId, clusterId }));
  await wal.saveSnapshot(metadata);
  wal.append({ term: first.term, vote: nodeId, commit: age }, []);
  await wal.sync().finally(() => wal.close());
  return layout.root;
}

/** Writes, compacts and watches, and kills the server. @returns what the client has seen */
async function use(kind: ServerKind, dataDir: string) {
  const server = await launch(await prepareServer(kind, { dataDir, extraArgs }));
  try {
    await using client = connect(server.endpoint);
    const revisions: number[] = [];
    for (let i = 0; i < writes; i++) revisions.push((await client.put(`k${i % 7}`, 'v'.repeat(i * 999))).revision);
    const fromRevision = revisions[5] as number;
    await client.compact(fromRevision, { physical: true });
    const watched: unknown[] = [];
    for await (const { key, current } of client.watch({ prefix: 'k' }, { fromRevision }))
      if (watched.push([key, current?.modRevision, current?.value.length]) === writes - 5) break;
    const { hash } = await client.maintenance.hashKeys();
    const { raftIndex } = await client.maintenance.status();
    return { seen: { revisions, watched, hash }, raftIndex };
  } finally {
    await server.kill();
  }
}

for (const [limit, pageSize] of [
  [2 ** 31, 16_384],
  [2 ** 32, 65_536],
] as const) {
  test(`a member passes ${limit} in revisions, indexes and commits as etcd does, with pages of ${pageSize} bytes`, {
    skip,
  }, async () => {
    const first = await makeAged(limit - writes / 2, pageSize);
    const second = join(scratchDir('aged'), 'data');
    cpSync(first, second, { recursive: true });
    // Each server then continues on the files of the other.
    for (const [own, other] of [
      [first, second],
      [second, first],
    ] as const) {
      const [found, expected] = await Promise.all([use('quorate', own), use('etcd37', other)]);
      assert.deepEqual(found.seen, expected.seen);
      const txid = readFileSync(layoutOf(own).database).readBigUInt64LE(txidAt);
      for (const number of [found.seen.revisions.at(-1), found.raftIndex, txid])
        assert.ok(Number(number) > limit, `${number}`);
    }
  });
}

test('leases are renewed and expire while the uptime passes 2^32 milliseconds, which are 50 days', async (t) => {
  const script = join(scratchDir('uptime'), 'uptime.cjs');
  const uptime = `const now = performance.now.bind(performance); let addedMs = 0;
    process.on('SIGURG', () => { addedMs = 2 ** 32 - 1000 - now(); });
    performance.now = () => now() + addedMs;`;
  writeFileSync(script, uptime);
  const env = { NODE_OPTIONS: `--require ${JSON.stringify(script)}` };
  const server = await launch(await prepareServer('quorate', { env }));
  t.after(() => server.kill());
  process.kill(server.child.pid, 'SIGURG');
  await using client = connect(server.endpoint);
  await client.get('first');
  const [kept, left] = [await client.grantLease(4), await client.leases.grantOnce(5)];
  await Promise.all([client.put('kept', '', { lease: kept }), client.put('left', '', { lease: left })]);
  await waitUntil('the expiry', 60_000, async () => (await client.get('left')) === undefined);
  assert.notEqual(await client.get('kept'), undefined);
});
