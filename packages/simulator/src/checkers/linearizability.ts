/** A call with the times at which its client sent the request and received the response. */
export interface Call<Operation> {
  readonly operation: Operation;
  readonly invokedMs: number;
  /** Infinity for a pending call: it has no response and may take effect at any time after its beginning, or never. */
  readonly returnedMs: number;
  /** Tells whether a pending call may take effect any number of times. */
  readonly isRepeatable?: boolean;
  /** The search tries pending calls with smaller numbers first. The default is 0. */
  readonly rank?: number;
}

/** The sequential object that the calls operate on. Its states are immutable. */
export interface SequentialModel<State, Operation> {
  readonly initial: State;
  /**
   * Returns the possible states after the operation with its response; none when the operation is impossible in this
   * state.
   */
  step(state: State, operation: Operation): readonly State[];
  /** Returns equal numbers for equal states. */
  hash(state: State): number;
  equals(a: State, b: State): boolean;
}

export type Verdict<Operation> =
  | { readonly kind: 'linearizable'; readonly steps: number }
  /**
   * No order explains the first `responses` responses, of which `last` is the last one. One response fewer has an
   * order.
   */
  | { readonly kind: 'violation'; readonly steps: number; readonly responses: number; readonly last: Call<Operation> }
  /** The search found no order within this number of steps, but one may exist. */
  | { readonly kind: 'undecided'; readonly steps: number };

/**
 * Checks whether concurrent calls can be put in one order, each at a time between its beginning and its response, in
 * which a sequential object returns the same responses. This is the search of Wing and Gong with the cache of Lowe
 * ("Testing for linearizability", 2017), as in Porcupine. A list contains the beginnings and responses in the order of
 * time. The search lifts the calls that it has ordered out of the list. The next call may be any that begins before the
 * first response that remains. The search visits each set of ordered calls with the same state only once.
 *
 * Pending calls are not in the list. The search tries them last, because most histories have an order without most of
 * them.
 *
 * @param stepsMax the maximum number of calls to the model. The limit counts steps, not time, so that a run can be
 * repeated.
 */
export function checkLinearizability<State, Operation>(
  model: SequentialModel<State, Operation>,
  calls: readonly Call<Operation>[],
  stepsMax: number,
): Verdict<Operation> {
  const whole = searchOrder(model, calls, stepsMax);
  let { steps } = whole;
  if (whole.kind !== 'none') return { kind: whole.kind, steps };
  // Every prefix of a linearizable history is linearizable, so a binary search finds the first response without an
  // order.
  const completed = calls
    .filter(({ returnedMs }) => returnedMs !== Infinity)
    .sort((a, b) => a.returnedMs - b.returnedMs);
  let good = 0;
  let bad = completed.length;
  while (bad - good > 1) {
    const middle = (good + bad) >> 1;
    const part = searchOrder(model, prefix(calls, completed, middle), stepsMax);
    steps += part.steps;
    if (part.kind === 'none') bad = middle;
    else good = middle;
  }
  return { kind: 'violation', steps, responses: bad, last: completed[bad - 1] as Call<Operation> };
}

/** Searches for an order; does not find the reason when there is none. */
export function searchOrder<State, Operation>(
  model: SequentialModel<State, Operation>,
  calls: readonly Call<Operation>[],
  stepsMax: number,
): { readonly kind: 'linearizable' | 'none' | 'undecided'; readonly steps: number } {
  const search = new Search(model, calls, stepsMax);
  const result = search.run();
  const { steps } = search;
  return { kind: result === undefined ? 'undecided' : result ? 'linearizable' : 'none', steps };
}

/** Returns the history up to a response. Calls that are still running there become pending. */
function prefix<Operation>(
  calls: readonly Call<Operation>[],
  completed: readonly Call<Operation>[],
  count: number,
): Call<Operation>[] {
  const kept = new Set(completed.slice(0, count));
  const endMs = completed[count - 1]?.returnedMs ?? 0;
  return calls
    .filter(({ invokedMs }) => invokedMs <= endMs)
    .map((call) => (kept.has(call) ? call : { ...call, returnedMs: Infinity }));
}

/** A call that the search orders next: the event of a call in the list, or -1 - index of a pending call. */
type Candidate = number;
const none: Candidate = Number.MIN_SAFE_INTEGER;

interface Frame<State> {
  readonly candidate: Candidate;
  /** The states that the candidate may lead to, and the index of the chosen one. */
  readonly states: readonly State[];
  readonly at: number;
  /** The state before the candidate. */
  readonly state: State;
}

class Search<State, Operation> {
  private readonly model: SequentialModel<State, Operation>;
  private readonly stepsMax: number;
  steps = 0;
  /** Completed calls, in the order of their beginnings. */
  private readonly calls: Call<Operation>[];
  /**
   * The linked list. Event 0 is the head and the last event the tail; each other event is the beginning or the response
   * of the call in `callOf`.
   */
  private readonly callOf: Int32Array;
  private readonly isResponse: Uint8Array;
  private readonly next: Int32Array;
  private readonly previous: Int32Array;
  private readonly responseOf: Int32Array;
  private readonly isLifted: Uint8Array;
  private liftedCount = 0;
  /** Pending calls, in the order in which the search tries them. */
  private readonly pending: Call<Operation>[];
  private readonly isPendingLifted: Uint8Array;
  private pendingKey = '';
  private state: State;
  private readonly frames: Frame<State>[] = [];
  private readonly seen = new Map<number, { readonly key: string; readonly state: State }[]>();

  constructor(model: SequentialModel<State, Operation>, calls: readonly Call<Operation>[], stepsMax: number) {
    this.model = model;
    this.stepsMax = stepsMax;
    this.state = model.initial;
    const sorted = [...calls].sort((a, b) => a.invokedMs - b.invokedMs);
    this.calls = sorted.filter(({ returnedMs }) => returnedMs !== Infinity);
    this.pending = sorted.filter(({ returnedMs }) => returnedMs === Infinity);
    this.pending.sort((a, b) => (a.rank ?? 0) - (b.rank ?? 0));
    this.isPendingLifted = new Uint8Array(this.pending.length);
    this.isLifted = new Uint8Array(this.calls.length);
    this.responseOf = new Int32Array(this.calls.length);
    const count = 2 * this.calls.length + 2;
    this.callOf = new Int32Array(count);
    this.isResponse = new Uint8Array(count);
    this.next = new Int32Array(count);
    this.previous = new Int32Array(count);
    this.link();
  }

  /** At the same time beginnings come before responses, because such calls may overlap. */
  private link(): void {
    const events = this.calls.flatMap(({ invokedMs, returnedMs }, call) => [
      { call, isResponse: 0, atMs: invokedMs },
      { call, isResponse: 1, atMs: returnedMs },
    ]);
    events.sort((a, b) => a.atMs - b.atMs || a.isResponse - b.isResponse);
    events.forEach(({ call, isResponse }, i) => {
      this.callOf[i + 1] = call;
      this.isResponse[i + 1] = isResponse;
      if (isResponse === 1) this.responseOf[call] = i + 1;
    });
    for (let i = 0; i < this.next.length; i++) {
      this.next[i] = i + 1;
      this.previous[i] = i - 1;
    }
  }

  /** Returns undefined when the search reaches its step limit. */
  run(): boolean | undefined {
    let candidate: Candidate = this.first();
    for (;;) {
      if (this.liftedCount === this.calls.length) return true;
      if (candidate === none) {
        const frame = this.frames.pop();
        if (frame === undefined) return false;
        this.unlift(frame.candidate);
        this.state = frame.state;
        const isEntered = this.enter(frame.candidate, frame.states, frame.at + 1);
        candidate = isEntered ? this.first() : this.after(frame.candidate);
        continue;
      }
      if (this.steps === this.stepsMax) return undefined;
      this.steps += 1;
      const states = this.model.step(this.state, this.callAt(candidate).operation);
      candidate = this.enter(candidate, states, 0) ? this.first() : this.after(candidate);
    }
  }

  /** Orders the candidate next, with its first state that the search has not seen after the same set of calls. */
  private enter(candidate: Candidate, states: readonly State[], from: number): boolean {
    if (from >= states.length) return false;
    this.lift(candidate);
    const key = this.keyOfLifted();
    for (let at = from; at < states.length; at++) {
      const state = states[at] as State;
      if (this.isSeen(key, state)) continue;
      this.frames.push({ candidate, states, at, state: this.state });
      this.state = state;
      return true;
    }
    this.unlift(candidate);
    return false;
  }

  private isSeen(key: string, state: State): boolean {
    const hash = this.model.hash(state);
    const entries = this.seen.get(hash);
    if (entries === undefined) {
      this.seen.set(hash, [{ key, state }]);
      return false;
    }
    if (entries.some((entry) => entry.key === key && this.model.equals(entry.state, state))) return true;
    entries.push({ key, state });
    return false;
  }

  /** Encodes the set of ordered calls briefly: the first call that is not ordered, and the ordered calls after it. */
  private keyOfLifted(): string {
    const first =
      this.liftedCount === this.calls.length ? this.liftedCount : (this.callOf[this.next[0] as number] as number);
    let key = `${first}`;
    let remaining = this.liftedCount - first;
    for (let call = first + 1; remaining > 0; call++) {
      if (this.isLifted[call] === 0) continue;
      key += `,${call}`;
      remaining -= 1;
    }
    return this.pendingKey === '' ? key : `${key};${this.pendingKey}`;
  }

  private first(): Candidate {
    const event = this.next[0] as number;
    return event === this.next.length - 1 ? none : event;
  }

  private after(candidate: Candidate): Candidate {
    if (candidate < 0) return this.pendingFrom(-candidate);
    const event = this.next[candidate] as number;
    return this.isResponse[event] === 0 ? event : this.pendingFrom(0);
  }

  /** Returns the next pending call that began before the first response in the list. */
  private pendingFrom(from: number): Candidate {
    if (from >= this.pending.length) return none;
    let event = this.next[0] as number;
    while (this.isResponse[event] === 0) event = this.next[event] as number;
    const limitMs = this.calls[this.callOf[event] as number]?.returnedMs ?? 0;
    for (let i = from; i < this.pending.length; i++) {
      if (this.isPendingLifted[i] === 0 && (this.pending[i] as Call<Operation>).invokedMs <= limitMs) return -1 - i;
    }
    return none;
  }

  private callAt(candidate: Candidate): Call<Operation> {
    const call = candidate < 0 ? this.pending[-1 - candidate] : this.calls[this.callOf[candidate] as number];
    return call as Call<Operation>;
  }

  private lift(candidate: Candidate): void {
    if (candidate < 0) {
      this.setPendingLifted(-1 - candidate, 1);
      return;
    }
    const call = this.callOf[candidate] as number;
    this.isLifted[call] = 1;
    this.liftedCount += 1;
    for (const event of [candidate, this.responseOf[call] as number]) {
      this.next[this.previous[event] as number] = this.next[event] as number;
      this.previous[this.next[event] as number] = this.previous[event] as number;
    }
  }

  /** Undoes the last `lift`: the events return between the neighbours that they still refer to. */
  private unlift(candidate: Candidate): void {
    if (candidate < 0) {
      this.setPendingLifted(-1 - candidate, 0);
      return;
    }
    const call = this.callOf[candidate] as number;
    this.isLifted[call] = 0;
    this.liftedCount -= 1;
    for (const event of [this.responseOf[call] as number, candidate]) {
      this.next[this.previous[event] as number] = event;
      this.previous[this.next[event] as number] = event;
    }
  }

  private setPendingLifted(index: number, value: 0 | 1): void {
    if (this.pending[index]?.isRepeatable) return;
    this.isPendingLifted[index] = value;
    const lifted: number[] = [];
    for (let i = 0; i < this.isPendingLifted.length; i++) if (this.isPendingLifted[i] === 1) lifted.push(i);
    this.pendingKey = lifted.join();
  }
}
