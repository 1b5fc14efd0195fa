import { etcdserverpb } from '@quorate/api';
import { firstPassing, overlaps, type Revisions } from './positions.ts';
import { isCertain, isPossible, type RevisionBounds } from './revision-bounds.ts';
import { type Comparison, type KnownRecord, type LoggedKey, Outcome, type Step, type Write } from './steps.ts';

const { CompareResult, CompareTarget } = etcdserverpb;

/** What the database shows besides its records. */
export interface Holes {
  /** Records may be missing in these ascending revisions. */
  readonly gaps: readonly Revisions[];
  readonly finished: number;
  readonly scheduled: number;
}

/** A key with a known value. */
export interface Present {
  /** The put, unless the value comes from a record. */
  readonly write: Write | undefined;
  readonly fingerprint: number;
  readonly lease: bigint;
  readonly mod: Revisions;
  readonly create: number | undefined;
  readonly version: number | undefined;
}

export interface KeyState {
  /** The state after the last certain write, or from the records. */
  last: Present | 'absent' | undefined;
  /** The step of that write. It is undefined if the state comes from the records. */
  lastStep: Step | undefined;
  /** No write can have followed. */
  isKnown: boolean;
  /** The key cannot have these mod revisions for a step with that permit, or for any step if it is undefined. */
  spent: { readonly mod: number; readonly permit: string | undefined; readonly since: number }[];
}

/** A conflict follows the winning transaction closely, so a key remembers only so many spent revisions. */
const spentMax = 8;

/** Returns the mod revision that a step needs a key to have, if that is its only condition. 0 means no key. */
export function expectedMod({ comparisons }: Step, key: LoggedKey): number | undefined {
  const [only] = comparisons;
  return comparisons.length === 1 && only?.key === key ? modIn(only) : undefined;
}

function modIn({ target, result, operand }: Comparison): number | undefined {
  if (result !== CompareResult.EQUAL || target === CompareTarget.VALUE || target === CompareTarget.LEASE)
    return undefined;
  return target === CompareTarget.MOD || operand === 0 ? Number(operand) : undefined;
}

/** Follows the keys through the steps in ascending order, and decides each comparison that their states allow. */
export class KeyStates {
  private readonly bounds: RevisionBounds;
  private readonly holes: Holes;
  private readonly states = new Map<LoggedKey, KeyState>();
  private readonly firstRevocation: Step | undefined;
  private lastRevocation = 0;

  constructor(bounds: RevisionBounds, holes: Holes, steps: readonly Step[]) {
    this.firstRevocation = steps.find(({ isRevocation }) => isRevocation);
    this.bounds = bounds;
    this.holes = holes;
  }

  /** Returns the state of a key after the step with this number, which is the last one that was visited. */
  of(key: LoggedKey, number: number): KeyState {
    let state = this.states.get(key);
    if (state === undefined) {
      const last = this.storedState(key, this.bounds.after(0)) ?? (this.wasAbsent(key) ? 'absent' : undefined);
      state = { last, lastStep: undefined, isKnown: last !== undefined, spent: [] };
      this.states.set(key, state);
    }
    const stored = this.storedState(key, this.bounds.after(number));
    if (stored !== undefined) [state.last, state.lastStep, state.isKnown] = [stored, undefined, true];
    return state;
  }

  visit(step: Step): void {
    const { bounds } = this;
    bounds.settle(step);
    const results = step.comparisons.map((comparison) => this.holds(comparison, step));
    if (results.includes(false)) bounds.keepOutcomes(step, ~Outcome.success);
    else if (!results.includes(undefined)) bounds.keepOutcomes(step, ~Outcome.failure);
    const writes = step.writes.map((write) => ({ write, state: this.of(write.key, step.number - 1) }));
    const effects = writes.map(({ write, state }) =>
      (step.outcomes & write.branch) === 0 ? false : hits(write, state),
    );
    if (writes.some(({ write }, i) => effects[i] && isCertain(write))) bounds.setChanges(step, true);
    if ((step.outcomes & step.wideBranches) === 0 && effects.every((one) => one === false))
      bounds.setChanges(step, false);
    bounds.settle(step);
    if (step.isRevocation) this.lastRevocation = step.number;
    for (const { write, state } of writes) this.apply(write, state);
  }

  private apply(write: Write, state: KeyState): void {
    const { step, key, kind, branch } = write;
    const [own, expected] = [this.bounds.of(step), branch === Outcome.success ? expectedMod(step, key) : undefined];
    // A key returns to the mod revision 0 by a deletion, and gets another one only from the put that has made it.
    const canMake = (mod: number) =>
      mod === 0 ? kind !== 'put' : own.first <= mod && mod <= own.last && mod > (expected ?? 0);
    if (isPossible(write)) state.spent = state.spent.filter(({ mod }) => !canMake(mod));
    // Either the key did not have the expected revision, or this step has replaced it. A refused step shows neither.
    const isJudged = (step.outcomes & Outcome.refused) === 0;
    if (expected !== undefined && (isJudged || step.permit !== undefined) && (expected > 0 || kind === 'put'))
      state.spent = [...state.spent, { mod: expected, permit: isJudged ? undefined : step.permit, since: step.number }];
    if (kind === 'put' && isCertain(write))
      state.spent = [...state.spent.filter(({ mod }) => mod > 0), { mod: 0, permit: undefined, since: step.number }];
    state.spent = state.spent.slice(-spentMax);
    if (kind === 'revoke' && isCertain(write)) {
      if (typeof state.last === 'object' && state.last.lease === write.lease && state.isKnown)
        [state.last, state.lastStep] = ['absent', step];
    } else if (isCertain(write)) {
      const before = state.isKnown ? state.last : expected === 0 ? 'absent' : undefined;
      state.last = kind === 'put' ? presentAfter(write, own, before) : 'absent';
      [state.lastStep, state.isKnown] = [step, true];
    } else if (isPossible(write) && hits(write, state) !== false) state.isKnown = false;
  }

  private holds(comparison: Comparison, step: Step): boolean | undefined {
    const { key, target, result, operand } = comparison;
    if (key === undefined) return undefined;
    const { last, isKnown, spent } = this.of(key, step.number - 1);
    const present = typeof last === 'object' ? last : undefined;
    if (isKnown && target === CompareTarget.VALUE) {
      if (present === undefined) return false;
      // Fingerprints have no order.
      const isOrdered = result === CompareResult.GREATER || result === CompareResult.LESS;
      return isOrdered ? undefined : satisfies(result, Number(present.fingerprint !== operand));
    }
    if (isKnown && target === CompareTarget.LEASE)
      return satisfies(result, Math.sign(Number((present?.lease ?? 0n) - BigInt(operand))));
    const expected = modIn(comparison);
    const isSpent = spent.some(
      // A revocation may have deleted a key whose lease is unknown.
      ({ mod, permit, since }) =>
        mod === expected && (permit ?? step.permit) === step.permit && (mod > 0 || since > this.lastRevocation),
    );
    // With a permit, the step has failed or was refused, and neither is a success.
    if (isSpent) return false;
    if (!isKnown)
      return expected !== undefined && expected > 0 && expected < (present?.mod.first ?? 0) ? false : undefined;
    const { first, last: highest } = present === undefined ? { first: 0, last: 0 } : rangeOf(present, target);
    const number = Number(operand);
    const signs = [first < number && -1, first <= number && number <= highest && 0, highest > number && 1];
    const answers = new Set(signs.flatMap((sign) => (sign === false ? [] : [satisfies(result, sign)])));
    return answers.size === 1 ? answers.has(true) : undefined;
  }

  /** Returns the state that the records prove for all these revisions. */
  private storedState({ records }: LoggedKey, { first, last }: Revisions): Present | 'absent' | undefined {
    const { gaps, finished, scheduled } = this.holes;
    const next = firstPassing(records, ({ revision }) => revision > first);
    const record = records[next - 1];
    if ((records[next]?.revision ?? Infinity) <= last || last === Infinity) return undefined;
    if (record === undefined) return first >= scheduled && !overlaps(gaps, 0, last) ? 'absent' : undefined;
    const { revision } = record;
    // A running compaction may have removed a later record and its tombstone.
    if (revision <= scheduled && finished < scheduled) return undefined;
    // A record that a finished compaction has left was current until that compaction. An old leaf in a gap proves less.
    const isHidden = overlaps(gaps, revision, revision) || overlaps(gaps, Math.max(revision, finished + 1), last);
    return isHidden ? undefined : stateOf(record);
  }

  /**
   * Tells whether a key cannot have existed before the first step. Its record would still be there, unless it is lost,
   * or unless a step has replaced it before the compaction.
   */
  private wasAbsent(key: LoggedKey): boolean {
    const { bounds, holes } = this;
    const start = bounds.after(0).last;
    if ((key.records[0]?.revision ?? Infinity) <= start || overlaps(holes.gaps, 0, start)) return false;
    const isEarly = (step: Step | undefined) => step !== undefined && bounds.of(step).first <= holes.scheduled;
    if (start === Infinity || isEarly(this.firstRevocation)) return false;
    return key.writes.every(({ step, branch }) => {
      const expected = branch === Outcome.success ? expectedMod(step, key) : undefined;
      return !isEarly(step) || expected === 0 || (expected ?? 0) > start;
    });
  }
}

function stateOf({ revision, fingerprint, create, version, lease }: KnownRecord): Present | 'absent' {
  if (fingerprint === undefined) return 'absent';
  return { write: undefined, fingerprint, lease, mod: { first: revision, last: revision }, create, version };
}

function presentAfter(write: Write, mod: Revisions, before: KeyState['last']): Present {
  const { fingerprint, lease } = write;
  if (before === 'absent')
    return { write, fingerprint, lease, mod, create: mod.first === mod.last ? mod.first : undefined, version: 1 };
  return { write, fingerprint, lease, mod, create: before?.create, version: before?.version && before.version + 1 };
}

/** Tells whether a write changes its key if it is executed. */
function hits({ kind, lease }: Write, { last, isKnown }: KeyState): boolean | undefined {
  if (kind === 'put') return true;
  if (kind === 'unknown' || !isKnown) return undefined;
  return typeof last === 'object' && (kind === 'delete' || last.lease === lease);
}

function rangeOf({ mod, create, version }: Present, target: number): Revisions {
  if (target === CompareTarget.MOD) return mod;
  const number = target === CompareTarget.CREATE ? create : version;
  return { first: number ?? 1, last: number ?? Infinity };
}

/** As in etcd, a comparison with an unknown operator holds. */
function satisfies(result: number, sign: number): boolean {
  if (result === CompareResult.EQUAL) return sign === 0;
  if (result === CompareResult.NOT_EQUAL) return sign !== 0;
  if (result === CompareResult.GREATER) return sign > 0;
  return result !== CompareResult.LESS || sign < 0;
}
