import { allocateUnsafe, hasCode } from '@quorate/base';
import { type PageChecksums, wrongChecksum } from './page-checksums.ts';
import type { Pager } from './pager.ts';

const stepBytes = 1024 * 1024;

/** The result of one step of a scrub. */
export interface ScrubStep {
  /** The page at which the next step begins; undefined after the last step. */
  readonly nextId: number | undefined;
  readonly readBytes: number;
  /** The damaged pages that were written again from a copy in memory. */
  readonly rewrittenIds: readonly number[];
}

/**
 * Compares the device with the checksums, for the used pages from `fromId` on. The caller has a read transaction on the
 * last commit, so these pages do not change.
 * @throws CodedError bbolt/corrupt if no good copy of a damaged page exists
 */
export async function scrubPages(
  pager: Pager,
  checksums: PageChecksums,
  fromId: number,
  endId: number,
): Promise<ScrubStep> {
  const { pageSize } = pager;
  const stepEndId = Math.min(endId, fromId + stepBytes / pageSize);
  const ids: number[] = [];
  for (let id = fromId; id < stepEndId; id++) if (checksums.used.has(id)) ids.push(id);
  const [firstId = 0, lastId = -1] = [ids[0], ids.at(-1)];
  const bytes = await readDevice(pager, firstId, lastId + 1 - firstId);
  const rewrittenIds: number[] = [];
  for (const id of ids) {
    if (checksums.matches(id, bytes, (id - firstId) * pageSize)) continue;
    // One bad sector fails the whole read.
    if (checksums.matches(id, await readDevice(pager, id, 1))) continue;
    if (!(await rewrite(pager, checksums, id))) throw pager.damaged(wrongChecksum(id));
    rewrittenIds.push(id);
  }
  return { nextId: stepEndId < endId ? stepEndId : undefined, readBytes: bytes.length, rewrittenIds };
}

async function rewrite(pager: Pager, checksums: PageChecksums, id: number): Promise<boolean> {
  const { file, pageSize } = pager;
  const inSystemCache = await readOrNothing(pageSize, (target) => file.read(target, id * pageSize));
  const copy = [inSystemCache, pager.cache.get(id)?.bytes].find((bytes) => bytes && checksums.matches(id, bytes));
  if (copy === undefined) return false;
  // A sync here could take the error of a running commit. The direct read makes the system write the page.
  await file.write([copy.subarray(0, pageSize)], id * pageSize);
  return checksums.matches(id, await readDevice(pager, id, 1));
}

function readDevice({ file, pageSize }: Pager, id: number, slots: number): Promise<Uint8Array> {
  return readOrNothing(slots * pageSize, (target) =>
    (file.readUncached ?? file.read).call(file, target, id * pageSize),
  );
}

/** Returns the bytes that were read, and none if the device cannot read them. */
export async function readOrNothing(size: number, read: (target: Uint8Array) => Promise<number>): Promise<Uint8Array> {
  const bytes = allocateUnsafe(size);
  try {
    return bytes.subarray(0, size === 0 ? 0 : await read(bytes));
  } catch (error) {
    if (!hasCode(error, 'io/EIO')) throw error;
    return bytes.subarray(0, 0);
  }
}
