import { equalBytes } from '@quorate/base';

/** This many lists can run at once without counting again. */
const listsMax = 32;

interface Rest {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * Remembers how many keys follow the last page of a list. Each page reports that number, and at an older revision only
 * a scan of all these keys could find it. The keys of a finished revision never change.
 */
export class PageCounts {
  private readonly rests: (Rest & { readonly count: number })[] = [];

  add(rest: Rest, count: number): void {
    if (this.rests.push({ ...rest, count }) > listsMax) this.rests.shift();
  }

  find({ revision, key, rangeEnd }: Rest): number | undefined {
    const isSame = (one: Rest) =>
      one.revision === revision && equalBytes(one.key, key) && equalBytes(one.rangeEnd, rangeEnd);
    return this.rests.findLast(isSame)?.count;
  }
}
