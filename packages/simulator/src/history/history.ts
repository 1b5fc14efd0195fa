import type { etcdserverpb } from '@quorate/api';

/** A decoded request of the KV service. */
export type KeyValueRequest =
  | { readonly method: 'put'; readonly message: etcdserverpb.PutRequest }
  /** With `isStream`, the client calls RangeStream. */
  | { readonly method: 'range'; readonly message: etcdserverpb.RangeRequest; readonly isStream?: boolean }
  | { readonly method: 'delete'; readonly message: etcdserverpb.DeleteRangeRequest }
  | { readonly method: 'txn'; readonly message: etcdserverpb.TxnRequest }
  | { readonly method: 'compact'; readonly message: etcdserverpb.CompactionRequest };

export type KeyValueResponse =
  | { readonly method: 'put'; readonly message: etcdserverpb.PutResponse }
  /** The `message` of a RangeStream is the sum of its `parts`. */
  | {
      readonly method: 'range';
      readonly message: etcdserverpb.RangeResponse;
      readonly parts?: readonly etcdserverpb.RangeResponse[];
    }
  | { readonly method: 'delete'; readonly message: etcdserverpb.DeleteRangeResponse }
  | { readonly method: 'txn'; readonly message: etcdserverpb.TxnResponse }
  | { readonly method: 'compact'; readonly message: etcdserverpb.CompactionResponse };

/**
 * The knowledge of a client about the result of a call. `rejected`: the member reported that it changed nothing
 * (invalid request, compacted or future revision, no space, no permission). `unknown`: any other error. The request may
 * have taken effect at any time after its beginning, or never.
 */
export type Outcome =
  | { readonly kind: 'ok'; readonly response: KeyValueResponse }
  | { readonly kind: 'rejected'; readonly code: number; readonly text: string }
  | { readonly kind: 'unknown'; readonly code: number; readonly text: string };

/** A call of a client. Each client has one call at a time. Times are those of the simulation, in milliseconds. */
export interface Operation {
  readonly id: number;
  readonly client: number;
  /**
   * The name of the member with the number of its process, because a member may not know after a crash what it returned
   * before.
   */
  readonly member: string;
  readonly request: KeyValueRequest;
  readonly invokedMs: number;
  /** The time of the response; Infinity for an unknown outcome. */
  readonly returnedMs: number;
  readonly outcome: Outcome;
}

/** A call of a lock, an election or an administrator. Times are those of the simulation, in milliseconds. */
export interface CallRecord<Request = unknown, Response = unknown> {
  readonly client: string;
  readonly member: string;
  /** The gRPC path of the method. */
  readonly path: string;
  readonly request: Request;
  /** A unary call has one response or an error. A stream may have both. */
  readonly responses: readonly Response[];
  readonly error: string | undefined;
  readonly invokedMs: number;
  /** The time of the last response, of the error or of the timeout. */
  readonly returnedMs: number;
}

/** A watch from its creation to its end, on one stream to one member. */
export interface WatchRecord {
  readonly id: number;
  readonly client: number;
  readonly member: string;
  readonly request: etcdserverpb.WatchCreateRequest;
  readonly invokedMs: number;
  /** All responses in the order of their arrival. The first one confirms the creation. */
  readonly responses: readonly { readonly atMs: number; readonly message: etcdserverpb.WatchResponse }[];
  /**
   * The watch must have received all events up to this revision, because its stream was open and its member caught up
   * when the run ended. 0 for all other watches.
   */
  readonly completeTo: number;
}

/** A lease as its client saw it. Times are those of the simulation, in milliseconds. */
export interface LeaseRecord {
  readonly id: bigint;
  readonly client: number;
  /** The granted time to live. */
  readonly ttlSeconds: number;
  /** The times that members have promised: by the grant, by renewals and by LeaseTimeToLive. */
  readonly renewals: { readonly sentMs: number; readonly receivedMs: number; readonly ttlSeconds: number }[];
  /** The renewals whose response said that the lease does not exist. */
  readonly losses: { readonly sentMs: number; readonly receivedMs: number }[];
  /** The time at which the client revoked the lease; undefined if it never did. */
  revokedMs: number | undefined;
}

/** A write that a lock or an election guards. */
export interface GuardedWrite {
  readonly what: 'lock' | 'election' | 'application';
  readonly client: number;
  /** The fencing token: the create revision of the client's key. */
  readonly token: number;
  /** The revision of the write. */
  readonly revision: number;
}

/** A change of a user, from the first request to its success; `returnedMs` is Infinity before that. */
export interface Change {
  readonly invokedMs: number;
  readonly returnedMs: number;
}

/** A change of the permission of the restricted user. */
export interface PermissionChange extends Change {
  readonly isAllowed: boolean;
}

/** A linearizable read that a member served for a token that the client had known since `grantedMs`. */
export interface TokenUse {
  readonly member: string;
  readonly grantedMs: number;
  readonly invokedMs: number;
}

/** A put or linearizable read of the restricted user that succeeded or was denied. */
export interface RestrictedOperation {
  readonly what: 'put' | 'get';
  readonly member: string;
  readonly isDenied: boolean;
  readonly invokedMs: number;
  readonly returnedMs: number;
}

/** The copy that a client keeps of the keys under a prefix. It maps each key to its last modification at a revision. */
export interface MirrorView {
  readonly client: number;
  readonly revision: number;
  readonly keys: ReadonlyMap<string, number>;
}

/** A log entry as a member applied it. `data` is that of the raftpb entry, an encoded InternalRaftRequest. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

export interface TimedEntry extends AppliedEntry {
  /** The time at which the first member applied the entry. */
  readonly appliedMs: number;
  /** Tells whether applying the entry returned an error and changed nothing. */
  readonly isRejected?: boolean;
}

/** The requests of the clients, and everything that clients and watches received. */
export interface History {
  readonly operations: readonly Operation[];
  readonly watches: readonly WatchRecord[];
  /** The views of mirrors, of the keys that key-value clients write. */
  readonly mirrors?: readonly MirrorView[];
  /** The applied log, ascending by index without gaps from the first entry on. All members agree on it. */
  readonly log: readonly AppliedEntry[];
}

/** A violation: the checker and one line that describes it, with the numbers to search for in a trace. */
export interface Violation {
  readonly checker: string;
  readonly text: string;
}
