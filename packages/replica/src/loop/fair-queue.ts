import { Fifo, MinHeap } from '@quorate/base';

/** Identifies a client's connection. Values that are strictly equal mean the same connection. */
export type Connection = object | string;

interface Sized {
  readonly bytes: number;
}

/** The items of one connection, in the order of their arrival. */
interface ConnectionQueue<Item> {
  readonly connection: Connection;
  readonly items: Fifo<Item>;
  /** The queues are numbered in the order of their creation. */
  readonly order: number;
}

/**
 * Gives each connection the same number of bytes, and keeps the order within a connection. This is self-clocked fair
 * queueing (Golestani 1994): the next item is the one that would end first if all connections were served byte by byte.
 * So a small item of an idle connection comes before the large items of other connections, and no item starves.
 */
export class FairQueue<Item extends Sized> {
  length = 0;
  bytes = 0;
  /** Only connections with items have a queue. */
  private readonly queues = new Map<Connection, ConnectionQueue<Item>>();
  /** The key of a queue is the value of {@link servedBytes} at which its first item ends. */
  private readonly turns = new MinHeap<ConnectionQueue<Item>>(({ order }) => order);
  /** The bytes that a connection has got if it always had items. */
  private servedBytes = 0;
  private created = 0;

  has(connection: Connection): boolean {
    return this.queues.has(connection);
  }

  push(connection: Connection, item: Item): void {
    let queue = this.queues.get(connection);
    if (queue === undefined) {
      queue = { connection, items: new Fifo(), order: this.created++ };
      this.queues.set(connection, queue);
      this.turns.push(this.servedBytes + item.bytes, queue);
    }
    queue.items.push(item);
    this.length++;
    this.bytes += item.bytes;
  }

  /** Removes the item whose turn it is. The queue must not be empty. */
  shift(): Item {
    this.servedBytes = this.turns.firstKey;
    const queue = this.turns.pop();
    const item = this.removeFirst(queue);
    const next = queue.items.peek();
    if (next !== undefined) this.turns.push(this.servedBytes + next.bytes, queue);
    return item;
  }

  /** Removes and returns the first items of each connection, up to the first item that does not match. */
  removeWhile(matches: (item: Item) => boolean): Item[] {
    const removed: Item[] = [];
    for (const queue of this.queues.values()) {
      while (queue.items.length > 0 && matches(queue.items.peek() as Item)) removed.push(this.removeFirst(queue));
    }
    if (removed.length > 0) this.turns.removeWhere(({ items }) => items.length === 0);
    return removed;
  }

  private removeFirst({ connection, items }: ConnectionQueue<Item>): Item {
    const item = items.shift() as Item;
    if (items.length === 0) this.queues.delete(connection);
    this.length--;
    this.bytes -= item.bytes;
    return item;
  }
}
