import { services } from '@quorate/api';
import type { Cancellation } from '@quorate/transport';
import type { CancelSignal } from '../cancel-signal.ts';
import type { Caller } from '../connection/caller.ts';
import { responseStream } from '../connection/response-stream.ts';
import { UnavailableError } from '../errors.ts';
import { interruptible } from '../interruptible.ts';

const method = services.Maintenance.methods.Snapshot;

/**
 * A stream of the database of a member, followed by a checksum. `etcdutl snapshot restore` accepts a file with these
 * bytes. You can iterate over the chunks only once. If the connection is lost, the iteration throws an error, because
 * no other member has the same bytes.
 */
export class Snapshot implements AsyncIterable<Uint8Array> {
  private readonly caller: Caller;
  private readonly signal: CancelSignal | undefined;
  private remaining = 0;
  private storageVersion = '';

  constructor(caller: Caller, signal: CancelSignal | undefined) {
    this.caller = caller;
    this.signal = signal;
  }

  /** The number of bytes that the server has not sent yet. It is known after the first chunk. */
  get remainingBytes(): number {
    return this.remaining;
  }

  /**
   * The storage version of the database, for example `3.6.0`. The value is empty before the first chunk, and for etcd
   * 3.5 and older.
   */
  get version(): string {
    return this.storageVersion;
  }

  [Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    return interruptible((ending) => this.chunks(ending));
  }

  private async *chunks(ending: Cancellation): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const response of responseStream(this.caller, method, {}, ending, { signal: this.signal })) {
      this.remaining = response.remainingBytes;
      this.storageVersion = response.version;
      yield response.blob;
    }
    if (this.remaining !== 0 && !ending.cancelled) throw new UnavailableError('the snapshot is incomplete');
  }
}
