import { type etcdserverpb, type mvccpb, services } from '@quorate/api';
import { compareBytes, equalBytes } from '@quorate/base';
import {
  type CaughtUp,
  type DifferingKey,
  type Failure,
  isFailure,
  type KeyComparison,
  type Responder,
  shownItemsMax,
} from '@quorate/doctor';
import { formatDuration } from '@quorate/text-formats';
import { catchUp, changingMembers } from './catch-up.ts';
import type { CallProblem, ReaderDeps } from './prober.ts';

const { Range } = services.KV.methods;

/**
 * A request cannot limit the size of its response. So the first page is short, and each page is at most twice as long
 * as the previous one, until it has about so many bytes.
 */
const pageBytes = 4 * 1024 * 1024;
const firstPageKeys = 32;
const pageKeysMax = 2_048;
/** The comparison moves to a newer revision at most so many times. */
const compactionsMax = 5;
const zeroByte = Buffer.from([0]);

type Pair = mvccpb.KeyValue;
type Pages = Map<bigint, Pick<etcdserverpb.RangeResponse, 'kvs' | 'more'>>;

const isSameField: Record<DifferingKey['fields'][number], (a: Pair, b: Pair) => boolean> = {
  value: (a, b) => equalBytes(a.value, b.value),
  revisions: (a, b) =>
    a.createRevision === b.createRevision && a.modRevision === b.modRevision && a.version === b.version,
  lease: (a, b) => a.lease === b.lease,
};
const fieldNames = Object.keys(isSameField) as DifferingKey['fields'];

const isSamePair = (a: Pair | undefined, b: Pair | undefined): boolean =>
  a === undefined || b === undefined ? a === b : fieldNames.every((field) => isSameField[field](a, b));

/**
 * Compares the keys of the members page by page, with serializable reads at one revision. It holds one page of each
 * member in memory, and starts no page after `--command-timeout`.
 */
export async function compareKeys(
  deps: ReaderDeps,
  responders: readonly Responder[],
  caughtUp: ReadonlyMap<bigint, CaughtUp | Failure>,
): Promise<KeyComparison> {
  const { clock, prober } = deps;
  const endMs = clock.nowMs() + prober.timeoutMs;
  const comparison = new Comparison(responders);
  comparison.chooseRevision(caughtUp);
  let [key, limit, compactions]: [Uint8Array, number, number] = [zeroByte, firstPageKeys, 0];
  for (;;) {
    const { members } = comparison;
    if (members.length < 2) return comparison.result({ problem: 'fewer than two members can be read' });
    if (clock.nowMs() >= endMs)
      return comparison.result({
        problem: `it needs more than ${formatDuration(prober.timeoutMs)} (--command-timeout)`,
      });
    const responses = await Promise.all(
      members.map(async ({ endpoint, now: { id } }) => {
        const revision = comparison.revisionOf(id);
        const request = Range.request.create({ key, rangeEnd: zeroByte, limit, revision, serializable: true });
        const page = await prober.call(endpoint, Range, request);
        return [id, isFailure(page) || page.header?.memberId === id ? page : changingMembers] as const;
      }),
    );
    if (responses.some(([, page]) => (page as CallProblem).symbol === 'ErrGRPCCompacted')) {
      if (++compactions > compactionsMax) return comparison.result({ problem: 'compactions interrupt it' });
      comparison.chooseRevision(await catchUp(deps, members));
      continue;
    }
    const pages: Pages = new Map();
    const failures = new Map<bigint, Failure>();
    for (const [id, page] of responses) {
      if (isFailure(page)) failures.set(id, page);
      else pages.set(id, page);
    }
    comparison.drop(failures);
    if (pages.size < 2) continue;
    const lastKey = comparison.compare(pages);
    if (lastKey === undefined) return comparison.result();
    [key, limit] = [Buffer.concat([lastKey, zeroByte]), nextLimit(pages, limit)];
  }
}

function nextLimit(pages: Pages, limit: number): number {
  const sizes = [...pages.values()].map(({ kvs }) =>
    kvs.reduce((bytes, { key, value }) => bytes + key.length + value.length, 1),
  );
  return Math.max(1, Math.min(pageKeysMax, 2 * limit, Math.floor((limit * pageBytes) / Math.max(...sizes))));
}

/** Splits the members into groups with equal keys. */
class Comparison {
  /** The members that are still compared. */
  members: readonly Responder[];
  private revision = 0;
  private keys = 0;
  private differingKeys = 0;
  private groups: (readonly bigint[])[];
  private readonly firstDiffering: DifferingKey[] = [];
  private readonly lowerRevisions = new Map<bigint, number>();
  private readonly failures = new Map<bigint, Failure>();

  constructor(responders: readonly Responder[]) {
    this.members = responders;
    this.groups = [responders.map(({ now }) => now.id)];
  }

  /**
   * Chooses the highest revision. At the lowest revision, a member that drops all writes would have the same keys as
   * the others.
   */
  chooseRevision(caughtUp: ReadonlyMap<bigint, CaughtUp | Failure>): void {
    const readings: CaughtUp[] = [];
    const failures = new Map<bigint, Failure>();
    for (const [id, result] of caughtUp) {
      if (isFailure(result)) failures.set(id, result);
      else if (result.last.revision === 0) failures.set(id, { problem: 'the member shows no revision' });
      else readings.push(result);
    }
    this.drop(failures);
    // The revision 0 would mean the current revision of each member.
    this.revision = Math.max(1, ...readings.map(({ first }) => first.revision));
    const lower = readings.map(({ last }) => last).filter(({ revision }) => revision < this.revision);
    // Clients may write between the readings of two such members, so the keys must tell whether these members differ.
    const common = Math.min(...lower.map(({ revision }) => revision));
    for (const { last } of readings) this.lowerRevisions.delete(last.id);
    for (const { id } of lower) this.lowerRevisions.set(id, common);
    this.split((a, b) => this.revisionOf(a) === this.revisionOf(b));
  }

  revisionOf(id: bigint): number {
    return this.lowerRevisions.get(id) ?? this.revision;
  }

  /** Stops comparing some members. A group that loses all its members stays, because it is known to differ. */
  drop(failures: ReadonlyMap<bigint, Failure>): void {
    for (const [id, failure] of failures) this.failures.set(id, failure);
    this.members = this.members.filter(({ now }) => !failures.has(now.id));
    this.groups = this.groups.map((group) => {
      const rest = group.filter((id) => !failures.has(id));
      return rest.length > 0 ? rest : group;
    });
  }

  /** Compares the range of keys that all pages cover. Returns its last key, or undefined if no keys follow. */
  compare(pages: Pages): Uint8Array | undefined {
    const [lastKey] = [...pages.values()]
      .flatMap(({ kvs, more }) => (more ? kvs.slice(-1).map(({ key }) => key) : []))
      .sort(compareBytes);
    const cursors = [...pages].map(([id, { kvs }]) => ({ id, kvs, position: 0 }));
    for (;;) {
      const [key] = cursors.flatMap(({ kvs, position }) => kvs[position]?.key ?? []).sort(compareBytes);
      if (key === undefined || (lastKey !== undefined && compareBytes(key, lastKey) > 0)) return lastKey;
      const pairs = new Map<bigint, Pair>();
      for (const cursor of cursors) {
        const pair = cursor.kvs[cursor.position];
        if (pair === undefined || !equalBytes(pair.key, key)) continue;
        pairs.set(cursor.id, pair);
        cursor.position++;
      }
      this.compareKey(key, pairs);
    }
  }

  result(cutShort?: Failure): KeyComparison {
    const { revision, keys, lowerRevisions, differingKeys, firstDiffering, failures } = this;
    const groups = this.groups.toSorted((a, b) => b.length - a.length);
    return { revision, keys, groups, lowerRevisions, differingKeys, firstDiffering, failures, cutShort };
  }

  private compareKey(key: Uint8Array, pairs: ReadonlyMap<bigint, Pair>): void {
    this.keys++;
    const [first, ...others] = [...pairs.values()] as [Pair, ...Pair[]];
    if (pairs.size === this.members.length && others.every((other) => isSamePair(first, other))) return;
    this.differingKeys++;
    this.split((a, b) => isSamePair(pairs.get(a), pairs.get(b)));
    if (this.firstDiffering.length === shownItemsMax) return;
    this.firstDiffering.push({
      // The key is a view of its page, which must not stay in memory.
      key: Uint8Array.from(key),
      missingAt: this.members.map(({ now }) => now.id).filter((id) => !pairs.has(id)),
      fields: fieldNames.filter((field) => others.some((other) => !isSameField[field](first, other))),
    });
  }

  private split(isSame: (a: bigint, b: bigint) => boolean): void {
    this.groups = this.groups.flatMap((group) => {
      const parts: [bigint, ...bigint[]][] = [];
      for (const id of group) {
        const part = parts.find(([first]) => isSame(first, id));
        if (part === undefined) parts.push([id]);
        else part.push(id);
      }
      return parts;
    });
  }
}
