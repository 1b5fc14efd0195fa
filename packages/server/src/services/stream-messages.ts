import type { ByteSource } from '@quorate/base';
import type { StreamCall } from '@quorate/transport';
import type { LongResponse } from './long-response.ts';
import { ReadAhead } from './read-ahead.ts';

/**
 * Sends the messages of a long response in order. Its handler normally prepares a message when the previous one is
 * sent. If a caller waits for a compaction that the response delays, the handler prepares all messages at once. They
 * then move into memory if they fit.
 */
export class StreamMessages {
  private readonly response: LongResponse<StreamCall>;
  private readonly unsent: ReadAhead[] = [];
  /** Resolves after the newest message, with false if the call has ended. */
  private sent = Promise.resolve(true);
  private isInWay = false;
  private hasLast = false;
  private prepareNext = () => {};

  constructor(response: LongResponse<StreamCall>) {
    this.response = response;
    response.draft.pin.onInWay = (urgency) => {
      if (urgency !== 'caller') return;
      this.isInWay = true;
      if (this.hasLast) void response.moveIntoMemory([...this.unsent]);
      else if (response.hasMemoryFor(this.unsent)) this.prepareNext();
    };
  }

  /** Resolves when the handler may prepare the next message or end the call, or with false if the call has ended. */
  send(bytes: ByteSource, isLast: boolean): Promise<boolean> {
    const { response, unsent } = this;
    const source = new ReadAhead(bytes);
    const { heldBytes } = response.draft.size;
    unsent.push(source);
    this.hasLast = isLast;
    let isCountedApart = false;
    this.sent = this.sent.then(async (wasOpen) => {
      const isOpen = wasOpen && (await response.write(source));
      unsent.shift();
      if (isCountedApart) response.earlierBytes -= heldBytes;
      if (isOpen && !isLast) await response.whenWritable();
      return isOpen;
    });
    if (isLast) return this.sent;
    return new Promise((resolve) => {
      this.prepareNext = () => {
        this.prepareNext = () => {};
        isCountedApart = unsent.includes(source);
        if (isCountedApart) response.earlierBytes += heldBytes;
        resolve(true);
      };
      void this.sent.then(resolve);
      if (this.isInWay && response.hasMemoryFor(unsent)) this.prepareNext();
    });
  }

  /** Resolves when all messages are sent, or with false if the call has ended. */
  whenSent(): Promise<boolean> {
    return this.sent;
  }
}
