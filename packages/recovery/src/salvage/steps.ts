import type { etcdserverpb } from '@quorate/api';
import { emptyBytes, latin1FromBytes } from '@quorate/base';
import { isNestedTxn } from '@quorate/state-machine';
import { firstPassing } from './positions.ts';
import { fingerprintOf, readsPast, writesOf } from './requests.ts';
import type { Request } from './salvaged-log.ts';

/** What a request can have done, as bits. A request that is no transaction has only the branch `success`. */
export const Outcome = { refused: 1, success: 2, failure: 4 } as const;

/** A record that the database still has. */
export interface KnownRecord {
  readonly revision: number;
  /** It is undefined in a tombstone. */
  readonly fingerprint: number | undefined;
  readonly create: number;
  readonly version: number;
  readonly lease: bigint;
}

/** A key that the log names or may delete. Both lists ascend. */
export interface LoggedKey {
  readonly name: string;
  readonly writes: Write[];
  readonly records: KnownRecord[];
}

export interface Write {
  /** `revoke` deletes the key if it has the lease. `unknown` may do anything. */
  readonly kind: 'put' | 'delete' | 'revoke' | 'unknown';
  readonly key: LoggedKey;
  readonly step: Step;
  readonly branch: number;
  readonly fingerprint: number;
  readonly lease: bigint;
}

export interface Comparison {
  /** It is undefined for a range. */
  readonly key: LoggedKey | undefined;
  readonly target: number;
  readonly result: number;
  /** The number, the lease, or the fingerprint of the value. */
  readonly operand: number | bigint;
}

/** An entry that may have written keys. It holds no value. */
export interface Step {
  readonly index: number;
  /** The steps are numbered from 1. */
  readonly number: number;
  readonly comparisons: readonly Comparison[];
  readonly writes: Write[];
  /** The branches that can delete keys which the log does not name. */
  readonly wideBranches: number;
  readonly isRevocation: boolean;
  /** Of two steps with the same permit, the later one is refused if the earlier one is refused. */
  readonly permit: string | undefined;
  /** No step of a group is refused if one of them has put a key. */
  readonly group: string | undefined;
  /** The outcomes that are still possible. */
  outcomes: number;
  /** The step has made a revision. It is undefined while that is unknown. */
  changes: boolean | undefined;
}

/** What the users, the alarms and the leases have meant for a request. */
export interface Permission {
  /** They have certainly not refused it. */
  readonly isGranted: boolean;
  /** Equal texts mean the same user and the same rules. */
  readonly rules: string;
  /** These rules have refused all puts or no request, and the leases of the request have existed in the second case. */
  readonly isAllOrNone: boolean;
}

/** A deletion of a range, or a revocation. */
type WideWrite = Omit<Write, 'key' | 'fingerprint'> & { readonly from: string; readonly to: string | undefined };

/** Collects the writes of a log by their keys. */
export class Steps {
  readonly all: Step[] = [];
  readonly keys = new Map<string, LoggedKey>();
  private readonly wide: WideWrite[] = [];
  private writeCount = 0;

  add(index: number, request: Request, { isGranted, rules, isAllOrNone }: Permission): void {
    const { txn, leaseRevoke } = request;
    const { puts, deletes } = writesOf(request);
    if (puts.length + deletes.length === 0 && leaseRevoke === undefined) return;
    const operations = [...(txn?.success ?? []), ...(txn?.failure ?? [])];
    const isOpaque = operations.some(isNestedTxn) || puts.some((put) => put.ignoreValue || put.ignoreLease);
    const branches =
      txn === undefined || isOpaque
        ? [{ branch: Outcome.success, puts, deletes }]
        : [
            { branch: Outcome.success, ...writesOf({ txn: { ...txn, failure: [] } }) },
            { branch: Outcome.failure, ...writesOf({ txn: { ...txn, success: [] } }) },
          ];
    const comparisons = isOpaque ? [] : (txn?.compare ?? []).map((compare) => this.comparisonOf(compare));
    const bitsOf = (some: typeof branches) => some.reduce((bits, { branch }) => bits | branch, 0);
    const isWide = (one: (typeof branches)[number]) => one.deletes.some(({ rangeEnd }) => rangeEnd.length > 0);
    const mayFail = isOpaque || readsPast(request);
    const usesLease = puts.some(({ lease }) => lease !== 0n);
    const step: Step = {
      index,
      number: this.all.length + 1,
      comparisons,
      writes: [],
      wideBranches: leaseRevoke === undefined ? bitsOf(branches.filter(isWide)) : Outcome.success,
      isRevocation: leaseRevoke !== undefined,
      // A NOSPACE alarm refuses only puts.
      permit: isGranted || mayFail || usesLease || !isOfOneKey(request) ? undefined : `${puts.length} ${rules}`,
      group: isAllOrNone && !mayFail ? rules : undefined,
      outcomes: bitsOf(branches) | (isGranted && !mayFail ? 0 : Outcome.refused),
      changes: undefined,
    };
    this.all.push(step);
    if (leaseRevoke !== undefined)
      this.wide.push({ kind: 'revoke', step, branch: Outcome.success, lease: leaseRevoke.id, from: '', to: '' });
    for (const { branch, ...writes } of branches) {
      for (const put of writes.puts) {
        const [kind, key] = [isOpaque ? 'unknown' : 'put', this.keyOf(textOf(put.key))] as const;
        this.addWrite({ kind, key, step, branch, fingerprint: fingerprintOf(put), lease: put.lease });
      }
      for (const { key, rangeEnd } of writes.deletes) {
        const [write, to] = [
          { kind: isOpaque ? 'unknown' : 'delete', step, branch, lease: 0n } as const,
          textOf(rangeEnd),
        ];
        if (to === '') this.addWrite({ ...write, key: this.keyOf(textOf(key)), fingerprint: 0 });
        else this.wide.push({ ...write, from: textOf(key), to: to === '\0' ? undefined : to });
      }
    }
  }

  /** Returns a function that tells whether a deletion of a range or a revocation concerns a record. */
  wideTest(): (name: string, lease: bigint) => boolean {
    const revoked = new Set(this.wide.map(({ lease }) => lease));
    const ranges = this.wide.filter(({ kind }) => kind !== 'revoke').sort((a, b) => (a.from < b.from ? -1 : 1));
    // This character follows all Latin-1 texts.
    const ends = ranges.map(({ to = '\u0100' }) => to);
    for (const [i, end] of ends.entries()) ends[i] = end > (ends[i - 1] ?? '') ? end : (ends[i - 1] as string);
    return (name, lease) =>
      (lease !== 0n && revoked.has(lease)) || name < (ends[firstPassing(ranges, ({ from }) => from > name) - 1] ?? '');
  }

  /**
   * Gives each key the deletions of ranges and the revocations that concern it. Call it after the records are added.
   * @returns false if the steps then have more than this number of writes
   */
  async spreadWideWrites(writesMax: number, pause: () => Promise<void> | undefined): Promise<boolean> {
    const sorted = this.wide.some(({ kind }) => kind !== 'revoke') ? [...this.keys.keys()].sort() : [];
    const leased = new Map<bigint, Set<string>>();
    for (const { name, writes, records } of this.keys.values()) {
      for (const { lease } of [...writes, ...records])
        if (lease !== 0n) leased.set(lease, (leased.get(lease) ?? new Set()).add(name));
      await pause();
    }
    const placeOf = (bound: string | undefined) => firstPassing(sorted, (name) => bound !== undefined && name >= bound);
    for (const { from, to, ...write } of this.wide) {
      const names = write.kind === 'revoke' ? leased.get(write.lease) : sorted.slice(placeOf(from), placeOf(to));
      for (const name of names ?? [])
        this.addWrite({ ...write, key: this.keys.get(name) as LoggedKey, fingerprint: 0 });
      if (this.writeCount > writesMax) return false;
      await pause();
    }
    for (const { writes } of this.keys.values()) {
      writes.sort((a, b) => a.step.number - b.step.number);
      await pause();
    }
    return true;
  }

  private addWrite(write: Write): void {
    write.step.writes.push(write);
    write.key.writes.push(write);
    this.writeCount++;
  }

  keyOf(name: string): LoggedKey {
    const key = this.keys.getOrInsertComputed(name, () => ({ name, writes: [], records: [] }));
    return key;
  }

  private comparisonOf(compare: etcdserverpb.Compare): Comparison {
    const { key, rangeEnd, target, result } = compare;
    const { version = 0, createRevision = 0, modRevision = 0, value = emptyBytes, lease = 0n } = compare;
    // The operands are in the order of etcdserverpb.CompareTarget.
    const operand = [version, createRevision, modRevision, fingerprintOf({ key, value }), lease][target];
    const isKnown = rangeEnd.length === 0 && operand !== undefined;
    return { key: isKnown ? this.keyOf(textOf(key)) : undefined, target, result, operand: operand ?? 0 };
  }
}

const textOf = (bytes: Uint8Array): string => latin1FromBytes(bytes);

/** Tells whether a transaction needs no other permissions than to read and to write one key. */
function isOfOneKey({ txn }: Request): boolean {
  const operations = [...(txn?.success ?? []), ...(txn?.failure ?? [])];
  const ranges: readonly ({ readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } | undefined)[] = [
    ...(txn?.compare ?? []),
    ...operations.map((one) => one.requestPut ?? one.requestRange ?? one.requestDeleteRange),
  ];
  return new Set(ranges.map((range) => (range?.rangeEnd?.length ? range : range && textOf(range.key)))).size === 1;
}
