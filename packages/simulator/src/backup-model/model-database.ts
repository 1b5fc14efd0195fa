import { mvccpb } from '@quorate/api';
import {
  type Clock,
  concatBytes,
  type Disk,
  latin1FromBytes,
  latin1ToBytes,
  MemoryDisk,
  readUint64BE,
} from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { BucketId, bucketNameBytes, encodeRevisionKey, MetaKey } from '@quorate/storage';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { applyChanges, keysText, type ModelCluster } from './model-cluster.ts';

const usersKey = latin1ToBytes('version');
const nameOf = (id: BucketId) => bucketNameBytes[id] as Uint8Array;

/** Returns a snapshot of the present state in etcd's format. Its only user is the version of the users. */
export async function snapshotOf(
  cluster: ModelCluster,
  clock: Clock,
  sha256: SimulationDeps['sha256'],
): Promise<Uint8Array> {
  const { revision, usersVersion } = cluster;
  const keys = [...cluster.keysAt(revision).values()];
  const disk = new MemoryDisk();
  const database = await Database.open({ disk, clock }, '/db', { pageSize: 1024 });
  const transaction = database.beginWrite();
  const bucket = (id: BucketId) => transaction.createBucketIfMissing(nameOf(id));
  for (const [sub, key] of keys.entries()) {
    bucket(BucketId.key).put(encodeRevisionKey(key.modRevision, sub, false), mvccpb.KeyValue.encode(key).slice());
  }
  bucket(BucketId.meta).put(latin1ToBytes(MetaKey.finishedCompactRevision), encodeRevisionKey(revision, 0, false));
  bucket(BucketId.authUsers).put(usersKey, latin1ToBytes(String(usersVersion)));
  await transaction.commit();
  await database.close();
  const bytes = await disk.readFile('/db');
  const digest = sha256();
  digest.update(bytes);
  return concatBytes([bytes, digest.finish()]);
}

export interface RestoredState {
  readonly revision: number;
  readonly keys: string;
  readonly usersVersion: number;
}

/** Reads a restored database. */
export async function stateOf(disk: Disk, clock: Clock, path: string): Promise<RestoredState> {
  const database = await Database.open({ disk, clock }, path, { readOnly: true });
  const transaction = database.beginRead();
  const keys = new Map<string, mvccpb.KeyValue>();
  const compacted = transaction.bucket(nameOf(BucketId.meta))?.get(latin1ToBytes(MetaKey.finishedCompactRevision));
  let revision = readUint64BE(compacted as Uint8Array, 0);
  const cursor = transaction.bucket(nameOf(BucketId.key))?.cursor();
  for (let has = cursor?.first(); has && cursor !== undefined; has = cursor.next()) {
    applyChanges(keys, [mvccpb.KeyValue.decode(cursor.value as Uint8Array)]);
    revision = Math.max(revision, readUint64BE(cursor.key as Uint8Array, 0));
  }
  const users = transaction.bucket(nameOf(BucketId.authUsers))?.get(usersKey) as Uint8Array;
  const state = { revision, keys: keysText(keys.values()), usersVersion: Number(latin1FromBytes(users)) };
  transaction.close();
  await database.close();
  return state;
}
