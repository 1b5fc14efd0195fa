import { hasCode, latin1FromBytes } from '@quorate/base';
import { isRestoreMarker, KeyValueFields } from '@quorate/state-machine';
import { type Clues, Deduction, recordsOf } from './deduction.ts';
import type { Holes, Present } from './key-states.ts';
import { mainOf, overlaps, type Revisions } from './positions.ts';
import type { StoredRecord } from './record-leaves.ts';
import { fingerprintOfRecord } from './requests.ts';
import { isPossible } from './revision-bounds.ts';
import type { LoggedKey, Steps } from './steps.ts';

/** A record that the log gives back. */
export interface RestoredRecord {
  readonly key: string;
  readonly revision: number;
  /** The entry that has the value. It is undefined for a tombstone. */
  readonly put: (Omit<Present, 'write' | 'mod'> & { readonly index: number }) | undefined;
}

/** What the log proves about the gaps of a checkpoint. All keys are Latin-1 texts. */
export interface Filling {
  readonly records: readonly RestoredRecord[];
  /** The revision of the checkpoint. */
  readonly end: Revisions;
  /** From this revision on, each key that a gap can have changed is in one of the first three sets. */
  readonly firstCovered: number;
  /** The value of these keys, or their absence, is certain. */
  readonly proven: ReadonlySet<string>;
  /** These keys have a value that they once had, or none, and may lack a later write. */
  readonly undecided: ReadonlySet<string>;
  /** These keys are right unless their entries have only repeated requests from before the log. */
  readonly unconfirmed: ReadonlySet<string>;
  /** The mod revision of these keys may be wrong. */
  readonly shifted: ReadonlySet<string>;
}

/** A deletion of a range counts once for each key that is known in the range. More writes need too much memory. */
const writesMax = 2_000_000;

/**
 * Finds the last state of each key that has lost a record, from the entries before a checkpoint.
 * @param records those of the checkpoint, in ascending order
 * @returns undefined if the steps do not match the records, or if they are too many
 */
export async function fillGaps(
  steps: Steps,
  records: Iterable<StoredRecord>,
  checkpoint: Omit<Clues, 'lastForeign'>,
  pause: () => Promise<void> | undefined,
): Promise<Filling | undefined> {
  const fields = new KeyValueFields();
  const isWidelyWritten = steps.wideTest();
  let lastForeign = 1;
  for (const record of records) {
    const [name, revision] = [latin1FromBytes(record.key), mainOf(record.position)];
    const { create, version, lease } = fields.read(record.value);
    const key = steps.keys.get(name) ?? (name !== '' && isWidelyWritten(name, lease) ? steps.keyOf(name) : undefined);
    const fingerprint = key === undefined || record.isTombstone ? undefined : fingerprintOfRecord(record);
    key?.records.push({ revision, fingerprint, create, version, lease });
    if (!record.isTombstone && !isRestoreMarker(record.value) && key === undefined) lastForeign = revision;
    if (steps.keys.size > writesMax) return undefined;
    await pause();
  }
  if (steps.all.length === 0 || !(await steps.spreadWideWrites(writesMax, pause))) return undefined;
  const deduction = new Deduction(steps, { ...checkpoint, lastForeign });
  try {
    await deduction.run(pause);
  } catch (error) {
    if (hasCode(error, 'salvage/wrong-route')) return undefined;
    throw error;
  }
  const filler = new Filler(deduction, checkpoint, steps.all.length);
  for (const key of steps.keys.values()) {
    filler.decide(key);
    await pause();
  }
  return filler.result;
}

class Filler {
  readonly result;
  private readonly deduction: Deduction;
  private readonly holes: Holes;
  private readonly stepCount: number;
  private readonly firstWitness: number;

  constructor(deduction: Deduction, holes: Holes, stepCount: number) {
    const { bounds, firstWitness } = deduction;
    this.deduction = deduction;
    this.holes = holes;
    this.stepCount = stepCount;
    this.firstWitness = firstWitness?.number ?? Infinity;
    this.result = {
      records: [] as RestoredRecord[],
      end: bounds.after(stepCount),
      firstCovered: firstWitness === undefined ? Infinity : bounds.of(firstWitness).last,
      proven: new Set<string>(),
      undecided: new Set<string>(),
      unconfirmed: new Set<string>(),
      shifted: new Set<string>(),
    };
  }

  decide(key: LoggedKey): void {
    const { result, deduction } = this;
    const { last, lastStep, isKnown } = deduction.states.of(key, this.stepCount);
    const isConfirmed = lastStep === undefined || lastStep.number >= this.firstWitness;
    if (isKnown && isConfirmed) result.proven.add(key.name);
    if (!this.mayLackRecord(key)) return;
    if (!isConfirmed) result.unconfirmed.add(key.name);
    else if (!isKnown) result.undecided.add(key.name);
    if (lastStep === undefined || last === undefined) return;
    const [own, stored] = [deduction.bounds.of(lastStep), key.records.at(-1)];
    const { revision: storedRevision = 0 } = stored ?? {};
    // A record is better than an entry that may be older.
    if (!isKnown && storedRevision >= own.first) return;
    const revision = Math.min(Math.max(own.first, storedRevision), result.end.first);
    if (last === 'absent') {
      if (stored?.fingerprint !== undefined) result.records.push({ key: key.name, revision, put: undefined });
      return;
    }
    if (own.first < own.last) result.shifted.add(key.name);
    if (stored !== undefined && last.write !== undefined && recordsOf(last.write, own)?.includes(stored)) return;
    const { fingerprint, lease, create, version } = last;
    result.records.push({
      key: key.name,
      revision,
      put: { index: lastStep.index, fingerprint, lease, create, version },
    });
  }

  /** Tells whether the last record of a key may not be its last write. */
  private mayLackRecord({ records, writes }: LoggedKey): boolean {
    const { gaps, finished } = this.holes;
    const { revision = 0, fingerprint } = records.at(-1) ?? {};
    // The record is from an old leaf, so a compaction may have removed a later one.
    if (overlaps(gaps, revision, revision)) return true;
    // A record that the compaction has left was current until then.
    const since = revision === 0 ? 0 : Math.max(revision, finished);
    return writes.some((write) => {
      const { first, last } = this.deduction.bounds.of(write.step);
      const matters = fingerprint !== undefined || write.kind === 'put' || write.kind === 'unknown';
      return matters && isPossible(write) && overlaps(gaps, Math.max(first, since + 1), last);
    });
  }
}
