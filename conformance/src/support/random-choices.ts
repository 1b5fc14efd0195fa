import { nextBelow, type Random } from '@quorate/base';

/** The random choices from which a subclass builds its requests. */
export class RandomChoices {
  private readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  below(bound: number): number {
    return nextBelow(this.random, bound);
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }
}
