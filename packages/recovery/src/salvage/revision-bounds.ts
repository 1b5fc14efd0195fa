import type { Revisions } from './positions.ts';
import { wrongRoute } from './salvaged-log.ts';
import { Outcome, type Step, type Write } from './steps.ts';

/** The write may have been executed, and may have changed its key. */
export const isPossible = ({ step, branch }: Write): boolean =>
  (step.outcomes & branch) !== 0 && step.changes !== false;
/** The write has been executed. A deletion may have found no key. */
export const isCertain = ({ step, branch, kind }: Write): boolean => step.outcomes === branch && kind !== 'unknown';

/**
 * Knows between which bounds the revision was after each step. No entry records its revision, but each step raises the
 * revision by 0 or 1. So if two known revisions are as far apart as there are open steps between them, all those steps
 * have written. Each method only narrows what is possible.
 */
export class RevisionBounds {
  /** Counts the calls that have narrowed something. */
  progress = 0;
  /** The elements are for the step numbers. Element 0 is for the state before the first step. */
  private readonly lowest: Float64Array;
  private readonly highest: Float64Array;

  constructor(stepCount: number) {
    this.lowest = new Float64Array(stepCount + 1).fill(1);
    this.highest = new Float64Array(stepCount + 1).fill(Infinity);
  }

  after(number: number): Revisions {
    return { first: this.lowest[number] as number, last: this.highest[number] as number };
  }

  /** Returns the revisions that a step can have made, if it has written. Both bounds ascend with the steps. */
  of({ number }: Step): Revisions {
    const [before, after] = [this.after(number - 1), this.after(number)];
    return { first: Math.max(after.first, before.first + 1), last: Math.min(after.last, before.last + 1) };
  }

  /** @throws CodedError salvage/wrong-route, as all methods that narrow */
  narrow(number: number, first: number, last: number): void {
    const old = this.after(number);
    if (first <= old.first && last >= old.last) return;
    [this.lowest[number], this.highest[number]] = [Math.max(first, old.first), Math.min(last, old.last)];
    if (Math.max(first, old.first) > Math.min(last, old.last)) throw wrongRoute();
    this.progress++;
  }

  /** Notes that a write has made this revision. */
  pin({ step, branch }: Write, revision: number): void {
    this.keepOutcomes(step, branch);
    this.setChanges(step, true);
    this.narrow(step.number, revision, revision);
  }

  keepOutcomes(step: Step, outcomes: number): void {
    if ((step.outcomes & ~outcomes) === 0) return;
    step.outcomes &= outcomes;
    if (step.outcomes === 0) throw wrongRoute();
    this.progress++;
  }

  setChanges(step: Step, changes: boolean): void {
    if (step.changes === changes) return;
    if (step.changes !== undefined) throw wrongRoute();
    step.changes = changes;
    this.progress++;
  }

  /** Makes the outcomes of a step and the bounds before and after the step agree. */
  settle(step: Step): void {
    const { number } = step;
    let [putting, writing] = [0, step.wideBranches];
    for (const { kind, branch } of step.writes) {
      writing |= branch;
      if (kind === 'put') putting |= branch;
    }
    const [before, after, own] = [this.after(number - 1), this.after(number), this.of(step)];
    if ((step.outcomes & ~putting) === 0 || after.first > before.last) this.setChanges(step, true);
    if ((step.outcomes & writing) === 0 || own.first > own.last) this.setChanges(step, false);
    if (step.changes !== undefined) this.keepOutcomes(step, step.changes ? writing & ~Outcome.refused : ~putting);
    const [least, most] = [Number(step.changes === true), Number(step.changes !== false)];
    this.narrow(number, before.first + least, before.last + most);
    this.narrow(number - 1, after.first - most, after.last - least);
  }
}
