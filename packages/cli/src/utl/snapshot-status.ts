import { stat } from 'node:fs/promises';
import { type Clock, compareBytes, crc32c, emptyBytes, humanBytes, readUint64BE } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { type Cursor, type Database, type ReadTransaction, Slice } from '@quorate/bbolt';
import { checkRevision, KeySet, storageVersion } from '@quorate/recovery';
import { KeyValueFields } from '@quorate/state-machine';
import { BucketId, bucketNameBytes, isRevisionKey, readCommitted, tombstoneKeyBytes } from '@quorate/storage';
import { onlyArgument } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { goQuote } from '../command-line/go-text.ts';
import { print, readFormat } from '../command-line/output.ts';
import { Progress } from '../command-line/progress.ts';
import { CountingDisk } from './counting-disk.ts';
import { checkExists, lockTimeoutOf } from './database-file.ts';
import { withExitCodes } from './failures.ts';
import { openVerifiedSnapshot } from './verify-snapshot.ts';

interface SnapshotStatus {
  /** The CRC-32C over the name of each bucket and its keys and values. */
  readonly hash: number;
  readonly revision: number;
  /** The number of keys that exist at the revision. */
  readonly keys: number;
  readonly sizeBytes: number;
  /** The storage version; empty in snapshots of etcd before 3.6. */
  readonly version: string;
}

/** Checks a snapshot file and prints what it contains. */
export async function snapshotStatus(invocation: Invocation): Promise<void> {
  const { program, flags } = invocation;
  const path = onlyArgument(invocation, 'snapshot status requires exactly one argument');
  await checkExists(path);
  const format = readFormat(flags);
  const clock = new NodeClock();
  const progress = new Progress(program.stderr, 'reading');
  const disk = new CountingDisk('read', progress);
  const deps = { disk, clock };
  const status = await withExitCodes(async () => {
    // The checksum, the check of the structure and the hash read the file once each.
    disk.expectedBytes = 3 * (await stat(path)).size;
    const { database, close, hasChecksum } = await openVerifiedSnapshot(deps, path, lockTimeoutOf(flags));
    try {
      return { ...(await statusOf(database, clock)), hasChecksum };
    } finally {
      await close();
    }
  }).finally(() => progress.end());
  if (!status.hasChecksum && program.stderr.isTTY === true) {
    program.stderr.write(
      'The file has no checksum, so its values are not verified. A restore needs --skip-hash-check.\n',
    );
  }
  const { hash, revision, keys, sizeBytes, version } = status;
  const row = [hash.toString(16), String(revision), String(keys), humanBytes(sizeBytes), version];
  print(program, format, {
    simple: (out) => out.line(row.join(', ')),
    fields: (out) => out.fields({ Hash: hash, Revision: revision, Keys: keys, Size: sizeBytes, Version: version }),
    json: () => JSON.stringify({ hash, revision, totalKey: keys, totalSize: sizeBytes, version }),
    table: () => ({ columns: ['hash', 'revision', 'total keys', 'total size', 'version'], rows: [row] }),
  });
}

async function statusOf(database: Database, clock: Clock): Promise<SnapshotStatus> {
  readCommitted(database, checkRevision);
  using transaction = database.beginRead();
  const summary = new Summary(transaction, new Slice(clock));
  await summary.addAll();
  const { hash, revision, keys } = summary;
  const version = storageVersion(transaction.bucket(bucketNameBytes[BucketId.meta] as Uint8Array));
  return { hash, revision, keys: keys.size, sizeBytes: database.sizeBytes, version };
}

/** Reads all buckets once. */
class Summary {
  private readonly transaction: ReadTransaction;
  private readonly slice: Slice;
  private readonly fields = new KeyValueFields();
  readonly keys = new KeySet();
  hash = 0;
  revision = 0;

  constructor(transaction: ReadTransaction, slice: Slice) {
    this.transaction = transaction;
    this.slice = slice;
  }

  async addAll(): Promise<void> {
    const names: Uint8Array[] = [];
    const cursor = this.transaction.root().cursor();
    for (let found = cursor.first(); found; found = cursor.next()) names.push(cursor.key);
    for (const name of names) await this.addBucket(name);
  }

  private async addBucket(name: Uint8Array): Promise<void> {
    const { slice } = this;
    const hasRevisions = compareBytes(name, bucketNameBytes[BucketId.key] as Uint8Array) === 0;
    this.hash = crc32c(this.hash, name);
    const cursor = this.transaction.scan(name, true)?.cursor();
    if (cursor === undefined) return;
    for (let found = cursor.first(); found; found = cursor.next()) {
      const { keySource, keyStart, keyLength, value = emptyBytes } = cursor;
      this.hash = crc32c(crc32c(this.hash, keySource, keyStart, keyStart + keyLength), value);
      if (hasRevisions) this.countKey(cursor, value);
      if (slice.spent()) await slice.rest();
    }
  }

  private countKey(cursor: Cursor, record: Uint8Array): void {
    const { keySource, keyStart, keyLength } = cursor;
    const failed = (what: string, cause?: unknown): never => {
      const place = 'error during bucket key iteration, name: "key" err:';
      throw new ExitError(exitCodes.failure, `${place} ${what}`, { cause });
    };
    if (!isRevisionKey(keySource, keyStart, keyLength)) {
      failed(`cannot parse revision key: ${goQuote(cursor.key)} err: not a revision`);
    }
    this.revision = readUint64BE(keySource, keyStart);
    const { fields } = this;
    try {
      fields.read(record);
    } catch (error) {
      failed(`cannot unmarshal value, key: ${goQuote(cursor.key)} err: ${(error as Error).message}`, error);
    }
    if (keyLength === tombstoneKeyBytes) this.keys.delete(record, fields.keyStart, fields.keyEnd);
    else this.keys.add(record, fields.keyStart, fields.keyEnd);
  }
}
