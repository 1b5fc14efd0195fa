import { expectedMod, type Holes, KeyStates } from './key-states.ts';
import { firstPassing, overlaps, type Revisions } from './positions.ts';
import { isCertain, isPossible, RevisionBounds } from './revision-bounds.ts';
import { wrongRoute } from './salvaged-log.ts';
import { type KnownRecord, type LoggedKey, Outcome, type Step, type Steps, type Write } from './steps.ts';

/** What a checkpoint shows about the steps that lead to it. */
export interface Clues extends Holes {
  /** The revision of the checkpoint. */
  readonly end: Revisions;
  /** The last put of a key that no step names. It is older than all steps. */
  readonly lastForeign: number;
}

/** Each round uses what the last one has found. Fewer rounds only prove less. */
const roundsMax = 32;
/** A search gives up after so many writes or records of one key, which keeps a round linear in the size of the log. */
const searchMax = 64;

/**
 * Finds out what the entries before a checkpoint have done, although the state before them is gone. It only removes
 * outcomes that contradict the records, the number of revisions, or the outcomes of other entries.
 */
export class Deduction {
  readonly bounds: RevisionBounds;
  /** The states of the keys in the checkpoint. */
  states: KeyStates;
  private readonly steps: Steps;
  private readonly clues: Clues;
  private putRevisions = new Float64Array(0);

  constructor(steps: Steps, clues: Clues) {
    this.steps = steps;
    this.clues = clues;
    this.bounds = new RevisionBounds(steps.all.length);
    this.states = new KeyStates(this.bounds, clues, steps.all);
  }

  /**
   * Returns the first step that has replaced a key, or has put one without a condition. The steps before it may all be
   * failed repetitions of creations from before the log, whose records look the same.
   */
  get firstWitness(): Step | undefined {
    const isWitness = (write: Write) =>
      write.kind === 'put' && isCertain(write) && expectedMod(write.step, write.key) !== 0;
    return this.steps.all.find(({ writes }) => writes.some(isWitness));
  }

  /** @throws CodedError salvage/wrong-route if the steps cannot have produced the records */
  async run(pause: () => Promise<void> | undefined): Promise<void> {
    const { bounds, clues, steps } = this;
    bounds.narrow(steps.all.length, clues.end.first, clues.end.last);
    await this.boundStart(pause);
    const backwards = steps.all.toReversed();
    const each = async (all: readonly Step[], visit: (step: Step) => void) => {
      for (const step of all) {
        visit(step);
        await pause();
      }
    };
    for (let round = 0, progress = -1; round < roundsMax && progress < bounds.progress; round++) {
      progress = bounds.progress;
      await each(backwards, (step) => bounds.settle(step));
      await each(steps.all, (step) => bounds.settle(step));
      const nextWrites = new Map<LoggedKey, number>();
      await each(backwards, (step) => this.visitBackwards(step, nextWrites));
      const admitted = new Set<string | undefined>();
      await each(steps.all, ({ group, writes }) => {
        if (group !== undefined && writes.some((write) => write.kind === 'put' && isCertain(write)))
          admitted.add(group);
      });
      await each(steps.all, (step) => admitted.has(step.group) && bounds.keepOutcomes(step, ~Outcome.refused));
      this.states = new KeyStates(bounds, clues, steps.all);
      await each(steps.all, (step) => this.states.visit(step));
    }
    const start = bounds.after(0).last;
    for (const key of steps.keys.values()) {
      for (const { revision, fingerprint } of key.records)
        if (revision > start && fingerprint !== undefined && this.makersOf(key, revision, fingerprint)?.length === 0)
          throw wrongRoute();
      await pause();
    }
  }

  /** Narrows the revision before the first step, by the values that the records and the puts have in common. */
  private async boundStart(pause: () => Promise<void> | undefined): Promise<void> {
    let { lastForeign } = this.clues;
    const [puts, replacements]: [number[], number[]] = [[], []];
    for (const { writes, records } of this.steps.keys.values()) {
      const [logged, stored] = [countFingerprints(writes), countFingerprints(records)];
      const isOpaque = writes.some(({ kind }) => kind === 'unknown');
      const isPlain = writes.every(({ step }) => step.comparisons.length === 0);
      for (const { revision, fingerprint, version } of records) {
        if (fingerprint === undefined) continue;
        puts.push(revision);
        if (!isOpaque && !logged.has(fingerprint)) lastForeign = Math.max(lastForeign, revision);
        if (logged.get(fingerprint) === 1 && stored.get(fingerprint) === 1 && (version > 1 || isPlain))
          replacements.push(revision);
      }
      await pause();
    }
    this.putRevisions = Float64Array.from(puts).sort();
    // The first such record may be from before the log, and its entry the retry of a client. Creations prove nothing,
    // because clients repeat them at each start.
    const [, second = Infinity] = new Set(Float64Array.from(replacements.filter((one) => one > lastForeign)).sort());
    this.bounds.narrow(0, lastForeign, second - 1);
  }

  /**
   * Tells whether a step has made a record. The newest record that may be older than the log counts too, if a step with
   * its value is exactly as far from the later records as its revision.
   */
  private isInLog(revision: number, step: Step): boolean {
    const [start, all] = [this.bounds.after(0).last, this.putRevisions];
    if (revision > start) return true;
    return revision === this.bounds.of(step).first && all[firstPassing(all, (one) => one > start) - 1] === revision;
  }

  /** @param nextWrites the lowest revision that a later step can have given to each key */
  private visitBackwards(step: Step, nextWrites: Map<LoggedKey, number>): void {
    const { bounds, clues } = this;
    bounds.settle(step);
    for (const write of step.writes) {
      if (write.kind !== 'put' || !isPossible(write)) continue;
      const own = bounds.of(step);
      const records = recordsOf(write, own);
      for (const { revision } of records ?? []) {
        if (this.isInLog(revision, step) && this.pinOnlyMaker(write.key, revision, write.fingerprint))
          bounds.narrow(0, 1, revision - 1);
      }
      // A put leaves its record, unless the record is lost, or another write has followed before the compaction.
      const isCompacted = (nextWrites.get(write.key) ?? Infinity) <= clues.scheduled;
      if (records?.length === 0 && !isCompacted && !overlaps(clues.gaps, own.first, own.last))
        bounds.keepOutcomes(step, ~write.branch);
    }
    bounds.settle(step);
    for (const write of step.writes) if (isPossible(write)) nextWrites.set(write.key, bounds.of(step).first);
    // A transaction that has succeeded shows which revision the put before it has made.
    const key = step.outcomes === Outcome.success ? step.comparisons[0]?.key : undefined;
    const expected = (key && expectedMod(step, key)) ?? 0;
    if (key !== undefined && expected > bounds.after(0).last) this.pinOnlyMaker(key, expected, undefined);
  }

  private pinOnlyMaker(key: LoggedKey, revision: number, fingerprint: number | undefined): boolean {
    const makers = this.makersOf(key, revision, fingerprint) ?? [];
    if (makers.length === 1) this.bounds.pin(makers[0] as Write, revision);
    return makers.length === 1;
  }

  /** Returns the writes that can have put a key at a revision, or undefined if too many need a look. */
  private makersOf(key: LoggedKey, revision: number, fingerprint: number | undefined): Write[] | undefined {
    const { bounds } = this;
    const from = firstPassing(key.writes, ({ step }) => bounds.after(step.number).last >= revision);
    const makers: Write[] = [];
    for (let i = from, write = key.writes[i]; write !== undefined; write = key.writes[++i]) {
      const { step, kind, branch } = write;
      if (bounds.after(step.number - 1).first >= revision) break;
      if (i - from === searchMax) return undefined;
      const { first, last } = bounds.of(step);
      const isAlike =
        kind === 'unknown' || (kind === 'put' && (fingerprint ?? write.fingerprint) === write.fingerprint);
      const isLater = branch === Outcome.success && (expectedMod(step, key) ?? 0) >= revision;
      if (isAlike && isPossible(write) && !isLater && first <= revision && revision <= last) makers.push(write);
    }
    return makers;
  }
}

/** Returns the records that a put can have made, or undefined if too many need a look. */
export function recordsOf(
  { key: { records }, fingerprint }: Write,
  { first, last }: Revisions,
): KnownRecord[] | undefined {
  const from = firstPassing(records, ({ revision }) => revision >= first);
  const to = firstPassing(records, ({ revision }) => revision > last);
  return to - from > searchMax ? undefined : records.slice(from, to).filter((one) => one.fingerprint === fingerprint);
}

function countFingerprints(all: readonly { readonly fingerprint: number | undefined }[]): Map<unknown, number> {
  const counts = new Map<unknown, number>();
  for (const { fingerprint } of all) counts.set(fingerprint, (counts.get(fingerprint) ?? 0) + 1);
  return counts;
}
