import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { op } from '@quorate/client';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const slotBytes = 4096;
const count = 1000;

/** The first read of a slot of the database blocks for a millisecond, unless it is asynchronous. */
class ColdDisk extends MemoryDisk {
  readonly cached = new Set<number>();
  blockedReads = 0;

  override async open(...args: Parameters<MemoryDisk['open']>) {
    const file = await super.open(...args);
    if (!args[0].endsWith('/db')) return file;
    const readSync = file.readSync.bind(file);
    const read = (target: Uint8Array, position: number) => {
      for (let at = 0; at < target.length; at += slotBytes) this.cached.add(position + at);
      return readSync(target, position);
    };
    file.read = async (target, position) => read(target, position);
    file.readSync = (target, position) => {
      if (!this.cached.has(position)) {
        this.blockedReads++;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
      }
      return read(target, position);
    };
    return file;
  }
}

test('a list, a hash and a compaction read a cold file without blocking the event loop', async () => {
  const disk = new ColdDisk();
  await using running = await startQuorate({ disk });
  const client = running.client();
  const keys = Array.from({ length: count }, (_, i) => String(count + ((i * 371) % count)));
  const write = async () => {
    for (let at = 0; at < count; at += 50)
      await client
        .transaction()
        .do(...keys.slice(at, at + 50).map((key) => op.put(key, key.repeat(2000))))
        .commit();
    await insideOf(running).store.backend.commit();
  };
  const cold = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    disk.cached.clear();
    disk.blockedReads = 0;
    const result = await work();
    assert.ok(disk.cached.size > count && disk.blockedReads < count / 10, `${disk.blockedReads} reads in ${work}`);
    return result;
  };
  const compact = () => client.compact(insideOf(running).store.currentRevision, { physical: true });
  await write();
  const entries = await cold(() => client.range({ prefix: '' }).toArray());
  assert.equal(entries.filter(({ key, value }) => value === key.repeat(2000)).length, count);
  await cold(() => client.maintenance.hashKeys());
  await compact();
  await write();
  await cold(compact);
});
