import type { Clock, Timer } from '@quorate/base';
import type { CallOptions } from '../api.ts';
import { ReplicaError } from '../replica-error.ts';

const defaultTimeoutMs = 10_000;
const callsMax = 100_000;
/** Calls with the same timeout share a timer if they begin within this time. */
const groupMs = 1;

/** A call of the user, until it has a result. Only the first result counts. */
export class Call<Value> {
  readonly promise: Promise<Value>;
  isOver = false;
  mayBeApplied = false;
  /** Explains a timeout, if the call knows more than the node. */
  waitsFor: string | undefined;
  readonly signal: AbortSignal | undefined;
  private readonly onEnd: (call: Call<Value>) => void;
  private onValue!: (value: Value) => void;
  private onError!: (error: unknown) => void;

  constructor(signal: AbortSignal | undefined, onEnd: (call: Call<Value>) => void) {
    this.signal = signal;
    this.onEnd = onEnd;
    this.promise = new Promise((resolve, reject) => {
      this.onValue = resolve;
      this.onError = reject;
    });
  }

  resolve(value: Value): void {
    if (this.end()) this.onValue(value);
  }

  reject(error: unknown): void {
    if (this.end()) this.onError(error);
  }

  /** Rejects with an error that tells whether this call may have an effect. */
  fail({ code, message, cause }: Pick<ReplicaError, 'code' | 'message' | 'cause'>): void {
    this.reject(new ReplicaError(code, message, { cause, mayBeApplied: this.mayBeApplied }));
  }

  private end(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.onEnd(this);
    return true;
  }
}

type AnyCall = Pick<Call<unknown>, 'signal' | 'fail' | 'isOver' | 'waitsFor'>;

/**
 * Calls that time out together. One set of all calls would be simpler, but V8 keeps the former tables of a set until a
 * full collection, and with them every call.
 */
interface CallGroup {
  readonly timeoutMs: number;
  readonly beganMs: number;
  readonly timer: Timer | undefined;
  readonly calls: AnyCall[];
  readonly onEnd: (call: AnyCall) => void;
  waiting: number;
}

const aborted = ({ reason }: AbortSignal) =>
  new ReplicaError('replica/aborted', 'the call was aborted', { cause: reason });

/** Ends calls at their timeouts, by their signals, and when the node stops. */
export class Calls {
  private readonly clock: Clock;
  private readonly explain: () => string;
  private readonly groups = new Set<CallGroup>();
  private newest: CallGroup | undefined;
  private waiting = 0;
  /** Each signal gets one listener, because Node.js warns of more than ten. */
  private readonly bySignal = new Map<AbortSignal, { readonly calls: Set<AnyCall>; readonly abort: () => void }>();
  private failure: ReplicaError | undefined;

  /** @param explain returns the likely cause of a timeout */
  constructor(clock: Clock, explain: () => string) {
    this.clock = clock;
    this.explain = explain;
  }

  get size(): number {
    return this.waiting;
  }

  /** @throws ReplicaError if the call cannot begin */
  begin<Value>({ timeoutMs = defaultTimeoutMs, signal }: CallOptions): Call<Value> {
    if (this.failure !== undefined) throw this.failure;
    if (signal?.aborted) throw aborted(signal);
    if (this.waiting >= callsMax) throw new ReplicaError('replica/overloaded', `${callsMax} calls are waiting`);
    const group = this.groupFor(timeoutMs);
    const call = new Call<Value>(signal, group.onEnd);
    group.calls.push(call);
    group.waiting++;
    this.waiting++;
    if (signal !== undefined) this.watch(signal, call);
    return call;
  }

  /** Fails the waiting calls and all later ones. */
  failAll(error: ReplicaError): void {
    this.failure = error;
    for (const { calls } of this.groups) for (const call of [...calls]) call.fail(error);
  }

  private groupFor(timeoutMs: number): CallGroup {
    const { clock, newest } = this;
    const beganMs = clock.nowMs();
    if (newest?.timeoutMs === timeoutMs && beganMs - newest.beganMs < groupMs) return newest;
    const timer = Number.isFinite(timeoutMs) ? clock.setTimer(timeoutMs, () => this.expire(group)) : undefined;
    const onEnd = (call: AnyCall) => this.remove(group, call);
    const group: CallGroup = { timeoutMs, beganMs, timer, calls: [], onEnd, waiting: 0 };
    this.groups.add(group);
    this.newest = group;
    return group;
  }

  private expire({ calls, timeoutMs }: CallGroup): void {
    for (const call of calls.filter(({ isOver }) => !isOver)) {
      const message = `no result within ${timeoutMs} ms: ${call.waitsFor ?? this.explain()}`;
      call.fail({ code: 'replica/timeout', message });
    }
  }

  private watch(signal: AbortSignal, call: AnyCall): void {
    if (this.bySignal.get(signal)?.calls.add(call)) return;
    const calls = new Set([call]);
    const abort = () => {
      const error = aborted(signal);
      for (const each of calls) each.fail(error);
    };
    this.bySignal.set(signal, { calls, abort });
    signal.addEventListener('abort', abort);
  }

  private remove(group: CallGroup, call: AnyCall): void {
    this.waiting--;
    if (--group.waiting === 0) {
      group.timer?.cancel();
      group.calls.length = 0;
      this.groups.delete(group);
      if (this.newest === group) this.newest = undefined;
    }
    const { signal } = call;
    if (signal === undefined) return;
    const watched = this.bySignal.get(signal);
    watched?.calls.delete(call);
    if (watched?.calls.size !== 0) return;
    this.bySignal.delete(signal);
    signal.removeEventListener('abort', watched.abort);
  }
}
