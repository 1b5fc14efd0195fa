import { Fifo } from './fifo.ts';

interface Line<Item> {
  readonly owner: unknown;
  readonly items: Fifo<Item>;
}

/** A queue in which the owners of the items take turns. Each owner keeps its order. */
export class RoundRobinQueue<Item> {
  length = 0;
  private readonly order = new Fifo<Line<Item>>();
  private readonly lines = new Map<unknown, Line<Item>>();

  /** @param owner An item without an owner has a turn of its own. */
  push(item: Item, owner?: unknown): void {
    let line = this.lines.get(owner);
    if (line === undefined) {
      line = { owner, items: new Fifo() };
      this.order.push(line);
      if (owner !== undefined) this.lines.set(owner, line);
    }
    line.items.push(item);
    this.length++;
  }

  shift(): Item | undefined {
    const line = this.order.shift();
    if (line === undefined) return undefined;
    this.length--;
    if (line.items.length > 1) this.order.push(line);
    else this.lines.delete(line.owner);
    return line.items.shift();
  }
}
