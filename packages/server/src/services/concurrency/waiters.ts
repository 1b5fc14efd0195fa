import type { Connection } from '@quorate/replica/core';
import type { Call } from '@quorate/transport';
import { connectionOf } from '../../calls/call-address.ts';

/** A waiter has a watch, local calls and promises. */
const waiterBytes = 16 * 1024;
/** It also has several copies of its name. */
const requestCopies = 8;
/** A connection can always have waiters of this estimated memory, whatever the other connections use. */
const ownBytes = 17 * waiterBytes;

/** Limits the memory of the calls that wait for a lock or an election. */
export class Waiters {
  private readonly bytesMax: number;
  private readonly bytesByConnection = new Map<Connection, number>();
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Counts a call. Returns the function to call when it has ended. */
  enter(call: Call, requestBytes: number): (() => void) | 'full' {
    const connection = connectionOf(call);
    const bytes = waiterBytes + requestCopies * requestBytes;
    const own = () => this.bytesByConnection.get(connection) ?? 0;
    if (own() + bytes > ownBytes && this.bytes + bytes > this.bytesMax) return 'full';
    const add = (more: number) => {
      this.bytes += more;
      if (own() + more === 0) this.bytesByConnection.delete(connection);
      else this.bytesByConnection.set(connection, own() + more);
    };
    add(bytes);
    return () => add(-bytes);
  }
}
