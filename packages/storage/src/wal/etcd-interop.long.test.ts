import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { noMetrics, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom } from '@quorate/base/node';
import { launch, prepareServer, serverProgram, skipWithout } from '@quorate/harness';
import { DataDirectory, layoutOf } from '../datadir/index.ts';
import { SnapshotStore } from '../snap/index.ts';
import { decodeWalMetadata, encodeWalMetadata } from './raft-codec.ts';
import { validSnapshotEntries, verifyWal } from './read-wal.ts';
import { type Entry, zeroSnapshot } from './types.ts';
import { Wal } from './wal.ts';

const skip = skipWithout(serverProgram('etcd34'));
const prepareEtcd = () => prepareServer('etcd34', { extraArgs: ['--snapshot-count=20'] });

const deps = {
  disk: new NodeDisk(),
  clock: new NodeClock(),
  logger: silentLogger,
  metrics: noMetrics,
  random: new NodeRandom(),
};

/** InternalRaftRequest { 1: ID, 4: PutRequest { 1: key, 2: value } } with lengths below 128. */
function putEntry(term: number, index: number, key: string, value: string): Entry {
  const put = [0x0a, key.length, ...utf8ToBytes(key), 0x12, value.length, ...utf8ToBytes(value)];
  return { term, index, type: 0, data: Uint8Array.from([0x08, index & 0x7f || 1, 0x22, put.length, ...put]) };
}

test('a log written by etcd is read and continued here, and etcd reads the result', { skip }, async () => {
  const options = await prepareEtcd();
  const layout = layoutOf(options.dataDir);
  const etcd = await launch(options);
  for (let i = 0; i < 70; i++) await etcd.put(`k${i}`, `v${i}`);
  await etcd.kill();

  const recorded = await validSnapshotEntries(deps, layout.wal);
  const store = new SnapshotStore(deps, layout.snap);
  const snapshot = await store.loadNewest(recorded);
  assert.ok(snapshot !== undefined && snapshot.metadata.index >= 42, 'a snapshot every 21 entries');
  assert.equal(snapshot.metadata.confState.voters.length, 1);
  assert.match(Buffer.from(snapshot.data).toString('latin1'), /^\{"Root":\{"Path":"\/"/);
  const { index, term } = snapshot.metadata;
  assert.equal((await verifyWal(deps, layout.wal, { index, term })).term, term);

  const opened = await Wal.open(deps, { directory: layout.wal });
  assert.equal(decodeWalMetadata(opened.wal.metadata).nodeId, snapshot.metadata.confState.voters[0]);
  assert.deepEqual(
    opened.content.entries.map((entry) => entry.index),
    opened.content.entries.map((_, i) => i + 1),
  );
  const log = opened.content.entries.map(({ data }) => Buffer.from(data).toString('latin1'));
  for (let i = 0; i < 70; i++) assert.ok(log.some((text) => text.includes(`k${i}`) && text.includes(`v${i}`)));
  await opened.wal.close();

  const { wal, content } = await Wal.open(deps, { directory: layout.wal }, { index, term });
  assert.equal(content.snapshotFound, true);
  assert.equal(content.entries[0]?.index ?? index + 1, index + 1);
  const next = wal.lastIndex + 1;
  const { hardState } = content;
  wal.append({ ...hardState, commit: next + 1 }, [
    putEntry(hardState.term, next, 'ours', 'first'),
    putEntry(hardState.term, next + 1, 'ours', 'second'),
  ]);
  await wal.sync();
  await wal.close();

  const restarted = await launch(options);
  assert.equal(await restarted.get('ours'), 'second');
  assert.equal(await restarted.get('k69'), 'v69');
  await restarted.kill();
});

test('etcd starts from a log of many segments that was written here', { skip }, async () => {
  const options = await prepareEtcd();
  const layout = layoutOf(options.dataDir);
  const peerUrl = `http://127.0.0.1:${options.peerPort}`;
  const firstUint64 = (...parts: (string | Buffer)[]): bigint => {
    const hash = createHash('sha1');
    for (const part of parts) hash.update(part);
    return hash.digest().readBigUInt64BE(0);
  };
  const nodeId = firstUint64(peerUrl, 'etcd-cluster');
  const id = Buffer.alloc(8);
  id.writeBigUInt64BE(nodeId);
  const dataDirectory = await DataDirectory.open(deps, layout);
  const metadata = encodeWalMetadata({ nodeId, clusterId: firstUint64(id) });
  const wal = await Wal.create(deps, { directory: layout.wal, segmentBytes: 16_384 }, metadata);
  // ConfChange { 1: id, 2: type AddNode, 3: node_id, 4: context }. The first field of the metadata also contains the
  // node id as a varint.
  const context = utf8ToBytes(`{"id":${nodeId},"peerURLs":["${peerUrl}"],"name":"node1"}`);
  const idVarint = encodeWalMetadata({ nodeId, clusterId: 0n }).slice(1, -2);
  const change = Uint8Array.from([0x08, 0, 0x10, 0, 0x18, ...idVarint, 0x22, context.length, ...context]);
  wal.append({ term: 1, vote: 0n, commit: 1 }, [{ term: 1, index: 1, type: 1, data: change }]);
  await wal.sync();
  for (let i = 2; i <= 2000; i += 3) {
    const puts = [0, 1, 2].map((k) => putEntry(2, i + k, `k${(i + k) % 100}`, `value of entry ${i + k}`));
    wal.append({ term: 2, vote: nodeId, commit: i + 2 }, puts);
    await wal.sync();
  }
  assert.ok(wal.segments.length > 5);
  const last = wal.lastIndex;
  await wal.close();
  await dataDirectory.close();

  const etcd = await launch(options);
  for (let i = last - 99; i <= last; i++) assert.equal(await etcd.get(`k${i % 100}`), `value of entry ${i}`);
  await etcd.put('theirs', 'x');
  await etcd.kill();

  const opened = await Wal.open(deps, { directory: layout.wal }, zeroSnapshot);
  assert.ok(opened.wal.lastIndex > last);
  await opened.wal.close();
});
