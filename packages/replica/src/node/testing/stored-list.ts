import type { SnapshotInfo } from '../../index.ts';

/** A list that outlives its replica, as a file does. */
export class StoredList {
  items: unknown[];
  readonly calls = { apply: 0, restore: 0 };
  protected lastPosition = 0;

  constructor(items: unknown[] = []) {
    this.items = items;
  }

  apply(command: unknown, position: number): number {
    this.calls.apply++;
    this.lastPosition = position;
    return this.items.push(command);
  }

  snapshot(): unknown[] {
    return this.items;
  }

  restore(items: unknown, { position }: SnapshotInfo): void {
    this.calls.restore++;
    this.items = items as unknown[];
    this.lastPosition = position;
  }
}

/** The same list, which also tells its position. */
export class DurableList extends StoredList {
  position(): number {
    return this.lastPosition;
  }
}
