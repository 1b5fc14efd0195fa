import { decodeUtf8Lossy } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import type { MvccStore } from '@quorate/state-machine';

const slash = 0x2f;
/** A prefix has up to this number of folders, as `/registry/pods/` has. */
const foldersMax = 2;
const prefixBytesMax = 64;
const prefixesMax = 10_000;
const recordsPerClockCheck = 64;

/** Returns the five prefixes with the most live data, each with its size. It reads all records, in slices. */
export async function largestPrefixes(store: MvccStore, isCancelled: () => boolean): Promise<string[]> {
  const { backend, slices, index, fields, currentRevision } = store;
  const sizes = new Map<string, number>();
  const add = (prefix: string, bytes: number) => {
    const name = sizes.size < prefixesMax || sizes.has(prefix) ? prefix : '(others)';
    sizes.set(name, (sizes.get(name) ?? 0) + bytes);
  };
  let next: readonly [main: number, sub: number] | undefined = [0, 0];
  await slices.finish((slice) => {
    if (next === undefined || isCancelled()) return true;
    const [fromMain, fromSub] = next;
    let visited = 0;
    next = undefined;
    backend.scanRevisions(fromMain, fromSub, currentRevision + 1, (main, sub, _isTombstone, record) => {
      if (++visited % recordsPerClockCheck === 0 && slice.isOver()) {
        next = [main, sub];
        return false;
      }
      const { keyStart, keyEnd } = fields.read(record);
      const id = store.liveId(record, keyStart, keyEnd);
      if (id !== 0 && index.main(id) === main) add(prefixOf(record, keyStart, keyEnd), record.length);
      return true;
    });
    return next === undefined;
  });
  const largest = [...sizes].sort((a, b) => b[1] - a[1]).slice(0, 5);
  return largest.map(([prefix, bytes]) => `${prefix} ${humanBytes(bytes)}`);
}

/** A key without a folder counts under its first letters, up to a digit. */
function prefixOf(bytes: Uint8Array, start: number, keyEnd: number): string {
  const limit = Math.min(keyEnd, start + prefixBytesMax);
  let end = start;
  for (let i = start + 1, folders = 0; i < limit && folders < foldersMax; i++) {
    if (bytes[i] !== slash) continue;
    end = i + 1;
    folders++;
  }
  if (end > start) return decodeUtf8Lossy(bytes, start, end);
  return decodeUtf8Lossy(bytes, start, limit).replace(/(?<=.)\d.*/s, '…');
}
