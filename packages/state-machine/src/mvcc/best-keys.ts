/** A longer list is sorted at the end, because each insertion moves the later keys. */
export const bestKeysMax = 128;

/** Keeps the keys with the lowest ranks, in order. Of keys with equal ranks, the earlier one comes first. */
export class BestKeys {
  readonly ids: number[] = [];
  private readonly ranks: number[] = [];
  private readonly countMax: number;

  constructor(countMax: number) {
    this.countMax = countMax;
  }

  add(id: number, rank: number): void {
    const { ids, ranks } = this;
    let at = ids.length;
    if (at === this.countMax && rank >= (ranks[--at] as number)) return;
    for (; at > 0 && rank < (ranks[at - 1] as number); at--) {
      ids[at] = ids[at - 1] as number;
      ranks[at] = ranks[at - 1] as number;
    }
    ids[at] = id;
    ranks[at] = rank;
  }
}
