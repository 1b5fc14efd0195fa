import type { Clock, Timer } from '@quorate/base';
import { PeerHost } from '../http2/proxy-detector.ts';
import type { SharedAdmission } from '../http2/stream-bytes.ts';

export interface SharedMemoryLimits {
  /** Up to this size, no message waits. */
  readonly waitBytes: number;
  /** Above this size, the clients that hold the most are disconnected. Flow control keeps real clients below it. */
  readonly fullBytes: number;
}

export const unlimitedMemory: SharedMemoryLimits = {
  waitBytes: Number.POSITIVE_INFINITY,
  fullBytes: Number.POSITIVE_INFINITY,
};

/** A connection, or one of its calls. */
export interface MemoryHolder {
  /** The address of the client. */
  readonly address: string;
  /** The account may allow now what it has refused. The holder must ask again. */
  resume(): void;
  /** Returns since when the client has neither read nor sent what it should, or Infinity. */
  stalledSinceMs(): number;
  /** Ends the work of the client, and so releases its memory. */
  disconnect(): void;
}

/** A client that holds at most this size does not wait for the long messages of others. */
const smallBytes = 32 * 1024;
/** A message without a reservation continues in steps of this size. */
const stepBytes = 128 * 1024;
/**
 * A message needs no reservation during this many checks, in which a fast client completes it. Unlike a time, they last
 * longer while the member itself is slow.
 */
const youngChecks = 5;
/**
 * These shares of `fullBytes` limit the messages without a reservation, the reservations if some are slow, all messages
 * when one gets a reservation or borrows, all messages when a young one takes a step beside borrowed memory, and a
 * short excess.
 */
const shareMax = { young: 0.4, besideSlow: 0.55, reserved: 0.8, besideBorrowed: 0.95, excess: 1.25 };
const checkEveryMs = 100;
/** While others wait, a client is disconnected after this time without progress. */
const stallMs = 10_000;

/** The bytes that one holder has in a {@link SharedMemory}. */
export class MemoryAccount {
  bytes = 0;
  /** The reservation for the current message, and the check at which that message first needed memory. */
  reservedBytes = 0;
  firstCheck: number | undefined = undefined;
  /** The memory that the current message has without a reservation, because it comes from a proxy. */
  borrowedBytes = 0;
  /** The number of checks in a row at which the reserved message has waited for its client. */
  arrivingChecks = 0;
  readonly holder: MemoryHolder;
  readonly isArriving: (() => boolean) | undefined;
  private readonly memory: SharedMemory;
  private isClosed = false;

  constructor(memory: SharedMemory, holder: MemoryHolder, isArriving?: () => boolean) {
    this.memory = memory;
    this.holder = holder;
    this.isArriving = isArriving;
  }

  add(bytes: number): void {
    if (this.isClosed) return;
    this.bytes += bytes;
    this.memory.changed(bytes);
    if (bytes < 0 && this.bytes <= smallBytes) this.finishMessage();
  }

  set(bytes: number): void {
    this.add(bytes - this.bytes);
  }

  /**
   * Returns whether the holder may take more memory. If not, its `resume` runs later.
   * @param isStarted the memory is for a message that has some memory already
   * @param restBytes the memory that the message still needs, if that is known
   */
  mayGrow(isStarted: boolean, restBytes?: number): boolean {
    const { memory } = this;
    if (this.isClosed || !memory.isTight) return true;
    if (restBytes === 0 || this.bytes + (restBytes ?? 0) <= smallBytes)
      return memory.bytes <= memory.limits.fullBytes || memory.wait(this);
    if (!isStarted && restBytes === undefined) return memory.wait(this);
    return this.request(restBytes ?? Number.POSITIVE_INFINITY) > 0;
  }

  /** Returns how many bytes of the rest of its message the holder may take. After 0, its `resume` runs later. */
  request(restBytes: number): number {
    return this.memory.request(this, restBytes);
  }

  borrow(restBytes: number): void {
    this.finishMessage();
    this.borrowedBytes = restBytes;
    this.memory.borrowedBytes += restBytes;
  }

  /** Gives up the reservation. The bytes still count. */
  finishMessage(): void {
    if (this.firstCheck !== undefined) this.memory.endSteps(this);
    this.firstCheck = undefined;
    this.memory.borrowedBytes -= this.borrowedBytes;
    this.borrowedBytes = 0;
    if (this.reservedBytes > 0) this.memory.unreserve(this);
  }

  close(): void {
    this.set(0);
    this.finishMessage();
    this.isClosed = true;
    this.memory.remove(this);
  }
}

/**
 * Limits the memory that all clients of a server hold together, for their requests or for their responses.
 *
 * Unfinished messages could fill the memory without any of them being complete. So a long message waits until it has a
 * reservation for all its bytes. Slow clients keep their reservations for long. A young message therefore continues
 * without one, in memory of which a slow client can take only little in that time.
 *
 * Few reservations keep the server busy if their clients are fast, and more would only lengthen its queues. The
 * reservations of requests that arrive slowly do not count for that small limit, so slow clients can upload together.
 *
 * The messages of a proxy may be unable to arrive one after the other. They borrow the memory that the others leave.
 */
export class SharedMemory {
  bytes = 0;
  borrowedBytes = 0;
  /** The hosts that have connections, by their address without the port. */
  readonly hosts = new Map<string, { readonly host: PeerHost; connections: number }>();
  readonly limits: SharedMemoryLimits;
  private readonly clock: Clock;
  private readonly onDisconnect: (address: string) => void;
  private readonly accounts = new Set<MemoryAccount>();
  private waiting = new Set<MemoryAccount>();
  /** The young messages that may take a step. Its bytes count only when they arrive. */
  private readonly stepping = new Set<MemoryAccount>();
  private reservedBytes = 0;
  /** The part of the reservations whose messages arrive slowly. */
  private slowBytes = 0;
  /** A message waits for a reservation, so no later one gets one. */
  private hasQueue = false;
  private checks = 0;
  private lastYoungCheck = 0;
  private wasFull = false;
  private isScheduled = false;
  private timer: Timer | undefined;

  constructor(clock: Clock, onDisconnect: (address: string) => void, limits: SharedMemoryLimits) {
    this.clock = clock;
    this.onDisconnect = onDisconnect;
    this.limits = limits;
  }

  get isTight(): boolean {
    return this.bytes > this.limits.waitBytes;
  }

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** The memory that messages may still borrow. */
  get spareBytes(): number {
    return shareMax.reserved * this.limits.fullBytes - this.bytes;
  }

  /** The holder must close the account when it ends. */
  open(holder: MemoryHolder, isArriving?: () => boolean): MemoryAccount {
    const account = new MemoryAccount(this, holder, isArriving);
    this.accounts.add(account);
    return account;
  }

  remove(account: MemoryAccount): void {
    this.accounts.delete(account);
    if (this.waiting.delete(account)) this.scheduleResume();
    if (this.accounts.size > 0) return;
    this.timer?.cancel();
    this.timer = undefined;
  }

  /** See {@link MemoryAccount.request}. */
  request(account: MemoryAccount, restBytes: number): number {
    const { waitBytes } = this.limits;
    if (account.reservedBytes > 0 || this.bytes + restBytes <= waitBytes) return restBytes;
    const isKnown = Number.isFinite(restBytes);
    if (isKnown && this.reserve(account, restBytes)) return restBytes;
    account.firstCheck ??= this.checks;
    this.lastYoungCheck = Math.max(this.lastYoungCheck, account.firstCheck + youngChecks);
    this.scheduleCheck();
    if (this.isYoung(account) && this.hasMemoryForStep()) {
      this.stepping.add(account);
      return Math.min(restBytes, stepBytes);
    }
    if (!isKnown && this.reserve(account, waitBytes)) return restBytes;
    this.hasQueue = true;
    this.wait(account);
    return 0;
  }

  /** Borrowed memory does not count as young, because slow clients behind a proxy would then delay fast clients. */
  private hasMemoryForStep(): boolean {
    const { fullBytes } = this.limits;
    const bytes = this.bytes + this.stepping.size * stepBytes;
    if (this.borrowedBytes > 0 && bytes > shareMax.besideBorrowed * fullBytes) return false;
    return bytes - this.reservedBytes - this.borrowedBytes <= shareMax.young * fullBytes;
  }

  private isYoung({ firstCheck }: MemoryAccount): boolean {
    return firstCheck !== undefined && this.checks - firstCheck < youngChecks;
  }

  endSteps(account: MemoryAccount): void {
    this.stepping.delete(account);
  }

  /** One message can always continue. Otherwise none could after many messages have started. */
  private reserve(account: MemoryAccount, bytes: number): boolean {
    const { waitBytes, fullBytes } = this.limits;
    const bytesMax = Math.max(2 * waitBytes, Math.min(2 * waitBytes + this.slowBytes, shareMax.besideSlow * fullBytes));
    const fits = this.reservedBytes + bytes <= bytesMax && bytes <= this.spareBytes;
    if (this.hasQueue || (this.reservedBytes > 0 && !fits)) return false;
    account.reservedBytes = bytes;
    this.reservedBytes += bytes;
    return true;
  }

  unreserve(account: MemoryAccount): void {
    this.reservedBytes -= account.reservedBytes;
    if (account.arrivingChecks >= youngChecks) this.slowBytes -= account.reservedBytes;
    account.arrivingChecks = 0;
    account.reservedBytes = 0;
    if (this.waiting.size > 0) this.scheduleResume();
  }

  wait(account: MemoryAccount): false {
    this.waiting.add(account);
    this.scheduleCheck();
    return false;
  }

  changed(bytes: number): void {
    this.bytes += bytes;
    const { fullBytes } = this.limits;
    if (this.bytes > fullBytes) this.scheduleCheck();
    else this.wasFull = false;
    if (bytes < 0 ? this.waiting.size > 0 : this.bytes > shareMax.excess * fullBytes) this.scheduleResume();
  }

  /** The decision comes later, because a complete response is released just before it is counted as unsent. */
  scheduleResume(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(() => {
      if (this.bytes > shareMax.excess * this.limits.fullBytes) this.disconnectLargest();
      const { waiting } = this;
      [this.waiting, this.hasQueue, this.isScheduled] = [new Set(), false, false];
      for (const { holder } of waiting) holder.resume();
    });
  }

  private scheduleCheck(): void {
    // The check runs after the data that has arrived meanwhile, because a blocked event loop is no fault of a client.
    this.timer ??= this.clock.setTimer(checkEveryMs, () => this.clock.defer(() => this.check()));
  }

  private check(): void {
    this.timer = undefined;
    const nowMs = this.clock.nowMs();
    for (const account of this.waiting.size > 0 ? this.accounts : []) {
      const isInWay = account.bytes > smallBytes || account.reservedBytes > 0;
      if (isInWay && nowMs - account.holder.stalledSinceMs() >= stallMs) this.disconnect(account);
    }
    if (this.waiting.size > 0) this.countSlowReservations();
    if (this.wasFull) this.disconnectLargest();
    this.wasFull = this.bytes > this.limits.fullBytes;
    if (++this.checks < this.lastYoungCheck || this.waiting.size > 0 || this.wasFull) this.scheduleCheck();
    for (const account of this.stepping) if (!this.isYoung(account)) this.endSteps(account);
  }

  private countSlowReservations(): void {
    const formerBytes = this.slowBytes;
    this.slowBytes = 0;
    for (const account of this.accounts) {
      const isArriving = account.reservedBytes > 0 && account.isArriving?.() === true;
      account.arrivingChecks = isArriving ? account.arrivingChecks + 1 : 0;
      if (account.arrivingChecks >= youngChecks) this.slowBytes += account.reservedBytes;
    }
    if (this.slowBytes > formerBytes) this.scheduleResume();
  }

  private disconnectLargest(): void {
    for (const account of [...this.accounts].sort((a, b) => b.bytes - a.bytes)) {
      if (this.bytes <= this.limits.fullBytes) return;
      this.disconnect(account);
    }
  }

  private disconnect(account: MemoryAccount): void {
    this.onDisconnect(account.holder.address);
    account.close();
    account.holder.disconnect();
  }
}

/** Lets the long requests of a connection ask for memory one by one. The account of the connection counts the bytes. */
export function admissionTo(memory: SharedMemory, holder: MemoryHolder): SharedAdmission {
  const name = holder.address.replace(/:\d+$/, '');
  const entry = memory.hosts.getOrInsertComputed(name, () => ({ host: new PeerHost(), connections: 0 }));
  entry.connections++;
  return {
    get isTight() {
      return memory.isTight;
    },
    get hasWaiting() {
      return memory.hasWaiting;
    },
    get spareBytes() {
      return memory.spareBytes;
    },
    spareBytesMax: shareMax.reserved * memory.limits.fullBytes,
    host: entry.host,
    open: (isArriving) => memory.open(holder, isArriving),
    resumeAll: () => memory.scheduleResume(),
    close() {
      if (--entry.connections === 0) memory.hosts.delete(name);
    },
  };
}
