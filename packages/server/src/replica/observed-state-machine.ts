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
  return {
    get appliedIndex() {
      return machine.appliedIndex;
    },
    apply(entry, slice) {
      const applied = machine.apply(entry, slice);
      if (applied !== 'unfinished')
        onApplied(entry, applied?.result.kind === 'error' ? applied.result.symbol : undefined);
      return applied;
    },
    applyConfChange(entry) {
      const applied = machine.applyConfChange(entry);
      onApplied(entry, undefined);
      return applied;
    },
    restore: (snapshot) => machine.restore(snapshot),
    batchApplied: () => machine.batchApplied(),
    whenDiskCaughtUp: () => machine.whenDiskCaughtUp?.(),
    isDiskStalled: () => machine.isDiskStalled?.() === true,
  };
}
