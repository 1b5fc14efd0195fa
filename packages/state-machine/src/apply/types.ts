import type { ErrorSymbol, etcdserverpb, MemberInfo } from '@quorate/api';
import type { Steps } from '@quorate/base';
import type { AuthResult } from '../auth/index.ts';
import type { GrantResult } from '../lease/index.ts';
import type { ChangeOutcome } from '../membership/cluster.ts';
import type { Encoded } from '../mvcc/encoded.ts';
import type { ResponseDraft } from '../mvcc/response-draft.ts';

/** Describes a committed normal entry. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

/**
 * Describes the result of an applied request. `revision` is the revision of the store after it. Key-values and
 * responses of operations are encoded messages that belong to the store. The receiver of a `draft` must release its
 * pin.
 */
export type ApplyResult =
  | {
      readonly kind: 'put';
      readonly revision: number;
      /** It has the encoded field `prev_kv` of the response, if the request asks for that. */
      readonly previous?: { readonly field: Encoded; readonly draft: ResponseDraft };
    }
  | {
      readonly kind: 'delete';
      readonly revision: number;
      readonly deleted: number;
      /** The encoded field `prev_kvs` of the response. */
      readonly prevKvs: Encoded;
      readonly draft: ResponseDraft;
    }
  | {
      readonly kind: 'txn';
      readonly revision: number;
      readonly succeeded: boolean;
      /** The transaction has changed a key. */
      readonly hasWritten: boolean;
      /** Each element is an encoded ResponseOp. */
      readonly responses: Encoded[];
      readonly draft: ResponseDraft;
    }
  /** `physical` resolves when the compaction is on disk. */
  | { readonly kind: 'compaction'; readonly revision: number; readonly physical: Promise<void> }
  | { readonly kind: 'lease-grant'; readonly revision: number; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly kind: 'lease-revoke'; readonly revision: number }
  | { readonly kind: 'alarm'; readonly revision: number; readonly alarms: readonly etcdserverpb.AlarmMember[] }
  /**
   * Describes the result of a configuration change, which may be rejected. `members` is the list after the change, by
   * ascending id.
   */
  | {
      readonly kind: 'membership';
      readonly revision: number;
      readonly outcome: ChangeOutcome;
      readonly members: readonly MemberInfo[];
    }
  /** Lease checkpoints, cluster version, member attributes and downgrades have this result without other fields. */
  | { readonly kind: 'done'; readonly revision: number }
  | (AuthResult & { readonly revision: number })
  | {
      readonly kind: 'error';
      readonly symbol: ErrorSymbol;
      readonly revision: number;
      /**
       * It is set when a compaction was rejected because its revision is already compacted. It resolves when the
       * earlier compaction is on disk.
       */
      readonly physical?: Promise<void>;
    };

/** Describes the part of the lessor that log entries change. */
export interface LeaseStateMachine {
  grant(id: bigint, ttlSeconds: number): GrantResult;
  keysInOrder(id: bigint): Steps<readonly string[]>;
  revoke(id: bigint): boolean;
  checkpoint(id: bigint, remainingTtlSeconds: number): void;
  has(id: bigint): boolean;
}

/** Describes the part of the membership that normal entries change. */
export interface MembershipStateMachine {
  setClusterVersion(version: string): void;
  setAttributes(memberId: bigint, name: string, clientUrls: readonly string[]): void;
  setDowngrade(enabled: boolean, targetVersion: string): void;
}

/** The result of an entry, with the id of its request as two 32-bit halves. */
export interface AppliedRequest {
  readonly idHigh: number;
  readonly idLow: number;
  readonly result: ApplyResult;
}
