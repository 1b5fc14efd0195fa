import { utf8FromBytes } from '@quorate/base';
import type { RevisionHole } from '@quorate/storage';
import { smallestKey } from './interval.ts';
import { openEnd } from './key-index/index.ts';
import type { StoreState } from './store-state.ts';

/** A line of the log names at most this many keys. */
const keysMax = 100;
const keysPerClockCheck = 256;

/** Returns the first keys whose value at a revision lies in a damaged page. */
export async function findKeysInHoles(
  { index, slices }: StoreState,
  holes: readonly RevisionHole[],
  revision: number,
): Promise<string[]> {
  const keys: string[] = [];
  const isInHole = (hole: RevisionHole) => hole.has(index.foundMain, index.foundSub);
  let from: Uint8Array | undefined = smallestKey;
  await slices.finish((slice) => {
    do {
      from = index.scanBatch(from as Uint8Array, openEnd, keysPerClockCheck, (id) => {
        if (index.findAt(id, revision) && holes.some(isInHole)) keys.push(utf8FromBytes(index.keyBytes(id)));
      });
      if (from === undefined || keys.length >= keysMax) return true;
    } while (!slice.isOver());
    return false;
  });
  return keys.slice(0, keysMax);
}
