/**
 * Lets writes wait until the servers have created the watches that the program has begun before. So a watch reports
 * every change that the same client makes after it.
 */
export class Beginnings {
  /** The numbers of the watches that are not created yet. */
  private readonly pending = new Set<number>();
  /** The writes that wait, by the number of watches before them. */
  private readonly writes = new Map<number, Set<() => void>>();
  /** The first watches, up to this number of them, are all created or have ended. */
  private settled = 0;
  /** The number of watches that the program has begun. */
  count = 0;

  /** Adds a watch. @returns the function to call when it is created or has ended */
  add(): () => void {
    const number = this.count++;
    this.pending.add(number);
    return () => {
      this.pending.delete(number);
      while (this.settled < this.count && !this.pending.has(this.settled)) {
        const writes = this.writes.get(++this.settled);
        for (const resume of writes ?? []) resume();
      }
    };
  }

  /** Tells whether one of the first `count` watches is not created yet. */
  isPending(count: number): boolean {
    return this.settled < count;
  }

  /** Waits for the first `count` watches. @returns a function that ends the waiting, which `resume` must call, too */
  wait(count: number, resume: () => void): () => void {
    const writes = this.writes.get(count) ?? new Set();
    this.writes.set(count, writes.add(resume));
    return () => {
      if (writes.delete(resume) && writes.size === 0) this.writes.delete(count);
    };
  }
}
