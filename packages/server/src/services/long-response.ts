import { type ErrorSymbol, errors, GrpcStatus } from '@quorate/api';
import {
  type ByteSource,
  collectBytes,
  hasCode,
  interceptReads,
  messageOf,
  type SliceShare,
  type Steps,
} from '@quorate/base';
import {
  brokenPinCode,
  brokenPinError,
  type Encoded,
  newDraft,
  partsOf,
  type ResponseDraft,
} from '@quorate/state-machine';
import { isDamagedPage } from '@quorate/storage';
import {
  type Call,
  GrpcStatusError,
  type MemoryAccount,
  metered,
  type SharedMemory,
  type StreamCall,
  type UnaryCall,
} from '@quorate/transport';
import type { PermissionCheck } from '../auth/access.ts';
import { addressOf } from '../calls/call-address.ts';
import { reportRefusal } from '../calls/call-refusals.ts';
import { damageErrorOf } from '../calls/damaged-pages.ts';
import { failCall, replyChunks, shortRequestBytes } from '../calls/responses.ts';
import type { MemberContext } from './member-context.ts';
import { ReadAhead } from './read-ahead.ts';

/** A response that holds less memory is covered by the limit for open calls. */
const uncountedBytesMax = shortRequestBytes;
/** Without a memory limit, responses move into memory only while all responses together are below this size. */
const aheadBytesMax = 256 * 1024 * 1024;

const leftBytesOf = (sources: readonly ReadAhead[]): number => sources.reduce((sum, one) => sum + one.leftBytes, 0);

export interface LongResponseDeps {
  readonly member: MemberContext;
  readonly memory: SharedMemory;
}

/**
 * Prepares a response in slices, and sends it as fast as the client reads (docs/decisions/0036). Its values stay in the
 * database. It counts what else it holds in the memory that all responses share.
 */
export class LongResponse<C extends Call> {
  readonly draft: ResponseDraft;
  /** The memory of the earlier messages of a stream that are not sent yet. The draft counts only the last one. */
  earlierBytes = 0;
  private readonly deps: LongResponseDeps;
  private readonly call: C;
  /** The call has changed the store, so its client must not repeat it after a failure. */
  private readonly isApplied: boolean;
  private account: MemoryAccount | undefined;
  private resume = () => {};
  private onWritable = () => {};
  /** The time of the last read, while the response waits for its client. */
  private readMs = Number.POSITIVE_INFINITY;
  private isMoving = false;
  private isClosed = false;
  private releaseGuard: (() => void) | undefined;

  /** @param applied the response to a write */
  constructor(deps: LongResponseDeps, call: C, applied?: ResponseDraft) {
    this.deps = deps;
    this.call = call;
    this.isApplied = applied !== undefined;
    this.draft = applied ?? newDraft(deps.member.memory.responseBytes);
    this.draft.pin.onBroken = () => this.failWith(brokenPinError());
  }

  /** Ends the call if its user loses the access to the response. Call it before the response waits. */
  guard(check: PermissionCheck): void {
    if (this.isClosed) return;
    this.releaseGuard ??= this.deps.member.access.guard(this.call, check, (symbol) =>
      this.fail(this.isApplied ? 'AppliedResponseDenied' : symbol),
    );
  }

  /**
   * Runs the steps that find the keys and their lengths, only as fast as there is memory.
   * @param isInWay tells whether the steps delay a compaction, which raises their share
   * @returns undefined if the call has ended
   */
  async prepare<Result>(
    steps: Steps<Result>,
    share?: SliceShare,
    isInWay = () => false,
  ): Promise<{ readonly value: Result } | undefined> {
    const { call } = this;
    let last: IteratorResult<unknown, Result> | undefined;
    call.onCancel(() => this.wake());
    try {
      while (!call.cancelled && !this.isClosed) {
        if (last?.done === true) return last;
        await this.deps.member.slices.run(
          (slice) =>
            metered(call, () => {
              do {
                if (call.cancelled || this.isClosed) break;
                if (this.count()?.mayGrow(true) === false) return this.whenResumed();
                last = steps.next();
              } while (last.done !== true && !slice.isOver());
              return undefined;
            }),
          share,
          { backlog: isInWay() ? 1 : 0 },
        );
      }
      steps.return(undefined as Result);
      this.close();
    } catch (error) {
      this.failWith(error);
    }
    return undefined;
  }

  private whenResumed(): Promise<void> {
    return new Promise((resolve) => {
      this.resume = resolve;
    });
  }

  private count(): MemoryAccount | undefined {
    const heldBytes = this.draft.size.heldBytes + this.earlierBytes;
    if (heldBytes > uncountedBytesMax && !this.isClosed) {
      this.account ??= this.deps.memory.open({
        address: this.call.peer.address,
        resume: () => this.resume(),
        stalledSinceMs: () => this.readMs,
        disconnect: () => this.fail(this.isApplied ? 'AppliedResponseAborted' : 'ResponseAborted'),
      });
    }
    this.account?.set(heldBytes);
    return this.account;
  }

  /** Sends the response of a unary call, and closes this object afterwards. */
  reply(this: LongResponse<UnaryCall>, parts: readonly Encoded[]): void {
    const { call } = this;
    const source = new ReadAhead(this.draft.pin.source(parts));
    this.draft.pin.onInWay = () => void this.moveIntoMemory([source]);
    const whole = (bytes: Uint8Array) => call.replyChunks([bytes]);
    void this.send(source, (one) => call.replySource?.(one), whole).then(() => this.close());
  }

  /** Tells whether the unread bytes of these sources fit into memory. */
  hasMemoryFor(sources: readonly ReadAhead[]): boolean {
    const { memory } = this.deps;
    return memory.bytes + leftBytesOf(sources) <= Math.min(memory.limits.waitBytes, aheadBytesMax);
  }

  /** Lets a compaction pass a slow reader, if there is memory for the sources. They are the rest of the response. */
  async moveIntoMemory(sources: readonly ReadAhead[]): Promise<void> {
    const { member } = this.deps;
    const { pin, size } = this.draft;
    if (sources.some((source) => source.isReopened) || !this.hasMemoryFor(sources)) return;
    [pin.onInWay, pin.followsClient, this.isMoving] = [undefined, false, true];
    size.heldBytes += leftBytesOf(sources);
    this.readMs = member.clock.nowMs();
    this.count();
    try {
      for (const steps of sources.map((source) => source.readRest(() => this.isClosed)))
        await member.slices.finishSteps(steps);
      pin.release();
    } catch (error) {
      this.failWith(error);
    }
  }

  /** Sends one message of a stream. @returns false if the call has ended */
  write(this: LongResponse<StreamCall>, source: ByteSource): Promise<boolean> {
    const { call } = this;
    return this.send(
      source,
      (one) => call.writeSource?.(one),
      (bytes) => call.writeChunks([bytes]),
    );
  }

  /** Resolves when the stream takes the next message, or has ended. */
  whenWritable(this: LongResponse<StreamCall>): Promise<void> | undefined {
    const { call } = this;
    if (call.hasCapacity()) return undefined;
    return new Promise((resolve) => {
      this.onWritable = resolve;
      call.onCancel(() => this.wake());
      call.onDrain(resolve);
    });
  }

  private wake(): void {
    this.resume();
    this.onWritable();
  }

  /** @param sendWhole serves a call that needs the message at once, for example to compress it */
  private async send(
    source: ByteSource,
    sendSource: (source: ByteSource) => boolean | undefined,
    sendWhole: (bytes: Uint8Array) => void,
  ): Promise<boolean> {
    const { member, memory } = this.deps;
    const account = this.count();
    // While slow readers fill the memory, the next response must wait for this reservation.
    if (memory.bytes <= memory.limits.fullBytes / 2) account?.finishMessage();
    let leftBytes = source.length;
    this.draft.pin.followsClient = true;
    const watched = interceptReads(source, (inner, bytesMax) => {
      if (this.account !== undefined) this.readMs = member.clock.nowMs();
      // A second source serves the first pass of the JSON gateway, which does not wait for the client.
      this.draft.pin.followsClient = inner === source && !this.isMoving;
      try {
        const bytes = inner.read(bytesMax);
        if (inner === source) leftBytes -= bytes.length;
        return bytes;
      } catch (error) {
        throw this.statusOf(error);
      }
    });
    this.readMs = member.clock.nowMs();
    const isSent = await new Promise<boolean>((resolve) => {
      if (sendSource({ ...watched, close: () => resolve(true), isRepeatable: !this.isApplied }) !== true)
        resolve(false);
    });
    try {
      if (!isSent && !this.call.cancelled) sendWhole(await member.slices.finishSteps(collectBytes(watched)));
    } catch (error) {
      this.failWith(error);
    }
    this.readMs = Number.POSITIVE_INFINITY;
    return leftBytes === 0 && !this.call.cancelled;
  }

  fail(symbol: ErrorSymbol): void {
    this.close();
    failCall(this.call, symbol);
  }

  /** Fails the call after an error of the store. */
  failWith(error: unknown): void {
    const { code, details } = this.statusOf(error);
    this.close();
    this.call.fail(code, details);
  }

  private statusOf(error: unknown): GrpcStatusError {
    if (error instanceof GrpcStatusError) return error;
    const { member } = this.deps;
    const status = (symbol: ErrorSymbol) => new GrpcStatusError(errors[symbol].sentCode, errors[symbol].message);
    if (isDamagedPage(error)) return status(this.isApplied ? 'AppliedResponseDamaged' : damageErrorOf(member));
    if (hasCode(error, brokenPinCode)) {
      const fields = { method: this.call.path, remote: addressOf(this.call) };
      member.logger.warn('ended a slow response, because the member cannot keep its revision', fields);
      reportRefusal(this.call, 'unread-responses');
      return status(this.isApplied ? 'AppliedResponseAborted' : 'ResponseAborted');
    }
    member.logger.error('failed to read a response', { method: this.call.path, error: messageOf(error) });
    return new GrpcStatusError(GrpcStatus.Unknown, messageOf(error));
  }

  close(): void {
    this.isClosed = true;
    this.releaseGuard?.();
    this.draft.pin.release();
    this.account?.close();
    this.wake();
  }
}

/** Sends the response to a write. A short one is copied at once. */
export function replyApplied(
  deps: LongResponseDeps,
  call: UnaryCall,
  draft: ResponseDraft,
  parts: readonly Encoded[],
): void {
  if (draft.size.inlineBytesLeft >= 0) {
    replyChunks(call, partsOf(parts) as Uint8Array[]);
    return;
  }
  const response = new LongResponse(deps, call, draft);
  // The member does not keep the request, so the loss of any permission to read ends the response.
  response.guard(deps.member.access.checkAdmin);
  response.reply(parts);
}
