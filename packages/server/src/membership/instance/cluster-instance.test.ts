import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { MemoryDisk, noMetrics, SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { encodeV2Attributes, readV2Request } from '@quorate/state-machine';
import { instancePath, layoutOf, readInstanceId, writeFileDurably } from '@quorate/storage';
import { readCandidate, withCandidate } from './candidate.ts';
import { ClusterInstance } from './cluster-instance.ts';

const layout = layoutOf('/data');
const request = encodeV2Attributes(1n, 2n, 'm2', ['http://m2:2379']);
const idOf = (digit: string) => digit.repeat(16);
const entryOf = (digit: string, afterIndex: number) =>
  withCandidate(request, { instance: { origin: 'upgraded', id: idOf(digit) }, afterIndex });

async function open(watchedIndex: number) {
  const disk = new MemoryDisk();
  await disk.makeDirectory(layout.member);
  const record = {
    clusterId: 7n,
    memberId: 1n,
    instance: { origin: 'founded' },
    confirmedIds: [],
    formerIds: [],
  } as const;
  const deps = { disk, logger: silentLogger, metrics: noMetrics, random: new SeededRandom(1), onFatal: assert.ifError };
  return { disk, instance: new ClusterInstance({ ...deps, isMember: () => true }, { layout, record, watchedIndex }) };
}

test('an entry with a candidate is still the request that etcd expects', () => {
  assert.deepEqual({ ...readV2Request(entryOf('a', 3)), unknown: undefined }, readV2Request(request));
  const { InternalRaftRequest } = etcdserverpb;
  const plain = InternalRaftRequest.create({ id: 5n });
  const candidate = { instance: { origin: 'restored', revision: 57, id: idOf('a') }, afterIndex: 0 } as const;
  const data = withCandidate(InternalRaftRequest.encode(plain), candidate);
  assert.deepEqual([InternalRaftRequest.decode(data).id, readCandidate(data)], [5n, candidate]);
  assert.equal(readCandidate(request), undefined);
});

test('the first candidate gives the id, and others learn it only once it is durable', async () => {
  const { disk, instance } = await open(0);
  assert.equal(instance.firstCandidate()?.instance.origin, 'founded');
  instance.membershipEntryApplied(entryOf('a', 0), 5);
  instance.membershipEntryApplied(entryOf('b', 0), 6);
  assert.deepEqual([instance.current.id, instance.firstCandidate()], [undefined, undefined]);
  await instance.whenSaved();
  assert.deepEqual([instance.current.id, await readInstanceId(disk, layout)], [idOf('a'), idOf('a')]);
});

test('a member that may have missed an earlier candidate ignores a candidate', async () => {
  const { instance } = await open(0);
  instance.snapshotInstalled({ appliedIndex: 10 });
  assert.equal(instance.firstCandidate(), undefined);
  instance.membershipEntryApplied(entryOf('a', 9), 12);
  // The members that have adopted the id of entry 12 were asked before that entry.
  instance.membershipEntryApplied(entryOf('b', 11), 13);
  instance.membershipEntryApplied(entryOf('c', 13), 14);
  await instance.whenSaved();
  assert.equal(instance.current.id, idOf('c'));
});

test('a damaged file gives no id', async () => {
  const { disk } = await open(0);
  const ids = '"clusterId":"7","memberId":"1","confirmedIds":[],"formerIds":[]';
  for (const text of ['', 'null', '{}', `{${ids},"instance":{"origin":"founded","id":"xyz"}}`]) {
    await writeFileDurably(disk, instancePath(layout), utf8ToBytes(text));
    assert.equal(await readInstanceId(disk, layout), undefined, text);
  }
});
