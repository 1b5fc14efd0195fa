import { crc32c, equalBytes, type InspectedFile, readUint16LE, readUint32LE, readUint64LE } from '@quorate/base';

export const pageBytes = 4096;

export const pageOf = (bytes: Uint8Array, id: number): Uint8Array =>
  bytes.subarray(id * pageBytes, (id + 1) * pageBytes);

/** Returns the part of the newest stamped meta page that has content. */
export function newestMeta(bytes: Uint8Array): Uint8Array | undefined {
  return [0, 1]
    .map((id) => pageOf(bytes, id).subarray(0, 104))
    .filter((meta) => meta.length === 104 && readUint32LE(meta, 100) === crc32c(0, meta, 16, 100))
    .sort((a, b) => readUint64LE(b, 64) - readUint64LE(a, 64))[0];
}

/** Returns the index of the last request in the newest commit. */
export function markedIndex(bytes: Uint8Array): number {
  const meta = newestMeta(bytes);
  return meta === undefined ? 0 : readUint64LE(meta, 88);
}

/** Returns the pages of the newest commit without its meta page. It uses no reader of the product. */
export function usedPages(bytes: Uint8Array): number[] {
  const ids: number[] = [];
  const visit = (id: number) => {
    const at = id * pageBytes;
    for (let slot = 0; slot <= readUint32LE(bytes, at + 12); slot++) ids.push(id + slot);
    const isBranch = readUint16LE(bytes, at + 8) === 1;
    for (let i = 0; i < readUint16LE(bytes, at + 10); i++) {
      const element = at + 16 + 16 * i;
      const isBucket = !isBranch && readUint32LE(bytes, element) === 1;
      const value = element + readUint32LE(bytes, element + 4) + readUint32LE(bytes, element + 8);
      const child = isBranch ? readUint64LE(bytes, element + 8) : isBucket ? readUint64LE(bytes, value) : 0;
      if (child > 0) visit(child);
    }
  };
  const meta = newestMeta(bytes);
  if (meta !== undefined) visit(readUint64LE(meta, 32));
  return ids;
}

/** Returns the pages that differ from what the member has written, without the meta pages. */
export function hitPages({ stored, written }: InspectedFile): number[] {
  const ids = Array.from({ length: Math.ceil(written.length / pageBytes) }, (_, id) => id);
  return ids.filter((id) => id >= 2 && !equalBytes(pageOf(stored, id), pageOf(written, id)));
}

export function isUsedPageHit(file: InspectedFile): boolean {
  const hit = hitPages(file);
  return hit.length > 0 && usedPages(file.written).some((id) => hit.includes(id));
}

/** Tells whether the file no longer opens at the commit that the member has written last, with all its pages. */
export function isLastCommitHit(file: InspectedFile): boolean {
  const { stored, written } = file;
  if (equalBytes(stored, written)) return false;
  const [own, found] = [newestMeta(written), newestMeta(stored)];
  if (own === undefined || found === undefined || !equalBytes(own, found)) return true;
  return stored.length < readUint64LE(own, 56) * pageBytes || isUsedPageHit(file);
}
