/**
 * Lets writes wait until the servers have created the watches that the program has begun before. So a watch reports
 * every change that the same client makes after it.
 */
export class Beginnings {
  /** The numbers of the watches that are not created yet, in ascending order. */
  private readonly pending = new Set<number>();
  private readonly writes = new Map<() => void, number>();
  /** The number of watches that the program has begun. */
  count = 0;

  /** Adds a watch. @returns the function to call when it is created or has ended */
  add(): () => void {
    const number = this.count++;
    this.pending.add(number);
    return () => {
      if (!this.pending.delete(number)) return;
      for (const [resume, count] of this.writes) if (!this.isPending(count)) resume();
    };
  }

  /** Tells whether one of the first `count` watches is not created yet. */
  isPending(count: number): boolean {
    return this.pending.size > 0 && (this.pending.values().next().value as number) < count;
  }

  /** Waits for the first `count` watches. @returns a function that ends the waiting, which `resume` must call, too */
  wait(count: number, resume: () => void): () => void {
    this.writes.set(resume, count);
    return () => this.writes.delete(resume);
  }
}
