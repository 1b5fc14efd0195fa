import type { CallRecord, TimedEntry } from '../history/history.ts';
import type { AuthState } from '../model/auth-model.ts';
import type { ModelState } from '../model/state.ts';
import { Replay } from './replay.ts';

/** The state of the model after an entry. */
export interface AppliedState {
  /** The time at which the first member applied the entry. */
  readonly appliedMs: number;
  readonly store: ModelState;
  readonly auth: AuthState;
}

/** Holds the state of the model after each entry of the log, and finds the states that a call may have seen. */
export class Timeline {
  readonly replay = new Replay();
  /** The position of a state is the index of its entry. */
  readonly states: AppliedState[] = [];

  constructor(log: readonly TimedEntry[]) {
    const { replay, states } = this;
    const addState = (appliedMs: number) =>
      states.push({ appliedMs, store: replay.model.state, auth: replay.auth.state });
    addState(Number.NEGATIVE_INFINITY);
    for (const entry of log) {
      replay.addEntry(entry);
      addState(entry.appliedMs);
    }
  }

  /**
   * Returns the newest state before a call. A linearizable call sees no older state, because its entry is committed.
   */
  before({ invokedMs }: CallRecord): AppliedState {
    return this.states.findLast(({ appliedMs }) => appliedMs < invokedMs) as AppliedState;
  }

  /** Returns the states that a linearizable call may have seen or created. */
  during(call: CallRecord): AppliedState[] {
    const later = this.states.filter(({ appliedMs }) => appliedMs >= call.invokedMs && appliedMs <= call.returnedMs);
    return [this.before(call), ...later];
  }
}
