import { type ErrorSymbol, errorSymbolOf, GrpcStatus } from '@quorate/api';
import { backoffMs, nextBelow, type Timer } from '@quorate/base';
import type { RequestMetadata, UnaryCallback, Unprocessed } from '@quorate/transport';
import { whenAborted } from '../cancel-signal.ts';
import { ClosedError, EtcdError, errorOfStatus, UnavailableError, UnknownOutcomeError } from '../errors.ts';
import type { Waiter } from './balancer.ts';
import type { CallerParts, CallPolicy, RepeatableCallOptions } from './call-types.ts';
import type { EndpointConnection, Movable } from './endpoint-connection.ts';
import { failureOf, isEndpointFailure } from './failure.ts';

export interface UnaryRequest {
  readonly path: string;
  readonly request: Uint8Array;
  readonly policy: CallPolicy;
  readonly options: RepeatableCallOptions;
}

/** The pause before the next attempt, when all endpoints have had one. It doubles up to the maximum. */
const retryMsMin = 20;
const retryMsMax = 500;
/** A call fails if the servers reject this number of new tokens, or if the token function fails so often. */
const tokensMax = 3;

/** What a call waits for. */
type Attempt =
  | { readonly name: 'waiting'; readonly stop: () => void; readonly timer: Timer }
  | { readonly name: 'sent'; readonly cancel: () => void }
  | { readonly name: 'none' };

const noAttempt: Attempt = { name: 'none' };

/** A unary call, with all attempts that it needs. */
export class UnaryCall implements Waiter, Movable {
  private readonly parts: CallerParts;
  private readonly request: UnaryRequest;
  private readonly resolve: (response: Uint8Array) => void;
  private readonly reject: (error: unknown) => void;
  private readonly timeoutMs: number;
  /** The number of watches that the program has begun before this write; 0 for other calls. */
  private readonly earlierWatches: number;
  private deadlineMs = 0;
  private attempt: Attempt = noAttempt;
  private attempts = 0;
  private rejectedTokens = 0;
  private isFinished = false;
  /** A server may have applied the write in an earlier attempt. */
  private isUncertain = false;
  private lastProblem = '';
  private repeatMs: number | undefined;
  private repeatTimer: Timer | undefined;
  private removeAbort: (() => void) | undefined;

  constructor(
    parts: CallerParts,
    request: UnaryRequest,
    resolve: (response: Uint8Array) => void,
    reject: (error: unknown) => void,
  ) {
    this.parts = parts;
    this.request = request;
    this.resolve = resolve;
    this.reject = reject;
    this.timeoutMs = request.options.timeoutMs ?? parts.defaultTimeoutMs;
    this.earlierWatches = request.policy.isWrite && request.policy.needsLeader ? parts.beginnings.count : 0;
    this.repeatMs = request.policy.repeatMs;
  }

  get needsLeader(): boolean {
    return this.request.policy.needsLeader;
  }

  get onSlowEndpoint(): Movable['onSlowEndpoint'] {
    return this.request.policy.isWrite ? 'stays' : 'moves';
  }

  /** @throws ClosedError */
  start(): void {
    this.parts.calls.begin(this.request.path);
    const { signal, sendByMs } = this.request.options;
    if (signal !== undefined) this.removeAbort = whenAborted(signal, (reason) => this.fail(reason));
    if (this.isFinished) return;
    this.deadlineMs = sendByMs ?? this.parts.clock.nowMs() + this.timeoutMs;
    if (sendByMs === undefined) this.tryAgain(this.timeoutMs);
    else this.resume();
  }

  /** @param remainingMs the time until the deadline */
  private tryAgain(remainingMs: number): void {
    const { balancer, tokens, beginnings } = this.parts;
    const { current } = balancer;
    if (current === undefined) {
      this.wait(balancer.wait(this), remainingMs);
      return;
    }
    const metadata = tokens.current(this.request.policy.needsLeader);
    if (metadata === undefined) this.waitForToken(remainingMs);
    else if (beginnings.isPending(this.earlierWatches)) this.waitForWatches(remainingMs);
    else this.send(current, metadata, remainingMs);
  }

  /** Waits for a connection, a token or the next attempt. @param stop ends the waiting */
  private wait(stop: () => void, remainingMs: number): void {
    // A balancer that was closed has no connection and gets none.
    if (this.isFinished) return;
    const timer = this.parts.clock.setTimer(remainingMs, () => this.expire());
    this.attempt = { name: 'waiting', stop, timer };
  }

  private stopWaiting(): void {
    const { attempt } = this;
    this.attempt = noAttempt;
    if (attempt.name !== 'waiting') return;
    attempt.timer.cancel();
    attempt.stop();
  }

  private resume(): void {
    this.stopWaiting();
    const remainingMs = this.deadlineMs - this.parts.clock.nowMs();
    if (remainingMs > 0) this.tryAgain(remainingMs);
    else this.expire();
  }

  onConnection(): void {
    this.resume();
  }

  onUnreachable(error: UnavailableError): void {
    this.fail(error);
  }

  onClosed(): void {
    this.failWith(new ClosedError());
  }

  private waitForWatches(remainingMs: number): void {
    const stop = this.parts.beginnings.wait(this.earlierWatches, () => this.resume());
    this.wait(stop, remainingMs);
  }

  private waitForToken(remainingMs: number): void {
    let isStopped = false;
    this.wait(() => {
      isStopped = true;
    }, remainingMs);
    this.parts.tokens.renewed().then(
      () => {
        if (!isStopped) this.resume();
      },
      (error: unknown) => {
        if (isStopped) return;
        this.stopWaiting();
        this.lastProblem = `the client cannot get a token: ${error}`;
        if (error instanceof EtcdError || ++this.rejectedTokens >= tokensMax) this.failWith(error);
        else this.pause(backoffMs(retryMsMin, this.rejectedTokens + 1, Number.POSITIVE_INFINITY));
      },
    );
  }

  private send(connection: EndpointConnection, metadata: RequestMetadata, remainingMs: number): void {
    const { path, request, policy, options } = this.request;
    const timeoutMs = options.sendByMs === undefined ? remainingMs : this.timeoutMs;
    const number = ++this.attempts;
    const sentMs = this.parts.clock.nowMs();
    connection.pendingCalls++;
    this.parts.tokens.sent(connection);
    if (policy.isRepeatable) connection.movables.add(this);
    const onEnd: UnaryCallback = (code, message, response, unprocessed) => {
      if (policy.isRepeatable) connection.movables.delete(this);
      connection.callEnded();
      this.parts.balancer.onCallEnded(connection, path, request.length + (response?.length ?? 0), sentMs);
      if (response !== null || code === GrpcStatus.Unauthenticated) this.parts.tokens.responded(connection);
      // The call may have moved to another connection, or have failed.
      if (this.isFinished || number !== this.attempts) return;
      this.attempt = noAttempt;
      this.repeatTimer?.cancel();
      if (response === null) this.onFailure(connection, metadata, code, message, unprocessed);
      else this.succeed(response);
    };
    const call = connection.channel.unaryCallback(path, request, { timeoutMs, metadata }, onEnd);
    this.attempt = { name: 'sent', cancel: () => call.abandon(GrpcStatus.Canceled, 'context canceled') };
    this.parts.balancer.onCallStarted();
    if (this.repeatMs === undefined) return;
    this.repeatTimer = this.parts.clock.setTimer(this.repeatMs, () =>
      this.move('the member does not complete the write'),
    );
    this.repeatMs *= 2;
  }

  move(problem: string): void {
    const { attempt } = this;
    if (attempt.name !== 'sent') return;
    this.attempt = noAttempt;
    this.repeatTimer?.cancel();
    // The callback of the abandoned attempt does nothing.
    this.attempts++;
    attempt.cancel();
    this.lastProblem = problem;
    this.noteLoss();
    // The balancer has no other connection before it returns from the method that calls this one.
    this.pause(0);
  }

  private onFailure(
    connection: EndpointConnection,
    metadata: RequestMetadata,
    code: number,
    text: string,
    unprocessed: Unprocessed | undefined,
  ): void {
    const message = connection.closeReason ?? text;
    this.lastProblem = message;
    const { tokens, balancer, clock } = this.parts;
    // If authentication has begun since the client asked for a token, the server has used the name in the certificate.
    const lacksToken =
      code === GrpcStatus.PermissionDenied && tokens.canRenew && !metadata.some(([name]) => name === 'token');
    const failure = lacksToken ? 'token' : failureOf(code, message, unprocessed);
    if (failure === 'final') {
      this.failWith(errorOfStatus(code, message));
    } else if (failure === 'token') {
      // The name in a certificate is rejected so, too, if a user has changed while the server processed the request.
      const canRetry = tokens.canRenew || errorSymbolOf(message) === 'ErrGRPCAuthOldRevision';
      if (!canRetry || ++this.rejectedTokens > tokensMax) {
        this.failWith(errorOfStatus(code, message));
        return;
      }
      tokens.reject(metadata);
      this.pause(0);
    } else if (failure === 'notProcessed') {
      balancer.avoid(connection, message);
      if (this.isAccepted(errorSymbolOf(message))) this.failWith(errorOfStatus(code, message));
      else this.pause(this.retryMs());
    } else {
      if (isEndpointFailure(code, message)) balancer.avoid(connection, message);
      this.noteLoss();
      if (clock.nowMs() >= this.deadlineMs) this.expire();
      else if (this.request.policy.isRepeatable) this.pause(this.retryMs());
      else this.fail(new UnknownOutcomeError(message, { code }));
    }
  }

  /** Tells whether an error of a server ends the call, although the request was not processed. */
  private isAccepted(symbol: ErrorSymbol | undefined): boolean {
    if (symbol === undefined) return false;
    // A learner stays one for long, so waiting does not help when all endpoints are learners.
    if (symbol === 'ErrGRPCNotSupportedForLearner') return this.attempts >= this.parts.balancer.urls.length;
    return this.request.policy.acceptsErrors === true;
  }

  private noteLoss(): void {
    this.isUncertain = this.request.policy.isWrite;
    const { policy, options } = this.request;
    if (policy.isRepeatable) this.parts.warnings.runCallback('the callback onRepeat', () => options.onRepeat?.());
  }

  /** Each endpoint gets an attempt at once. After that, the pauses grow. */
  private retryMs(): number {
    const further = this.attempts - this.parts.balancer.urls.length;
    if (further < 0) return 0;
    const limitMs = backoffMs(retryMsMin, further + 1, retryMsMax);
    return limitMs / 2 + nextBelow(this.parts.random, limitMs / 2);
  }

  private pause(delayMs: number): void {
    const remainingMs = this.deadlineMs - this.parts.clock.nowMs();
    if (remainingMs <= delayMs) {
      this.expire();
      return;
    }
    const timer = this.parts.clock.setTimer(delayMs, () => this.resume());
    this.attempt = { name: 'waiting', stop: () => {}, timer };
  }

  private expire(): void {
    const cause = this.parts.beginnings.isPending(this.earlierWatches) ? 'an earlier watch is not created yet: ' : '';
    const last = this.lastProblem
      ? { problem: this.lastProblem, endpoints: [] }
      : this.parts.balancer.describeProblems();
    const outage = { ...last, problem: cause + last.problem, isUnreachable: false };
    const message = `the call was not completed within ${this.timeoutMs} ms: ${outage.problem}`;
    this.failWith(new UnavailableError(message, { outage }));
  }

  /** Reports an error of the last attempt. */
  private failWith(error: unknown): void {
    if (!this.isUncertain) {
      this.fail(error);
      return;
    }
    const { message, code } = error instanceof EtcdError ? error : new EtcdError(String(error));
    this.fail(new UnknownOutcomeError(message, { code, cause: error }));
  }

  private succeed(response: Uint8Array): void {
    this.finish();
    this.resolve(response);
  }

  private fail(error: unknown): void {
    if (this.isFinished) return;
    this.finish();
    this.repeatTimer?.cancel();
    if (this.attempt.name === 'sent') this.attempt.cancel();
    this.stopWaiting();
    this.reject(error);
  }

  private finish(): void {
    this.isFinished = true;
    this.removeAbort?.();
    this.parts.calls.end();
  }
}
