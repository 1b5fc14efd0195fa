import { type ErrorSymbol, etcdserverpb, type mvccpb } from '@quorate/api';
import { assert } from '@quorate/base';
import type { KeyValueResponse } from '../history/history.ts';
import { Draft, headerOf, refusePut } from './draft.ts';
import { readRange } from './range.ts';
import {
  type Applied,
  emptyKeys,
  initialState,
  type Keys,
  type ModelRequest,
  type ModelState,
  type Past,
  putsOf,
} from './state.ts';
import { planTransaction, refusePlan, runPlan } from './transaction.ts';

const { AlarmAction, AlarmType } = etcdserverpb;
const leaseTtlMaxSeconds = 9_000_000_000;

/**
 * Executes a valid request on a state and returns the result. The model follows only
 * docs/spec/semantics.md#key-value-service, so that it is simple enough to be correct, and shares no code with the
 * state machine that it checks.
 */
export function applyRequest(state: ModelState, request: ModelRequest, past: Past): Applied {
  const alarmError = alarmErrorOf(state, request);
  if (alarmError !== undefined) return rejected(state, alarmError);
  switch (request.method) {
    case 'put': {
      const error = refusePut(state, request.message);
      if (error !== undefined) return rejected(state, error);
      const draft = new Draft(state);
      return changed(draft, { method: 'put', message: draft.put(request.message) });
    }
    case 'delete': {
      const draft = new Draft(state);
      return changed(draft, { method: 'delete', message: draft.deleteRange(request.message) });
    }
    case 'txn': {
      const plan = planTransaction(state, request.message);
      const error = refusePlan(state, plan);
      if (error !== undefined) return rejected(state, error);
      const draft = new Draft(state);
      const message = runPlan(draft, plan, past);
      return changed(draft, { method: 'txn', message: { ...message, header: headerOf(draft.revision) } });
    }
    case 'range':
      return range(state, request.message, past);
    case 'compact':
      return compact(state, request.message.revision);
    case 'lease-grant':
      return grantLease(state, request.message);
    case 'lease-revoke':
      return revokeLease(state, request.message.id);
    case 'alarm':
      return done(setAlarm(state, request.message));
  }
}

/** Rejects writes while an alarm is active: NOSPACE those that need space, CORRUPT all. */
function alarmErrorOf({ alarms }: ModelState, request: ModelRequest): ErrorSymbol | undefined {
  if (alarms.size === 0 || request.method === 'range' || request.method === 'alarm') return undefined;
  if (request.method === 'txn' && isReadOnly(request.message)) return undefined;
  const hasAlarm = (type: etcdserverpb.AlarmType) => alarms.values(`${type}:`, `${type};`).length > 0;
  if (hasAlarm(AlarmType.CORRUPT)) return 'ErrGRPCCorrupt';
  const needsSpace = request.method === 'lease-grant' || putsOf(request).length > 0;
  return needsSpace && hasAlarm(AlarmType.NOSPACE) ? 'ErrGRPCNoSpace' : undefined;
}

/**
 * Returns whether a member serves the transaction without a log entry: it contains only ranges, no nested transaction.
 */
export function isReadOnly({ success, failure }: etcdserverpb.TxnRequest): boolean {
  return [...success, ...failure].every(({ requestRange }) => requestRange !== undefined);
}

function range(state: ModelState, request: etcdserverpb.RangeRequest, past: Past): Applied {
  const { revision } = request;
  if (revision > state.revision) return rejected(state, 'ErrGRPCFutureRev');
  if (revision > 0 && revision < state.compactRevision) return rejected(state, 'ErrGRPCCompacted');
  const keys = revision > 0 ? past(revision) : state.keys;
  assert(keys !== undefined, `keys at revision ${revision} are known`);
  return done(state, {
    method: 'range',
    message: { ...readRange(keys, request), header: headerOf(state.revision) },
  });
}

function compact(state: ModelState, revision: number): Applied {
  if (revision <= state.compactRevision) return rejected(state, 'ErrGRPCCompacted');
  if (revision > state.revision) return rejected(state, 'ErrGRPCFutureRev');
  const message = etcdserverpb.CompactionResponse.create({ header: headerOf(state.revision) });
  return done({ ...state, compactRevision: revision }, { method: 'compact', message });
}

function grantLease(state: ModelState, { id, ttl }: etcdserverpb.LeaseGrantRequest): Applied {
  if (ttl > leaseTtlMaxSeconds) return rejected(state, 'ErrGRPCLeaseTTLTooLarge');
  if (state.leases.has(String(id))) return rejected(state, 'ErrGRPCLeaseExist');
  return done({ ...state, leases: state.leases.set(String(id), true) });
}

/** Deletes all keys of the lease in one revision. */
function revokeLease(state: ModelState, id: bigint): Applied {
  if (!state.leases.has(String(id))) return rejected(state, 'ErrGRPCLeaseNotFound');

  const draft = new Draft({ ...state, leases: state.leases.delete(String(id)) });
  draft.delete(state.keys.values().filter(({ lease }) => lease === id));
  return changed(draft);
}

function setAlarm(state: ModelState, { action, memberId, alarm }: etcdserverpb.AlarmRequest): ModelState {
  const name = `${alarm}:${memberId}`;
  if (alarm === AlarmType.NONE) return state;
  if (action === AlarmAction.ACTIVATE) return { ...state, alarms: state.alarms.set(name, true) };
  if (action === AlarmAction.DEACTIVATE) return { ...state, alarms: state.alarms.delete(name) };
  return state;
}

function rejected(state: ModelState, error: ErrorSymbol): Applied {
  return { state, events: [], error, response: undefined };
}

function done(state: ModelState, response?: KeyValueResponse): Applied {
  return { state, events: [], error: undefined, response };
}

function changed(draft: Draft, response?: KeyValueResponse): Applied {
  return { state: draft.state, events: draft.events, error: undefined, response };
}

/** Executes requests in order and keeps the keys and events of every revision. */
export class KeyValueModel {
  state: ModelState = initialState;
  /** The keys of each revision. Revisions 0 and 1 are empty. */
  private readonly keysByRevision: Keys[] = [emptyKeys, emptyKeys];
  private readonly eventsByRevision: (readonly mvccpb.Event[])[] = [[], []];

  get revision(): number {
    return this.state.revision;
  }

  apply(request: ModelRequest): Applied {
    const applied = applyRequest(this.state, request, (revision) => this.keysAt(revision));
    this.state = applied.state;
    if (applied.events.length > 0) {
      this.keysByRevision.push(applied.state.keys);
      this.eventsByRevision.push(applied.events);
      assert(this.keysByRevision.length === this.revision + 1, 'a change creates one revision');
    }
    return applied;
  }

  /** Returns the keys of a revision, even of a compacted one; undefined when the revision does not exist. */
  keysAt(revision: number): Keys | undefined {
    return this.keysByRevision[revision];
  }

  /** Returns the events of a revision, in order. */
  eventsOf(revision: number): readonly mvccpb.Event[] {
    return this.eventsByRevision[revision] ?? [];
  }

  /** Returns the response of a read at a past revision, as if nothing had been compacted. */
  readAt(revision: number, request: ModelRequest): Applied | undefined {
    const keys = this.keysAt(revision);
    if (keys === undefined) return undefined;
    return applyRequest({ ...initialState, revision, keys }, request, (past) => this.keysAt(past));
  }
}
