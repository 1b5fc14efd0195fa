import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import { type Clock, finishSteps, latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { type Backend, createMemoryBackend } from '@quorate/storage';
import { AuthStore, anonymous, type Identity } from '../../auth/index.ts';
import { Lessor } from '../../lease/index.ts';
import { bytesOf } from '../../mvcc/index.ts';
import {
  checkDeleteRangeRequest,
  checkPutRequest,
  checkRangeRequest,
  checkTxnRequest,
  isReadOnlyTxn,
} from '../../mvcc/request-checks.ts';
import { openStore } from '../../mvcc/restore.ts';
import type { MvccStore } from '../../mvcc/store.ts';
import { readTxn } from '../../mvcc/txn.ts';
import { AlarmStore } from '../alarm-store.ts';
import { Applier, type ApplierDeps } from '../applier.ts';
import type { Divergence } from '../divergence.ts';
import { Quota } from '../quota.ts';
import type { ApplyResult } from '../types.ts';

type Init<T> = { [Key in keyof T]?: T[Key] | undefined };

interface TestMachineOptions {
  readonly backend?: Backend;
  readonly quotaBytes?: number;
  readonly size?: () => number;
  readonly auth?: AuthStore;
  readonly applier?: Pick<ApplierDeps, 'isAwaited' | 'responseBytesMax'>;
}

/**
 * Runs the whole state machine on a backend in memory. Like the RPC layer, it checks a request first and then applies
 * it as a log entry.
 */
export class TestMachine {
  readonly backend: Backend;
  readonly lessor: Lessor;
  readonly alarms: AlarmStore;
  readonly auth: AuthStore;
  /** This user sends the proposed requests. */
  identity: Identity = anonymous;
  readonly store: MvccStore;
  readonly applier: Applier;
  readonly membership: string[] = [];
  /** The indexes of the entries that were reported as entries of the membership. */
  readonly membershipIndexes: number[] = [];
  readonly divergences: Divergence[] = [];
  clusterVersion: string | undefined = '3.7.0';
  overQuota = 0;
  private lastId = 0n;

  private constructor(backend: Backend, lessor: Lessor, store: MvccStore, quota: Quota, options: TestMachineOptions) {
    this.backend = backend;
    this.lessor = lessor;
    this.store = store;
    this.alarms = new AlarmStore(backend);
    const clusterVersion = () => this.clusterVersion;
    const hashPassword = (password: string) => `hash of ${password}`;
    this.auth = options.auth ?? new AuthStore({ backend, leases: lessor, clusterVersion, hashPassword });
    const { membership } = this;
    this.applier = new Applier(
      {
        store,
        alarms: this.alarms,
        leases: lessor,
        auth: this.auth,
        membership: {
          setClusterVersion: (version) => membership.push(`version ${version}`),
          setAttributes: (id, name, urls) => membership.push(`attributes ${id.toString(16)} ${name} ${urls}`),
          setDowngrade: (enabled, version) => membership.push(`downgrade ${enabled} ${version}`),
        },
        quota,
        ...options.applier,
        sharesEntryData: true,
        clusterVersion,
        onMembershipEntry: (_, index) => this.membershipIndexes.push(index),
        onDivergence: (divergence) => this.divergences.push(divergence),
        logger: silentLogger,
        onOverQuota: () => {
          this.overQuota += 1;
        },
      },
      backend.consistentIndex,
    );
  }

  static async open(clock: Clock, options: TestMachineOptions = {}) {
    const backend = options.backend ?? createMemoryBackend({ clock });
    const lessor = new Lessor({ backend }, { ttlSecondsMin: 2 });
    const random = new SeededRandom(1);
    const store = await openStore({ backend, clock, random, logger: silentLogger, leases: lessor });
    const size = options.size ?? (() => backend.size());
    return new TestMachine(backend, lessor, store, new Quota(size, options.quotaBytes ?? 0), options);
  }

  /** Applies one request as the next entry. */
  propose(request: Init<etcdserverpb.InternalRaftRequest>): ApplyResult {
    this.lastId += 1n;
    const header = etcdserverpb.RequestHeader.create({ id: this.lastId, ...this.identity });
    const { InternalRaftRequest } = etcdserverpb;
    return this.applyBytes(InternalRaftRequest.encode(InternalRaftRequest.create({ ...request, header })), this.lastId);
  }

  /** Applies data as the next entry and checks that the result has the id of the request. */
  applyBytes(data: Uint8Array, id: bigint): ApplyResult {
    const { applier } = this;
    const applied = applier.apply({ index: applier.appliedIndex + 1, term: 1, data });
    const resultId = applied && (BigInt(applied.idHigh) << 32n) | BigInt(applied.idLow);
    if (applied === undefined || resultId !== id) throw new Error(`response to ${resultId} instead of ${id}`);
    return applied.result;
  }

  range(init: Init<etcdserverpb.RangeRequest>): etcdserverpb.RangeResponse | ErrorSymbol {
    const request = etcdserverpb.RangeRequest.create(init);
    const result = checkRangeRequest(request) ?? this.store.range(request);
    if (typeof result === 'string') return result;
    const { RangeResponseRaw, RangeResponse, ResponseHeader } = etcdserverpb;
    const header = ResponseHeader.encode(ResponseHeader.create({ revision: result.revision }));
    return RangeResponse.decode(RangeResponseRaw.encode({ ...result, header }));
  }

  put(key: string, value: string, init: Init<etcdserverpb.PutRequest> = {}): ApplyResult | ErrorSymbol {
    const put = etcdserverpb.PutRequest.create({ key: latin1ToBytes(key), value: latin1ToBytes(value), ...init });
    return checkPutRequest(put) ?? symbolOf(this.propose({ put }));
  }

  delete(key: string, rangeEnd = '', prevKv = false): ApplyResult | ErrorSymbol {
    const init = { key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd), prevKv };
    const deleteRange = etcdserverpb.DeleteRangeRequest.create(init);
    return checkDeleteRangeRequest(deleteRange) ?? symbolOf(this.propose({ deleteRange }));
  }

  /** Returns the response with the store's revision in its header. */
  txn(init: Init<etcdserverpb.TxnRequest>, operationsMax = 128): etcdserverpb.TxnResponse | ErrorSymbol {
    const txn = etcdserverpb.TxnRequest.create(init);
    const error = checkTxnRequest(txn, operationsMax);
    if (error !== undefined) return error;
    const result = isReadOnlyTxn(txn) ? finishSteps(readTxn(this.store, txn)) : symbolOf(this.propose({ txn }));
    if (typeof result === 'string') return result;
    if (!('responses' in result)) throw new Error(`transaction answered as ${result.kind}`);
    const { TxnResponseRaw, TxnResponse, ResponseHeader } = etcdserverpb;
    const header = ResponseHeader.encode(ResponseHeader.create({ revision: this.store.currentRevision }));
    const { succeeded, responses } = result;
    return TxnResponse.decode(TxnResponseRaw.encode({ header, succeeded, responses: responses.map(bytesOf) }));
  }

  compact(revision: number): ApplyResult | ErrorSymbol {
    return symbolOf(this.propose({ compaction: etcdserverpb.CompactionRequest.create({ revision }) }));
  }

  grant(id: bigint, ttl = 60): ApplyResult | ErrorSymbol {
    return symbolOf(this.propose({ leaseGrant: etcdserverpb.LeaseGrantRequest.create({ id, ttl }) }));
  }

  revoke(id: bigint): ApplyResult | ErrorSymbol {
    return symbolOf(this.propose({ leaseRevoke: etcdserverpb.LeaseRevokeRequest.create({ id }) }));
  }

  alarm(action: number, memberId: bigint, alarm: number): ApplyResult | ErrorSymbol {
    return symbolOf(this.propose({ alarm: etcdserverpb.AlarmRequest.create({ action, memberId, alarm }) }));
  }
}

/** Converts an error to its symbol, so that tests can compare results easily. */
function symbolOf(result: ApplyResult): ApplyResult | ErrorSymbol {
  return result.kind === 'error' ? result.symbol : result;
}

export function rangeOp(key: string, init: Init<etcdserverpb.RangeRequest> = {}): etcdserverpb.RequestOp {
  const requestRange = etcdserverpb.RangeRequest.create({ key: latin1ToBytes(key), ...init });
  return etcdserverpb.RequestOp.create({ requestRange });
}

export function putOp(key: string, value = 'v', init: Init<etcdserverpb.PutRequest> = {}): etcdserverpb.RequestOp {
  const requestPut = etcdserverpb.PutRequest.create({ key: latin1ToBytes(key), value: latin1ToBytes(value), ...init });
  return etcdserverpb.RequestOp.create({ requestPut });
}

export function deleteOp(key: string, rangeEnd = ''): etcdserverpb.RequestOp {
  const init = { key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) };
  return etcdserverpb.RequestOp.create({ requestDeleteRange: etcdserverpb.DeleteRangeRequest.create(init) });
}

export function txnOp(init: Init<etcdserverpb.TxnRequest>): etcdserverpb.RequestOp {
  return etcdserverpb.RequestOp.create({ requestTxn: etcdserverpb.TxnRequest.create(init) });
}

export function compare(key: string, init: Init<etcdserverpb.Compare>): etcdserverpb.Compare {
  return etcdserverpb.Compare.create({ key: latin1ToBytes(key), ...init });
}
