import { etcdserverpb, mvccpb } from '@quorate/api';
import { latin1FromBytes, lowerBound } from '@quorate/base';
import type { KeyValueRequest, KeyValueResponse } from '../history/history.ts';
import { applyRequest } from '../model/key-value-model.ts';
import { emptyKeys, initialState, type Keys, type ModelRequest, type ModelState } from '../model/state.ts';
import { areEqual, findDifference } from './difference.ts';
import type { SequentialModel } from './linearizability.ts';
import type { Observations } from './observations.ts';

/** An operation on the keys of one group. */
export type GroupOperation =
  | {
      /**
       * A `change` created a known revision: its response or another client that read the value shows it. A `read`
       * changed nothing. Its response contains the revision that it read; without a response only that revision counts.
       */
      readonly kind: 'change' | 'read';
      readonly request: KeyValueRequest;
      readonly response: KeyValueResponse | undefined;
      readonly revision: number;
    }
  /** An operation of unknown outcome. It may have created a revision, not before `from`, that no response contains. */
  | { readonly kind: 'unknown'; readonly request: ModelRequest; readonly from: number };

type KnownOperation = Extract<GroupOperation, { kind: 'change' | 'read' }>;

/** The keys of a group after a revision that changed them. */
export interface GroupState {
  readonly revision: number;
  /** The number of known changes that are applied. */
  readonly changes: number;
  readonly keys: Keys;
}

const alternativesMax = 16;
const emptyInterval = new Uint8Array([1]);

/**
 * Models the keys of one group of a {@link Partition}. Because responses contain revisions, the order of all operations
 * with a known revision is fixed. The search has a choice only where a revision is missing: an operation of unknown
 * outcome created it, or an operation of another group.
 *
 * Many operations of unknown outcome would lead to many choices. These rules limit them and exclude no possible
 * history. Such an operation needs a revision that no known change has (`free`), after every revision that was known
 * when it began. At that revision no observation of the changed keys may contradict it: a key-value pair that a client
 * still read later was not overwritten, a key that still existed was not deleted, and where the known puts already
 * account for the version of a key there was no other put. The search may always leave such an operation out, so it
 * tries them last. An operation whose put a client has read is a known change.
 */
export class GroupModel implements SequentialModel<GroupState, GroupOperation> {
  readonly initial: GroupState = { revision: 1, changes: 0, keys: emptyKeys };
  /**
   * Tells whether the search skipped possible revisions of an operation of unknown outcome. Then a missing order proves
   * nothing.
   */
  isTruncated = false;
  private readonly known: readonly number[];
  private readonly free: readonly number[];
  private readonly observations: Observations;
  private readonly leases: ModelState['leases'];
  private readonly isComplete: boolean;

  /**
   * @param known the revisions of the known changes, ascending
   * @param free the revisions that no known change of any group created, ascending
   * @param leases every lease that may exist. The model does not know when a lease is missing; a successful put shows
   * that its lease existed.
   * @param isComplete whether these operations created every revision. The model then skips no revision, which finds an
   * order much sooner when many outcomes are unknown. A missing order proves nothing where another client may have
   * written.
   */
  constructor(
    known: readonly number[],
    free: readonly number[],
    observations: Observations,
    leases: ModelState['leases'],
    isComplete = false,
  ) {
    this.known = known;
    this.free = free;
    this.observations = observations;
    this.leases = leases;
    this.isComplete = isComplete;
  }

  step(state: GroupState, operation: GroupOperation): readonly GroupState[] {
    switch (operation.kind) {
      case 'change':
        return this.change(state, operation);
      case 'read':
        return this.read(state, operation) ? [state] : [];
      case 'unknown':
        return this.unknown(state, operation.request, operation.from);
    }
  }

  hash({ revision, keys }: GroupState): number {
    return (keys.hash ^ Math.imul(revision, 0x9e37_79b1)) | 0;
  }

  equals(a: GroupState, b: GroupState): boolean {
    return a.revision === b.revision && a.changes === b.changes && a.keys.equals(b.keys, areEqual);
  }

  private nextKnown({ changes }: GroupState): number {
    return this.known[changes] ?? Infinity;
  }

  private change(state: GroupState, { request, response, revision }: KnownOperation): readonly GroupState[] {
    if (revision !== this.nextKnown(state) || revision <= state.revision) return [];
    if (this.isComplete && revision !== state.revision + 1) return [];
    const applied = applyRequest(this.stateAt(revision - 1, state.keys), request, noPastKeys);
    if (applied.events.length === 0) return [];
    if (response !== undefined && !isResponse(response, applied.response)) return [];
    return [{ revision, changes: state.changes + 1, keys: applied.state.keys }];
  }

  private read(state: GroupState, { request, response, revision }: KnownOperation): boolean {
    if (revision < state.revision || revision >= this.nextKnown(state)) return false;
    if (this.isComplete && revision !== state.revision) return false;
    if (response === undefined) return true;
    const applied = applyRequest(this.stateAt(revision, state.keys), request, noPastKeys);
    return applied.events.length === 0 && isResponse(response, applied.response);
  }

  private unknown(state: GroupState, request: ModelRequest, from: number): readonly GroupState[] {
    const states: GroupState[] = [];
    const end = this.isComplete ? Math.min(this.nextKnown(state), state.revision + 2) : this.nextKnown(state);
    for (let i = lowerBound(this.free, Math.max(from, state.revision + 1)); i < this.free.length; i++) {
      const revision = this.free[i] as number;
      if (revision >= end) break;
      const { events, state: after } = applyRequest(this.stateAt(revision - 1, state.keys), request, noPastKeys);
      // The revision does not decide whether the operation changes anything.
      if (events.length === 0) break;
      if (!events.every((event) => this.mayHaveHappened(event, revision))) continue;
      if (this.isComplete && !this.observations.fits(revision, after.keys)) continue;
      if (states.length === alternativesMax) {
        this.isTruncated = true;
        break;
      }
      states.push({ revision, changes: state.changes, keys: after.keys });
    }
    return states;
  }

  private mayHaveHappened({ type, kv }: mvccpb.Event, revision: number): boolean {
    if (kv === undefined) return false;
    const key = latin1FromBytes(kv.key);
    const { observations } = this;
    return type === mvccpb.EventType.PUT
      ? observations.mayHavePut(key, revision)
      : observations.mayHaveDeleted(key, revision);
  }

  private stateAt(revision: number, keys: Keys): ModelState {
    return { ...initialState, revision, keys, leases: this.leases };
  }
}

const noPastKeys = (): undefined => undefined;

function isResponse(response: KeyValueResponse, expected: KeyValueResponse | undefined): boolean {
  return findDifference(response.message, expected?.message) === undefined;
}

/**
 * Returns the transaction with its reads of past revisions replaced by reads of an empty interval, because the current
 * state does not explain them.
 */
export function withoutPastReads(request: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  const [success, failure] = [request.success, request.failure].map((operations) =>
    operations.map((operation): etcdserverpb.RequestOp => {
      const { requestRange, requestTxn } = operation;
      if (requestTxn !== undefined) return { ...operation, requestTxn: withoutPastReads(requestTxn) };
      if (requestRange === undefined || requestRange.revision <= 0) return operation;
      const emptyRange = etcdserverpb.RangeRequest.create({ key: emptyInterval, rangeEnd: emptyInterval });
      return { ...operation, requestRange: emptyRange };
    }),
  ) as [etcdserverpb.RequestOp[], etcdserverpb.RequestOp[]];
  return { ...request, success, failure };
}

/** Returns the response that belongs to the request of {@link withoutPastReads}. */
export function responseWithoutPastReads(
  request: etcdserverpb.TxnRequest,
  response: etcdserverpb.TxnResponse,
): etcdserverpb.TxnResponse {
  const operations = response.succeeded ? request.success : request.failure;
  const responses = response.responses.map((operationResponse, i): etcdserverpb.ResponseOp => {
    const { requestRange, requestTxn } = operations[i] ?? {};
    if (requestTxn !== undefined && operationResponse.responseTxn !== undefined) {
      return { ...operationResponse, responseTxn: responseWithoutPastReads(requestTxn, operationResponse.responseTxn) };
    }
    if (requestRange === undefined || requestRange.revision <= 0 || operationResponse.responseRange === undefined)
      return operationResponse;
    const emptyRange = etcdserverpb.RangeResponse.create({ header: operationResponse.responseRange.header, kvs: [] });
    return { ...operationResponse, responseRange: emptyRange };
  });
  return { ...response, responses };
}
