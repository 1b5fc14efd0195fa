import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { Database } from '@quorate/bbolt';
import { bboltProgram, commandOf, launch, prepareServer, serverProgram, skipWithout } from '@quorate/harness';
import { openBackend } from './bbolt-backend.ts';
import { BucketId } from './bucket-id.ts';

const checker = bboltProgram();
const skip = skipWithout(serverProgram('etcd34'));
const deps = { disk: new NodeDisk(), clock: new NodeClock() };

function check(path: string): void {
  if (!skipWithout(checker))
    assert.match(execFileSync(commandOf(checker), ['check', path], { encoding: 'utf8' }), /OK/);
}

test('etcd and the backend can each read and continue a database of the other', { skip, timeout: 60_000 }, async () => {
  const options = await prepareServer('etcd34');
  const path = join(options.dataDir, 'member/snap/db');
  let etcd = await launch(options);
  const put = (n: number) => etcd.put(`key ${n % 50}`, `value ${n} `.padEnd((n * 97) % 9000, '.'));
  for (let n = 0; n < 300; n++) await put(n);
  await etcd.post('lease/grant', { TTL: 1000, ID: 77 });
  await etcd.post('kv/compaction', { revision: 200, physical: true });
  await etcd.stop();
  const file = await Database.open(deps, path, { readOnly: true });
  const report = await file.check();
  assert.deepEqual([...report.errors, ...report.warnings], []);
  await file.close();

  const backend = await openBackend(deps, path, { onFatal: assert.ifError });
  let records = 0;
  let last = 0;
  backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, _sub, _tombstone, value) => {
    assert.ok(Buffer.from(value).includes(`value ${main - 2} `), `record ${main}`);
    records += 1;
    last = main;
    return true;
  });
  assert.equal(last, 301);
  assert.ok(records >= 102 && records < 200, `${records} records`);
  assert.ok(backend.consistentIndex >= 300);
  const lease = new Uint8Array([0, 0, 0, 0, 0, 0, 0, 77]);
  assert.notEqual(backend.get(BucketId.lease, lease), undefined);
  // The consistent index stays as it is: a higher one would make etcd skip entries. Only pages move.
  for (let main = 1000; main < 3000; main++) backend.putRevision(main, 0, false, new Uint8Array(500));
  await backend.commit();
  for (let main = 1000; main < 3000; main++) backend.deleteRevision(main, 0, false);
  await backend.close();
  // The checker runs after close(): before it, the checker would wait for our lock, and we for the checker.
  check(path);
  const again = await openBackend(deps, path, { onFatal: assert.ifError, shrinkSlackBytes: 65_536 });
  await again.defragment();
  for (let main = 1000; main < 3000; main++) again.putRevision(main, 0, false, new Uint8Array(500));
  await again.commit();
  for (let main = 1000; main < 3000; main++) again.deleteRevision(main, 0, false);
  const { bytesBefore, bytesAfter } = await again.shrink();
  assert.ok(bytesAfter < bytesBefore - 500_000);
  await again.close();
  check(path);

  etcd = await launch(options);
  assert.match((await etcd.get('key 49')) ?? '', /^value 299 /);
  for (let n = 300; n < 400; n++) await put(n);
  await etcd.post('maintenance/defragment', {});
  await etcd.stop();
  check(path);
});
