import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { authpb } from '@quorate/api';
import { latin1ToBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { scratchDir } from '@quorate/harness';
import { KeyValueEncoder } from '@quorate/state-machine';
import { type Backend, BucketId, encodeRevisionKey, MetaKey, openBackend } from '@quorate/storage';

/**
 * Creates a database with these revisions, of which revision 3 is compacted:
 *
 *     2 put a=1   3 put b=2   4 put a=3, put "line\nbreak"=\xff   5 delete b
 */
export async function createStore(path: string, storageVersion = '3.7.0'): Promise<void> {
  const deps = { disk: new NodeDisk({ unsafeNoSync: true }), clock: new NodeClock() };
  const onFatal = (error: unknown) => {
    throw error;
  };
  const backend = await openBackend(deps, path, { onFatal });
  putKey(backend, 'a', '1', 2, 0, { create: 2, version: 1 });
  putKey(backend, 'b', '2', 3, 0, { create: 3, version: 1 });
  putKey(backend, 'a', '3', 4, 0, { create: 2, version: 2 });
  putKey(backend, 'line\nbreak', '\xff', 4, 1, { create: 4, version: 1 });
  backend.putRevision(5, 0, true, new KeyValueEncoder().tombstone(latin1ToBytes('b'), 0, 1));
  const meta = (key: string, value: Uint8Array) => backend.put(BucketId.meta, latin1ToBytes(key), value);
  meta(MetaKey.storageVersion, utf8ToBytes(storageVersion));
  meta(MetaKey.finishedCompactRevision, encodeRevisionKey(3, 0, false));
  meta(MetaKey.scheduledCompactRevision, encodeRevisionKey(3, 0, false));
  const user = authpb.User.create({ name: utf8ToBytes('root'), password: utf8ToBytes('$2a$10$secret') });
  backend.put(BucketId.authUsers, utf8ToBytes('root'), authpb.User.encode(user));
  backend.setConsistentIndex(9, 2);
  await backend.close();
}

function putKey(
  backend: Backend,
  key: string,
  value: string,
  main: number,
  sub: number,
  { create, version }: { readonly create: number; readonly version: number },
): void {
  const [name, content] = [latin1ToBytes(key), latin1ToBytes(value)];
  const encoder = new KeyValueEncoder();
  const record = encoder.put(name, 0, name.length, create, main, version, content, 0, content.length, 0n);
  backend.putRevision(main, sub, false, record);
}

/** Creates a snapshot of this store, as `etcdctl snapshot save` does. */
export async function createSnapshot(path: string, storageVersion?: string): Promise<void> {
  await createStore(path, storageVersion);
  const database = readFileSync(path);
  writeFileSync(path, Buffer.concat([database, createHash('sha256').update(database).digest()]));
}

/** Creates a snapshot in a new directory. `dataDir` does not exist yet. */
export async function sampleSnapshot() {
  const directory = scratchDir('utl');
  const [snapshot, dataDir] = [join(directory, 'a.db'), join(directory, 'data')];
  await createSnapshot(snapshot);
  return { directory, snapshot, dataDir };
}
