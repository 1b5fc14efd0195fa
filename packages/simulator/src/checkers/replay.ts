import { etcdserverpb } from '@quorate/api';
import type { AppliedEntry, KeyValueRequest } from '../history/history.ts';
import { AuthModel, type Caller } from '../model/auth-model.ts';
import { KeyValueModel } from '../model/key-value-model.ts';
import type { Applied, ModelRequest } from '../model/state.ts';
import { contentOf } from './operations.ts';

const noCaller: Caller = { username: '', authRevision: 0 };

/** A log entry with the result of the model. */
export interface ReplayedEntry {
  readonly index: number;
  readonly request: ModelRequest;
  readonly applied: Applied;
  /** Tells whether the entry created a revision. */
  readonly isChange: boolean;
}

/** The log as the model executes it: the result of every request, and the state at every revision. */
export class Replay {
  readonly model = new KeyValueModel();
  readonly auth = new AuthModel();
  private readonly changes = new Map<number, ReplayedEntry>();
  private readonly contents = new Map<string, ReplayedEntry[]>();
  /** The revisions of successful compactions. */
  readonly compactions = new Set<number>();

  /** Skips entries that do not concern keys, users or roles (empty entries, membership changes). */
  addEntry({ index, data }: AppliedEntry): void {
    if (data.length === 0) return;
    const entry = etcdserverpb.InternalRaftRequest.decode(data);
    const request = requestOf(entry);
    if (request === undefined) this.auth.apply(entry, entry.header ?? noCaller);
    else this.add(index, request, entry.header);
  }

  add(index: number, request: ModelRequest, caller: Caller = noCaller): void {
    const { model } = this;
    const error = this.auth.authorizationError(request, caller, model.state);
    const applied =
      error === undefined ? model.apply(request) : { state: model.state, events: [], error, response: undefined };
    const entry = { index, request, applied, isChange: applied.events.length > 0 };
    if (entry.isChange) this.changes.set(applied.state.revision, entry);
    if (!isOfKeyValue(request)) return;
    if (request.method === 'compact' && applied.error === undefined) this.compactions.add(request.message.revision);
    const content = contentOf(request);
    const same = this.contents.get(content);
    if (same === undefined) this.contents.set(content, [entry]);
    else same.push(entry);
  }

  get revision(): number {
    return this.model.revision;
  }

  /** The revision of the last compaction, -1 for none. */
  get compactRevision(): number {
    return this.model.state.compactRevision;
  }

  /** Returns the entry that created a revision. */
  changeAt(revision: number): ReplayedEntry | undefined {
    return this.changes.get(revision);
  }

  /** Returns the entries whose request has this content, in log order. */
  withContent(content: string): readonly ReplayedEntry[] {
    return this.contents.get(content) ?? [];
  }
}

/** Replays a log with the model. */
export function replayLog(log: readonly AppliedEntry[]): Replay {
  const replay = new Replay();
  for (const entry of log) replay.addEntry(entry);
  return replay;
}

function requestOf(request: etcdserverpb.InternalRaftRequest): ModelRequest | undefined {
  if (request.put !== undefined) return { method: 'put', message: request.put };
  if (request.deleteRange !== undefined) return { method: 'delete', message: request.deleteRange };
  if (request.txn !== undefined) return { method: 'txn', message: txnOfClient(request.txn) };
  if (request.compaction !== undefined) return { method: 'compact', message: request.compaction };
  if (request.leaseGrant !== undefined) return { method: 'lease-grant', message: request.leaseGrant };
  if (request.leaseRevoke !== undefined) return { method: 'lease-revoke', message: request.leaseRevoke };
  if (request.alarm !== undefined) return { method: 'alarm', message: request.alarm };
  return undefined;
}

/**
 * Returns the transaction that the client has sent. A member encloses every transaction that writes and has a nested
 * transaction, so an entry of this shape is never the request itself.
 */
export function txnOfClient(txn: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  const { compare, success, failure } = txn;
  const isEnclosing = compare.length === 0 && success.length === 1 && failure.length === 1;
  const write = failure[0]?.requestPut ?? failure[0]?.requestDeleteRange;
  return (isEnclosing && write !== undefined ? success[0]?.requestTxn : undefined) ?? txn;
}

export function isOfKeyValue(request: ModelRequest): request is KeyValueRequest {
  return request.method !== 'lease-grant' && request.method !== 'lease-revoke' && request.method !== 'alarm';
}
