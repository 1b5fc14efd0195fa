import { latin1FromBytes } from '@quorate/base';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import type { Key } from '../key-selector.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { bytesOf, type KeyName } from '../keys/namespace.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { type ResetEvent, Watch } from '../watch/watch.ts';

/** With more blockers or more waiting calls, one watch of the whole queue is cheaper than a watch for each key. */
export const keyWatchesMax = 16;

/** The watches of a client that waits for a lock. */
export class BlockerWatches {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Uint8Array>;
  private readonly ending = new SignalSource();
  private readonly forgetSignal: () => void;
  /** A key that blocks the client usually does so until it is deleted, so its watch serves several waits. */
  private readonly deletes = new Map<string, Promise<unknown>>();

  constructor(parts: ClientParts, reader: KeyValueReader<Uint8Array>, signal: CancelSignal) {
    this.parts = parts;
    this.reader = reader;
    this.forgetSignal = whenAborted(signal, (reason) => this.ending.abort(reason));
  }

  /** Resolves when one of the keys is missing. */
  async untilDelete(keys: readonly KeyName[]): Promise<void> {
    await Promise.race(
      keys.map((name) => {
        const id = idOf(name);
        const deleted =
          this.deletes.get(id) ?? this.untilMissing(name.keyBytes ?? name.key).then(() => this.deletes.delete(id));
        this.deletes.set(id, deleted);
        return deleted;
      }),
    );
  }

  /** The watch begins with a snapshot, so that it also notices a restore that has removed the key. */
  private async untilMissing(key: Key): Promise<void> {
    const { signal } = this.ending;
    const watch = new Watch<KeyEvent<Uint8Array> | ResetEvent>(this.parts, this.reader, key, {
      snapshot: true,
      signal,
    });
    let exists = false;
    for await (const { events, isPartOfSnapshot } of watch.batches()) {
      for (const { type } of events) exists = type === 'put';
      if (!isPartOfSnapshot && !exists) return;
    }
  }

  close(): void {
    this.forgetSignal();
    this.ending.abort(undefined);
  }
}

function idOf({ key, keyBytes }: KeyName): string {
  return latin1FromBytes(bytesOf(keyBytes ?? key));
}
