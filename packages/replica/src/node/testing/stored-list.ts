import type { StoredPosition } from '../../index.ts';

/** A list that outlives its replica, as a file does. */
export class StoredList {
  items: unknown[];
  readonly calls = { apply: 0, restore: 0 };
  protected last: StoredPosition = { position: 0, instance: '' };

  constructor(items: unknown[] = []) {
    this.items = items;
  }

  apply(command: unknown, position: number, _version: number, instance: string): number {
    this.calls.apply++;
    this.last = { position, instance };
    return this.items.push(command);
  }

  snapshot(): unknown[] {
    return this.items;
  }

  restore(items: unknown, { position, instance }: StoredPosition): void {
    this.calls.restore++;
    this.items = items as unknown[];
    this.last = { position, instance };
  }
}

/** The same list, which also tells its position. */
export class DurableList extends StoredList {
  storedPosition(): StoredPosition {
    return this.last;
  }
}
