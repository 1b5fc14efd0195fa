import type { LongWork } from './background-slices.ts';
import type { StoreState } from './store-state.ts';

/** The scan reads the clock after this many bytes. A record counts with 1 KiB more. */
const bytesPerClockCheck = 64 * 1024;

/** Visits the records of the revisions [from, to) in slices. While the file is cold, it loads their pages first. */
export async function scanRecords(
  { backend }: StoreState,
  { from, to }: { readonly from: number; readonly to: number },
  { slices, isCancelled }: LongWork,
  visit: (main: number, sub: number, tombstone: boolean, record: Uint8Array) => void,
): Promise<void> {
  let next: [main: number, sub: number] | undefined = [from, 0];
  let [coldMain, coldSub] = next;
  const mustPrefetch = (main: number, sub: number) =>
    (main - coldMain || sub - coldSub) >= 0 && backend.isCold === true;
  while (next !== undefined && !isCancelled()) {
    const start: [number, number] = next;
    if (mustPrefetch(...start)) [coldMain, coldSub] = (await backend.prefetch?.([start], true)) ?? [to, 0];
    next = await slices.run((slice) => {
      let end: [number, number] | undefined;
      let bytes = 0;
      if (isCancelled()) return end;
      backend.scanRevisions(...start, to, (main, sub, tombstone, record) => {
        const isDue = bytes >= bytesPerClockCheck;
        if (bytes > 0 && (mustPrefetch(main, sub) || (isDue && slice.isOver()))) end = [main, sub];
        else visit(main, sub, tombstone, record);
        bytes = (isDue ? 0 : bytes) + 1024 + record.length;
        return end === undefined;
      });
      return end;
    });
  }
}
