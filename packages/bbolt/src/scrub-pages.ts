import { allocateUnsafe, hasCode, isUnreadable } from '@quorate/base';
import type { PageChecksums } from './page-checksums.ts';
import type { PageSet } from './page-set.ts';
import type { Pager } from './pager.ts';

const stepBytes = 1024 * 1024;
/** The largest request of a member fits into this many slots. */
const searchedSlotsMax = 4096;

/** The result of one step of a scrub. */
export interface ScrubStep {
  /** The page at which the next step begins; undefined after the last step. */
  readonly nextId: number | undefined;
  readonly readBytes: number;
  /** The damaged pages that were written again with their right content. */
  readonly rewrittenIds: readonly number[];
}

/**
 * Compares the device with the checksums, for the used pages from `fromId` on. The caller has a read transaction on the
 * last commit, so these pages do not change.
 * @param skipsDamage continues after a page that cannot be mended
 * @throws CodedError bbolt/corrupt if no good copy of a damaged page exists
 */
export async function scrubPages(
  pager: Pager,
  checksums: PageChecksums,
  fromId: number,
  endId: number,
  { skipsDamage, restoresBits }: { readonly skipsDamage: boolean; readonly restoresBits: boolean | undefined },
): Promise<ScrubStep> {
  const { pageSize } = pager;
  const stepEndId = Math.min(endId, fromId + stepBytes / pageSize);
  const ids: number[] = [];
  for (let id = fromId; id < stepEndId; id++) if (checksums.used.has(id)) ids.push(id);
  const [firstId = 0, lastId = -1] = [ids[0], ids.at(-1)];
  const bytes = await readDevice(pager, firstId, lastId + 1 - firstId);
  const rewrittenIds: number[] = [];
  for (const id of ids) {
    // One bad sector fails the whole read.
    const isOnDevice =
      checksums.matches(id, bytes, (id - firstId) * pageSize) || checksums.matches(id, await readDevice(pager, id, 1));
    // An earlier read may have failed only for a moment, or only in the cache of the system.
    if (isOnDevice && !pager.damagedSlots.has(id)) continue;
    try {
      await rewrite(pager, checksums, id, restoresBits);
      rewrittenIds.push(id);
    } catch (error) {
      if (!skipsDamage || !hasCode(error, 'bbolt/corrupt')) throw error;
    }
  }
  return { nextId: stepEndId < endId ? stepEndId : undefined, readBytes: bytes.length, rewrittenIds };
}

/**
 * Checks slots that were read for an image. It takes a damaged slot from the memory if that has a good copy, because a
 * restart would lose that copy.
 * @throws CodedError bbolt/corrupt
 */
export async function mendSlots(pager: Pager, firstId: number, slots: Uint8Array, used: PageSet): Promise<void> {
  const { checksums, pageSize } = pager;
  for (let [id, at] = [firstId, 0]; checksums !== undefined && at < slots.length; id++, at += pageSize) {
    if (used.has(id) && !checksums.matches(id, slots, at)) slots.set(await rewrite(pager, checksums, id), at);
  }
}

/**
 * Writes a slot again from a good copy, or from a copy with one flipped bit. The caller has a read transaction that
 * uses the slot.
 * @returns the right content
 * @throws CodedError bbolt/corrupt
 */
export async function rewrite(
  pager: Pager,
  checksums: PageChecksums,
  id: number,
  restoresBits = pager.onFlippedBit !== undefined,
): Promise<Uint8Array> {
  const { file, pageSize } = pager;
  const inSystemCache = await readOrNothing(pageSize, (target) => file.read(target, id * pageSize));
  const stored = [inSystemCache, await readDevice(pager, id, 1)];
  const copy =
    [...stored, cachedSlot(pager, id)].find((bytes) => bytes && checksums.matches(id, bytes)) ??
    stored.find((bytes) => restoresBits && checksums.flipBack(id, bytes));
  // A sync here could take the error of a running commit. The direct read makes the system write the page.
  if (copy !== undefined) await file.write([copy], id * pageSize);
  if (copy === undefined || !checksums.matches(id, await readDevice(pager, id, 1))) throw pager.damaged(id);
  pager.damagedSlots.delete(id);
  pager.mendedCount++;
  pager.onMended?.(id);
  return copy;
}

/** The slot may be in the middle of a long page. */
function cachedSlot({ cache, pageSize }: Pager, id: number): Uint8Array | undefined {
  for (let first = id; first >= Math.max(0, id - searchedSlotsMax); first--) {
    const bytes = cache.get(first)?.bytes;
    if (bytes !== undefined) return bytes.subarray((id - first) * pageSize, (id - first + 1) * pageSize);
  }
  return undefined;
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
    if (!isUnreadable(error)) throw error;
    return bytes.subarray(0, 0);
  }
}
