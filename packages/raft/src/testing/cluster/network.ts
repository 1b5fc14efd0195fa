import type { Message } from '../../message.ts';

/** Limits the messages on one link. The network drops further ones. */
const LINK_MAX = 60;

interface QueuedMessage {
  readonly message: Message;
  /** The ticks of the sender when it sent the message. */
  readonly sentAt: number;
}

/**
 * The links between the nodes 1 to `size`, one for each direction. Messages wait on a link until an event moves them.
 */
export class Network {
  private readonly size: number;
  private readonly links: QueuedMessage[][];
  private readonly cuts: boolean[];

  constructor(size: number) {
    this.size = size;
    this.links = Array.from({ length: size * size }, () => []);
    this.cuts = this.links.map(() => false);
  }

  private at(from: number, to: number): number {
    return (from - 1) * this.size + to - 1;
  }

  /** Adds a message to a link. Returns false when the link is full. */
  put(from: number, to: number, parcel: QueuedMessage): boolean {
    const link = this.links[this.at(from, to)];
    if (link === undefined || link.length >= LINK_MAX) return false;
    link.push(parcel);
    return true;
  }

  peek(from: number, to: number, place: number): Message | undefined {
    const link = this.links[this.at(from, to)] ?? [];
    return link[Math.min(place, link.length - 1)]?.message;
  }

  remove(from: number, to: number, place: number): QueuedMessage | undefined {
    const link = this.links[this.at(from, to)];
    if (link === undefined || link.length === 0) return undefined;
    return place === 0 ? link.shift() : link.splice(Math.min(place, link.length - 1), 1)[0];
  }

  waiting(from: number, to: number): number {
    return this.links[this.at(from, to)]?.length ?? 0;
  }

  /** Returns the next link with messages from this position on. The search continues at the beginning. */
  nextBusy(position: number): { from: number; to: number } | undefined {
    const { links, size } = this;
    for (let i = 0; i < links.length; i++) {
      const at = (position + i) % links.length;
      if ((links[at] as QueuedMessage[]).length > 0) return { from: Math.floor(at / size) + 1, to: (at % size) + 1 };
    }
    return undefined;
  }

  /** Removes and returns all messages, link by link. */
  removeAll(): Message[] {
    return this.links.flatMap((link) => link.splice(0).map(({ message }) => message));
  }

  /** Removes the messages that a node has sent. */
  removeFrom(from: number): void {
    for (let to = 1; to <= this.size; to++) this.links[this.at(from, to)]?.splice(0);
  }

  isCut(from: number, to: number): boolean {
    return this.cuts[this.at(from, to)] === true;
  }

  cut(from: readonly number[], to: readonly number[]): void {
    for (const a of from) for (const b of to) if (a <= this.size && b <= this.size) this.cuts[this.at(a, b)] = true;
  }

  reconnect(): void {
    this.cuts.fill(false);
  }
}
