import type { Clock, Timer } from '@quorate/base';
import type { CallOptions } from '../api.ts';
import { ReplicaError } from '../replica-error.ts';

const defaultTimeoutMs = 10_000;
const callsMax = 100_000;

/** A call of the user, until it has a result. Only the first result counts. */
export class Call<Value> {
  readonly promise: Promise<Value>;
  isOver = false;
  mayBeApplied = false;
  /** Explains a timeout, if the call knows more than the node. */
  waitsFor: string | undefined;
  timer: Timer | undefined;
  readonly signal: AbortSignal | undefined;
  private readonly onEnd: (call: Call<Value>) => void;
  private settle!: { resolve(value: Value): void; reject(error: unknown): void };

  constructor(signal: AbortSignal | undefined, onEnd: (call: Call<Value>) => void) {
    this.signal = signal;
    this.onEnd = onEnd;
    this.promise = new Promise((resolve, reject) => {
      this.settle = { resolve, reject };
    });
  }

  resolve(value: Value): void {
    if (this.end()) this.settle.resolve(value);
  }

  reject(error: unknown): void {
    if (this.end()) this.settle.reject(error);
  }

  /** Rejects with an error that tells whether this call may have an effect. */
  fail({ code, message, cause }: Pick<ReplicaError, 'code' | 'message' | 'cause'>): void {
    this.reject(new ReplicaError(code, message, { cause, mayBeApplied: this.mayBeApplied }));
  }

  private end(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.timer?.cancel();
    this.onEnd(this);
    return true;
  }
}

type AnyCall = Pick<Call<unknown>, 'signal' | 'fail'>;

const aborted = ({ reason }: AbortSignal) =>
  new ReplicaError('replica/aborted', 'the call was aborted', { cause: reason });

/** Ends calls at their timeouts, by their signals, and when the node stops. */
export class Calls {
  private readonly clock: Clock;
  private readonly explain: () => string;
  private readonly waiting = new Set<AnyCall>();
  /** Each signal gets one listener, because Node.js warns of more than ten. */
  private readonly bySignal = new Map<AbortSignal, { readonly calls: Set<AnyCall>; readonly abort: () => void }>();
  private failure: ReplicaError | undefined;

  /** @param explain returns the likely cause of a timeout */
  constructor(clock: Clock, explain: () => string) {
    this.clock = clock;
    this.explain = explain;
  }

  get size(): number {
    return this.waiting.size;
  }

  /** @throws ReplicaError if the call cannot begin */
  begin<Value>({ timeoutMs = defaultTimeoutMs, signal }: CallOptions): Call<Value> {
    if (this.failure !== undefined) throw this.failure;
    if (signal?.aborted) throw aborted(signal);
    if (this.waiting.size >= callsMax) throw new ReplicaError('replica/overloaded', `${callsMax} calls are waiting`);
    const call = new Call<Value>(signal, this.remove);
    this.waiting.add(call);
    if (signal !== undefined) this.watch(signal, call);
    if (timeoutMs === Number.POSITIVE_INFINITY) return call;
    call.timer = this.clock.setTimer(timeoutMs, () =>
      call.fail({
        code: 'replica/timeout',
        message: `no result within ${timeoutMs} ms: ${call.waitsFor ?? this.explain()}`,
      }),
    );
    return call;
  }

  /** Fails the waiting calls and all later ones. */
  failAll(error: ReplicaError): void {
    this.failure = error;
    for (const call of this.waiting) call.fail(error);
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

  private readonly remove = (call: AnyCall): void => {
    this.waiting.delete(call);
    const { signal } = call;
    if (signal === undefined) return;
    const watched = this.bySignal.get(signal);
    watched?.calls.delete(call);
    if (watched?.calls.size !== 0) return;
    this.bySignal.delete(signal);
    signal.removeEventListener('abort', watched.abort);
  };
}
