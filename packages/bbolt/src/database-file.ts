import { allocateUnsafe, type Clock, type Disk, type DiskFile, delay, type Logger, openLocked } from '@quorate/base';
import { bboltError } from './errors.ts';
import { chooseMeta, decodeMeta, encodeMeta, type Meta, metaBytes } from './meta.ts';
import { Node } from './node.ts';

const lockRetryMs = 50;
const quietAttempts = 40;
const firstReadBytes = 4096;
/**
 * The second meta page is searched at these positions when the first one is invalid: after a page of 1 KiB to 16 MiB.
 */
const probeStart = 1024;
const probes = 15;
/** A new file has two meta pages and an empty root. */
export const newFilePages = 3;

/** How a database opens its file. */
export interface FileOptions {
  /** Opens the file under a shared lock and never writes to it. */
  readonly readOnly?: boolean;
  /** Fails when the file is missing or empty, instead of creating a database. */
  readonly mustExist?: boolean;
  /** How long to wait for the lock. By default there is no limit. */
  readonly lockTimeoutMs?: number;
  /** The permission bits of a new file. The default is 0o600. */
  readonly mode?: number;
}

/** Opens the file and waits for its lock. @throws CodedError bbolt/timeout */
export function openFile(
  { disk, clock, logger }: { readonly disk: Disk; readonly clock: Clock; readonly logger?: Logger },
  path: string,
  { readOnly = false, mustExist = false, lockTimeoutMs = Number.POSITIVE_INFINITY, mode = 0o600 }: FileOptions,
): Promise<DiskFile> {
  const startMs = clock.nowMs();
  let attempts = 0;
  return openLocked(disk, path, {
    ...(readOnly ? { kind: 'shared' } : { kind: 'exclusive', write: true, create: !mustExist, mode }),
    onLocked: () => {
      if (clock.nowMs() - startMs >= lockTimeoutMs) throw bboltError('bbolt/timeout', `timeout: ${path} is locked`);
      if (++attempts === quietAttempts) logger?.warn('waiting for another program to close the database', { path });
      return delay(clock, lockRetryMs);
    },
  });
}

/** Returns the valid meta with the highest txid. @throws CodedError bbolt/invalid, bbolt/version, bbolt/checksum */
export async function readMeta(file: DiskFile): Promise<Meta> {
  const head = await readUpTo(file, 0, firstReadBytes);
  const first = decodeMeta(head, 0);
  if (typeof first !== 'string') {
    return chooseMeta(first, decodeMeta(await readUpTo(file, first.pageSize, metaBytes), 0));
  }
  for (let i = 0; i < probes; i++) {
    const position = probeStart * 2 ** i;
    const second = decodeMeta(await readUpTo(file, position, metaBytes), 0);
    if (typeof second !== 'string' && second.pageSize === position) return second;
  }
  return chooseMeta(first, first);
}

/**
 * Tells whether the file is new or its initialization was interrupted, so that nothing was ever committed to it. The
 * metas are written after the empty root is durable. Therefore a file without any meta and with at most these three
 * pages never had content.
 */
export async function isUninitialized(file: DiskFile, pageSize: number): Promise<boolean> {
  if (file.size() > newFilePages * pageSize) return false;
  const head = await readUpTo(file, 0, metaBytes);
  const second = await readUpTo(file, pageSize, metaBytes);
  return head.every((byte) => byte === 0) && second.every((byte) => byte === 0);
}

/** Writes an empty database. */
export async function initializeFile(file: DiskFile, pageSize: number): Promise<Meta> {
  const root = allocateUnsafe(pageSize);
  new Node(true).encode(0, 0, 2, 0, root, 0, pageSize);
  await file.writeAndDatasync([root], 2 * pageSize);
  const meta: Meta = { pageSize, rootId: 2, rootSequence: 0, freelistId: undefined, highWaterMark: 3, txid: 1 };
  const metas = allocateUnsafe(2 * pageSize);
  encodeMeta({ ...meta, txid: 0 }, 0, metas, 0);
  encodeMeta(meta, 1, metas, pageSize);
  await file.write([metas], 0);
  await file.sync();
  return meta;
}

async function readUpTo(file: DiskFile, position: number, length: number): Promise<Uint8Array> {
  const bytes = allocateUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const count = await file.read(bytes.subarray(filled), position + filled);
    if (count === 0) break;
    filled += count;
  }
  return bytes.subarray(0, filled);
}
