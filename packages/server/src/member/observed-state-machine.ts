import type { ErrorSymbol } from '@quorate/api';
import type { Entry } from '@quorate/raft';
import type { StateMachine } from '@quorate/replica/core';
import type { ApplyResult } from '@quorate/state-machine';

/** Receives each applied entry, with the error if it was rejected. */
export type AppliedObserver = (entry: Entry, rejection: ErrorSymbol | undefined) => void;

/** Wraps a state machine so that `onApplied` receives each entry after it is applied. */
export function observeStateMachine(
  machine: StateMachine<ApplyResult>,
  onApplied: AppliedObserver,
): StateMachine<ApplyResult> {
  let current: Entry | undefined;
  const report = (result: ApplyResult | undefined) => {
    if (current !== undefined && !machine.isUnfinished) {
      onApplied(current, result?.kind === 'error' ? result.symbol : undefined);
    }
    return result;
  };
  return {
    get appliedIndex() {
      return machine.appliedIndex;
    },
    get isUnfinished() {
      return machine.isUnfinished;
    },
    get lastAppliedMs() {
      return machine.lastAppliedMs;
    },
    get idHigh() {
      return machine.idHigh;
    },
    get idLow() {
      return machine.idLow;
    },
    apply(entry, slice) {
      current = entry;
      return report(machine.apply(entry, slice));
    },
    resume: (slice) => report(machine.resume(slice)),
    applyConfChange(entry) {
      const applied = machine.applyConfChange(entry);
      onApplied(entry, undefined);
      return applied;
    },
    restore: (snapshot) => machine.restore(snapshot),
    batchApplied: () => machine.batchApplied(),
    whenDiskCaughtUp: () => machine.whenDiskCaughtUp(),
  };
}
