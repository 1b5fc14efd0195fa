import type { Clock, Counter, Timer } from '@quorate/base';

export interface SharedMemoryLimits {
  /** Above this size, only one client at a time may continue a large message. Small messages still pass. */
  readonly waitBytes: number;
  /** Above this size, all clients wait. If that lasts, the client that holds the most is disconnected. */
  readonly fullBytes: number;
}

export const unlimitedMemory: SharedMemoryLimits = {
  waitBytes: Number.POSITIVE_INFINITY,
  fullBytes: Number.POSITIVE_INFINITY,
};

/** A connection, or a request that has a connection of its own. */
export interface MemoryHolder {
  /** The account may allow now what it has refused. The holder must ask again. */
  resume(): void;
  /** Returns since when the client has neither read nor sent what it should, or Infinity. */
  stalledSinceMs(): number;
  /** Ends the work of the client, and so releases its memory. */
  disconnect(): void;
}

/** A client that holds at most this size does not wait for the large messages of others. */
const smallBytes = 32 * 1024;
/** While clients wait, the limits of time are checked at this interval. */
const checkEveryMs = 100;
/** While others wait, a client is disconnected after this time without progress. */
const stallMs = 3000;
/** A client loses its turn after this time. */
const turnMs = 5000;
/** If the client with the turn gets no memory for this time, the clients that hold the most are disconnected. */
const blockedMs = 10_000;

interface Turn {
  readonly account: MemoryAccount;
  /** The bytes of the account at the beginning. */
  readonly bytes: number;
  readonly sinceMs: number;
  allowedMs: number;
}

/** The bytes that one holder has in a {@link SharedMemory}. */
export class MemoryAccount {
  bytes = 0;
  readonly holder: MemoryHolder;
  private readonly memory: SharedMemory;
  private isClosed = false;

  constructor(memory: SharedMemory, holder: MemoryHolder) {
    this.memory = memory;
    this.holder = holder;
  }

  add(bytes: number): void {
    if (this.isClosed) return;
    this.bytes += bytes;
    this.memory.changed(this, bytes);
  }

  set(bytes: number): void {
    this.add(bytes - this.bytes);
  }

  /**
   * Returns whether the holder may take more memory. If not, its `resume` runs later.
   * @param isStarted the memory is for a message that has some memory already
   */
  mayGrow(isStarted: boolean): boolean {
    return this.isClosed || this.memory.allows(this, isStarted);
  }

  close(): void {
    this.set(0);
    this.isClosed = true;
    this.memory.remove(this);
  }
}

/**
 * Limits the memory that all clients of a server hold together, for their requests or for their responses.
 *
 * Unfinished messages could fill the memory without any of them being complete. So above the first limit, the clients
 * take turns: one of them continues until it has given back what it took.
 */
export class SharedMemory {
  bytes = 0;
  readonly limits: SharedMemoryLimits;
  private readonly clock: Clock;
  private readonly disconnects: Counter;
  private readonly accounts = new Set<MemoryAccount>();
  /** The value tells whether the account waits with a started message. Only such an account gets a turn. */
  private waiting = new Map<MemoryAccount, boolean>();
  private turn: Turn | undefined;
  private wasFull = false;
  private isResumeScheduled = false;
  private timer: Timer | undefined;

  constructor(clock: Clock, disconnects: Counter, limits: SharedMemoryLimits) {
    this.clock = clock;
    this.disconnects = disconnects;
    this.limits = limits;
  }

  /** The holder must close the account when it ends. */
  open(holder: MemoryHolder): MemoryAccount {
    const account = new MemoryAccount(this, holder);
    this.accounts.add(account);
    return account;
  }

  remove(account: MemoryAccount): void {
    this.accounts.delete(account);
    this.waiting.delete(account);
    if (this.turn?.account === account) this.passTurn();
    if (this.accounts.size > 0) return;
    this.timer?.cancel();
    this.timer = undefined;
  }

  allows(account: MemoryAccount, isStarted: boolean): boolean {
    const { waitBytes, fullBytes } = this.limits;
    if (this.bytes <= waitBytes || (account.bytes <= smallBytes && this.bytes <= fullBytes)) return true;
    if (isStarted) this.turn ??= this.turnFor(account);
    if (isStarted && this.turn?.account === account && this.hasRoomForTurn) {
      this.turn.allowedMs = this.clock.nowMs();
      return true;
    }
    this.waiting.set(account, isStarted || this.waiting.get(account) === true);
    this.scheduleCheck();
    return false;
  }

  changed(account: MemoryAccount, bytes: number): void {
    const before = this.bytes;
    this.bytes += bytes;
    const { waitBytes, fullBytes } = this.limits;
    if (bytes > 0 && this.bytes > fullBytes) this.scheduleCheck();
    if (bytes >= 0 || before <= waitBytes) return;
    if (this.bytes <= fullBytes) this.wasFull = false;
    const isFullOver = before > fullBytes && this.bytes <= fullBytes;
    const isSmallAgain = account.bytes <= smallBytes && this.waiting.has(account);
    if (
      this.bytes <= waitBytes ||
      isFullOver ||
      isSmallAgain ||
      this.isTurnOver ||
      (this.isTurnWaiting && this.hasRoomForTurn)
    )
      this.scheduleResume();
  }

  /** The client that has the turn leaves some memory for small messages. */
  private get hasRoomForTurn(): boolean {
    return this.bytes <= this.limits.fullBytes - this.limits.waitBytes;
  }

  private get isTurnWaiting(): boolean {
    return this.turn !== undefined && this.waiting.get(this.turn.account) === true;
  }

  private get isTurnOver(): boolean {
    const { turn } = this;
    return turn !== undefined && (turn.account.bytes < turn.bytes || this.bytes <= this.limits.waitBytes);
  }

  private turnFor(account: MemoryAccount): Turn {
    const nowMs = this.clock.nowMs();
    return { account, bytes: account.bytes, sinceMs: nowMs, allowedMs: nowMs };
  }

  private passTurn(): void {
    this.endTurn();
    this.scheduleResume();
  }

  private endTurn(): void {
    const last = this.turn?.account;
    const next = [...this.waiting].find(([account, isStarted]) => isStarted && account !== last);
    this.turn = next && this.turnFor(next[0]);
  }

  /** The decision comes later, because a complete response is released just before it is counted as unsent. */
  private scheduleResume(): void {
    if (this.isResumeScheduled) return;
    this.isResumeScheduled = true;
    this.clock.defer(() => {
      this.isResumeScheduled = false;
      if (this.isTurnOver) this.endTurn();
      const { waiting } = this;
      this.waiting = new Map();
      for (const { holder } of waiting.keys()) holder.resume();
    });
  }

  private scheduleCheck(): void {
    // The check runs after the data that has arrived meanwhile, because a blocked event loop is no fault of a client.
    this.timer ??= this.clock.setTimer(checkEveryMs, () => this.clock.defer(() => this.check()));
  }

  private check(): void {
    this.timer = undefined;
    if (this.bytes <= this.limits.waitBytes) return;
    const nowMs = this.clock.nowMs();
    for (const account of this.waiting.size > 0 ? this.accounts : []) {
      if (account.bytes > smallBytes && nowMs - account.holder.stalledSinceMs() >= stallMs) this.disconnect(account);
    }
    const { turn, isTurnWaiting, limits } = this;
    const isBlocked = isTurnWaiting && nowMs - (turn?.allowedMs ?? nowMs) >= blockedMs;
    if (this.wasFull || isBlocked) {
      for (const account of [...this.accounts].sort((a, b) => b.bytes - a.bytes)) {
        if (isBlocked ? this.hasRoomForTurn : this.bytes <= limits.fullBytes) break;
        this.disconnect(account);
      }
    } else if (turn !== undefined && !isTurnWaiting && nowMs - turn.sinceMs >= turnMs) this.passTurn();
    this.wasFull = this.bytes > limits.fullBytes;
    if (this.waiting.size > 0 || this.wasFull) this.scheduleCheck();
  }

  private disconnect(account: MemoryAccount): void {
    this.disconnects.add(1);
    account.close();
    account.holder.disconnect();
  }
}
