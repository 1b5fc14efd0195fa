import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { CallBudget, MemoryAccount, SharedMemory } from '@quorate/transport';
import { peerOfSocket } from '@quorate/transport/node';

/** Counts the memory of a request that has a socket of its own, in the memory that all clients share. */
export class SocketBudget implements CallBudget {
  private readonly memory: SharedMemory;
  private readonly socket: Socket;
  private readonly isReceiving: () => boolean;
  private account: MemoryAccount | undefined;
  private waiting: (() => void)[] = [];
  private isClosed = false;
  private transferredBytes = -1;
  private progressMs = 0;

  /** @param isReceiving tells whether the rest of a message has to arrive */
  constructor(memory: SharedMemory, socket: Socket, isReceiving: () => boolean) {
    this.memory = memory;
    this.socket = socket;
    this.isReceiving = isReceiving;
  }

  reserve(bytes: number): void {
    if (!this.isClosed) this.open().set(bytes);
  }

  whenAvailable(callback: () => void, restBytes?: number): void {
    const account = this.isClosed ? undefined : this.open();
    if (account === undefined || account.mayGrow(account.bytes > 0, restBytes)) callback();
    else this.waiting.push(() => this.whenAvailable(callback, restBytes));
  }

  /** The request has ended. */
  close(): void {
    this.isClosed = true;
    this.account?.close();
    this.resume();
  }

  private open(): MemoryAccount {
    this.account ??= this.memory.open({
      address: peerOfSocket(this.socket).address,
      resume: () => this.resume(),
      stalledSinceMs: () => this.stalledSinceMs(),
      disconnect: () => this.socket.destroy(),
    });
    return this.account;
  }

  private resume(): void {
    if (this.socket.writableLength === 0) this.progressMs = performance.now();
    for (const askAgain of this.waiting.splice(0)) askAgain();
  }

  private stalledSinceMs(): number {
    const { bytesRead, bytesWritten, writableLength } = this.socket;
    const isAwaited = writableLength > 0 || (this.waiting.length === 0 && this.isReceiving());
    const transferredBytes = bytesRead + bytesWritten - writableLength;
    if (!isAwaited || transferredBytes !== this.transferredBytes) this.progressMs = performance.now();
    this.transferredBytes = transferredBytes;
    return this.progressMs;
  }
}
