import { latin1FromBytes } from '@quorate/base';
import type { History, Operation, Violation } from '../history/history.ts';
import { initialState, putsOf } from '../model/state.ts';
import { GroupModel, type GroupOperation, responseWithoutPastReads, withoutPastReads } from './group-model.ts';
import { type Call, checkLinearizability, searchOrder } from './linearizability.ts';
import { executedPuts, keyOfPut, nameOfPut, type Observations, observe } from './observations.ts';
import { hasChanged, inOrderOfInvocation, isRead, isSerializable, nameOf } from './operations.ts';
import { Partition } from './partition.ts';
import { knownRevisions, RunningMaximum } from './running-maximum.ts';

const checker = 'linearizability';

export interface OrderResult {
  readonly violations: readonly Violation[];
  /** The number of key groups that were checked separately. */
  readonly groups: number;
  /** The number of groups whose search reached the step limit. */
  readonly undecided: number;
  /**
   * The number of groups with values that no operation of the history wrote, so that the history cannot explain them.
   */
  readonly excluded: number;
  readonly steps: number;
}

/**
 * Checks whether one order of the operations explains the responses that clients received, without using the log.
 *
 * The check ignores serializable reads; rejected operations, which changed nothing; compactions, which change no key
 * (the checks of real time cover their effect on reads); and the content of reads at a past revision, which does not
 * depend on the time of the read. The history does not contain lease expirations, so any lease may be revoked at any
 * time.
 *
 * @param stepsMax the maximum number of search steps for each group
 */
export function checkKeyValueOrder(history: History, stepsMax: number): OrderResult {
  const plan = new Plan(history);
  const violations: Violation[] = [...plan.violations];
  let [undecided, excluded, steps] = [0, 0, 0];
  const groups = plan.groups();
  // Two operations with one revision cannot be ordered, and `Plan` has reported them.
  if (violations.length > 0) return { violations, groups: groups.size, undecided, excluded, steps };
  const all = searchAll(plan, [...groups.values()].flat(), stepsMax);
  steps += all.steps;
  if (all.isOrdered) return { violations, groups: groups.size, undecided, excluded, steps };
  for (const [group, members] of groups) {
    if (plan.excluded.has(group)) {
      excluded += 1;
      continue;
    }
    const model = new GroupModel(knownIn(members), plan.free, plan.observations, plan.leases);
    const calls = [...members.map(({ call }) => call), ...revocations(members)];
    const verdict = checkLinearizability(model, calls, stepsMax);
    steps += verdict.steps;
    if (verdict.kind === 'undecided' || (verdict.kind === 'violation' && model.isTruncated)) undecided += 1;
    else if (verdict.kind === 'violation') {
      // Calls that are still pending at the end of the failing part are copies with the same operation.
      const last = members.find(({ call }) => call.operation === verdict.last.operation);
      const name = last === undefined ? 'an operation' : nameOf(last.source);
      const text = `${name} has a response that no order of the operations explains, number ${verdict.responses} of those on its keys`;
      violations.push({ checker, text });
    }
  }
  return { violations, groups: groups.size, undecided, excluded, steps };
}

/** When some outcomes are unknown, searches first for an order of all operations that creates every revision. */
function searchAll(
  plan: Plan,
  members: readonly GroupMember[],
  stepsMax: number,
): { isOrdered: boolean; steps: number } {
  const hasUnknown = members.some(({ call }) => call.operation.kind === 'unknown');
  if (!hasUnknown || plan.excluded.size > 0) return { isOrdered: false, steps: 0 };
  const model = new GroupModel(knownIn(members), plan.free, plan.observations, plan.leases, true);
  const calls = [...members.map(({ call }) => call), ...revocations(members)];
  const { kind, steps } = searchOrder(model, calls, stepsMax);
  return { isOrdered: kind === 'linearizable', steps };
}

/** Returns the revisions of the known changes, ascending. */
function knownIn(members: readonly GroupMember[]): number[] {
  const known = members.flatMap(({ call }) => (call.operation.kind === 'change' ? [call.operation.revision] : []));
  return known.sort((a, b) => a - b);
}

interface GroupMember {
  readonly source: Operation;
  readonly call: Call<GroupOperation>;
}

class Plan {
  readonly violations: Violation[] = [];
  readonly observations: Observations;
  readonly leases: typeof initialState.leases;
  /** The revisions that no known operation created. */
  readonly free: number[] = [];
  readonly excluded = new Set<number>();
  private readonly sources: readonly Operation[];
  private readonly partition: Partition;
  /** Counts the operations that may have put a value to a key. */
  private readonly writers = new Map<string, number>();
  /** Keys whose value may have been put again by a request with `ignoreValue`. */
  private readonly rewritten = new Set<string>();
  /** Maps a revision to the operation that created it. */
  private readonly creators = new Map<number, Operation>();
  private readonly revisions = new Map<Operation, number>();
  private readonly knownRevision: RunningMaximum;

  constructor(history: History) {
    this.observations = observe(history);
    this.knownRevision = new RunningMaximum(knownRevisions(history));
    this.sources = inOrderOfInvocation(history.operations.filter(isConsidered));
    let { leases } = initialState;
    for (const { request } of history.operations) {
      for (const { key, value, lease, ignoreValue } of putsOf(request)) {
        if (lease !== 0n) leases = leases.set(String(lease), true);
        const name = nameOfPut(key, value);
        if (ignoreValue) this.rewritten.add(keyOfPut(name));
        else this.writers.set(name, (this.writers.get(name) ?? 0) + 1);
      }
    }
    this.leases = leases;
    const seen = [...this.observations.seenPuts];
    this.partition = new Partition(
      this.sources.map(({ request }) => request),
      seen.map(keyOfPut),
    );
    for (const name of seen) {
      if (!this.writers.has(name)) this.excluded.add(this.partition.groupOfKey(keyOfPut(name)));
    }
    this.findCreators();
    this.accountForPuts();
    this.findFree();
  }

  groups(): Map<number, GroupMember[]> {
    const members = this.sources.map((source) => {
      this.knownRevision.advance(source.invokedMs);
      return { source, call: this.callOf(source) };
    });
    return Map.groupBy(members, ({ source }) => this.partition.groupOf(source.request) ?? -1);
  }

  private findCreators(): void {
    for (const source of this.sources) {
      const { outcome } = source;
      if (outcome.kind !== 'ok' || !hasChanged(outcome.response)) continue;
      const revision = outcome.response.message.header?.revision ?? 0;
      const other = this.creators.get(revision);
      if (other === undefined) this.setCreator(source, revision);
      else {
        const text = `${nameOf(source)} created revision ${revision}, as did ${nameOf(other)}`;
        this.violations.push({ checker, text });
      }
    }
    for (const source of this.sources) {
      const revision = source.outcome.kind === 'ok' ? undefined : this.seenRevisionOf(source);
      if (revision !== undefined && !this.creators.has(revision)) this.setCreator(source, revision);
    }
  }

  private setCreator(source: Operation, revision: number): void {
    this.creators.set(revision, source);
    this.revisions.set(source, revision);
  }

  /** Returns the revision at which a client read a value that only this operation can have written. */
  private seenRevisionOf({ request }: Operation): number | undefined {
    for (const { key, value, ignoreValue } of putsOf(request)) {
      const name = nameOfPut(key, value);
      if (ignoreValue || this.writers.get(name) !== 1 || this.rewritten.has(keyOfPut(name))) continue;
      const revision = this.observations.revisionOf(name);
      if (revision !== undefined) return revision;
    }
    return undefined;
  }

  private accountForPuts(): void {
    const [known, unsure] = [new Map<string, number[]>(), new Map<string, number[]>()];
    for (const [revision, { request, outcome }] of [...this.creators].sort(([a], [b]) => a - b)) {
      const response = outcome.kind === 'ok' ? outcome.response : undefined;
      let puts = putsOf(request);
      if (request.method === 'txn' && response?.method === 'txn')
        puts = executedPuts(request.message, response.message);
      const isSure = response !== undefined || request.method === 'put';
      for (const { key } of puts) {
        const text = latin1FromBytes(key);
        const revisions = isSure ? known : unsure;
        revisions.set(text, [...(revisions.get(text) ?? []), revision]);
      }
    }
    this.observations.accountFor(known, unsure);
  }

  private findFree(): void {
    let last = 1;
    for (const { outcome } of this.sources) {
      if (outcome.kind === 'ok') last = Math.max(last, outcome.response.message.header?.revision ?? 0);
    }
    for (let revision = 2; revision <= last; revision++) if (!this.creators.has(revision)) this.free.push(revision);
  }

  private callOf(source: Operation): Call<GroupOperation> {
    const { invokedMs, outcome } = source;
    const returnedMs = outcome.kind === 'ok' ? source.returnedMs : Infinity;
    // The search tries pending deletes first: they rarely contradict anything, but a put that no client read may belong
    // to many revisions.
    return { operation: this.operationOf(source), invokedMs, returnedMs, rank: putsOf(source.request).length };
  }

  private operationOf(source: Operation): GroupOperation {
    let { request } = source;
    let response = source.outcome.kind === 'ok' ? source.outcome.response : undefined;
    if (request.method === 'txn') {
      if (response?.method === 'txn') {
        response = { method: 'txn', message: responseWithoutPastReads(request.message, response.message) };
      }
      request = { method: 'txn', message: withoutPastReads(request.message) };
    }
    const revision = this.revisions.get(source);
    if (revision !== undefined) return { kind: 'change', request, response, revision };
    if (response === undefined) return { kind: 'unknown', request, from: this.knownRevision.largest.value + 1 };
    const seen = response.message.header?.revision ?? 0;
    const isOfPast = request.method === 'range' && request.message.revision > 0;
    return { kind: 'read', request, response: isOfPast ? undefined : response, revision: seen };
  }
}

/** Returns whether an operation restricts the order. */
function isConsidered({ request, outcome }: Operation): boolean {
  if (request.method === 'compact' || isSerializable(request)) return false;
  if (outcome.kind === 'ok') return true;
  return outcome.kind === 'unknown' && !isRead(request);
}

/**
 * Returns a revocation for each lease of the group's keys. It may happen more than once, because a lease ID can be
 * granted again.
 */
function revocations(members: readonly GroupMember[]): Call<GroupOperation>[] {
  const firstMs = new Map<bigint, number>();
  for (const { source, call } of members) {
    for (const { lease } of putsOf(source.request)) {
      if (lease !== 0n) firstMs.set(lease, Math.min(firstMs.get(lease) ?? Infinity, call.invokedMs));
    }
  }
  return [...firstMs].map(([id, invokedMs]) => {
    const request = { method: 'lease-revoke', message: { id } } as const;
    return { operation: { kind: 'unknown', request, from: 2 }, invokedMs, returnedMs: Infinity, isRepeatable: true };
  });
}
