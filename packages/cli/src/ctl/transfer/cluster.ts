import { etcdserverpb, GrpcStatus, reportsWriteRate, services } from '@quorate/api';
import { backoffMs } from '@quorate/base';
import { sleep } from '@quorate/base/node';
import { type Client, EtcdError } from '@quorate/client';
import { type Destination, LeaseTtls, type StoredKey } from '@quorate/transfer';
import type { Session } from '../session.ts';

const { Range, Txn } = services.KV.methods;
const { LeaseGrant, LeaseTimeToLive } = services.Lease.methods;
const { Compare, PutRequest, RangeRequest, RequestOp } = etcdserverpb;

/** The keys of a cluster with a prefix, at a revision. */
export interface KeySource {
  readonly client: Client;
  readonly prefix: Buffer;
  readonly revision: number | undefined;
}

const firstPauseMs = 10;
const pauseMsMax = 500;

/** Reads the keys at one revision, without converting them. */
export async function* pagesOf({ client, prefix, revision }: KeySource): AsyncGenerator<readonly StoredKey[]> {
  for await (const { kvs } of client.range({ prefix }, { revision }).responses()) yield kvs;
}

export function leaseTtlsOf(session: Session, client: Client): LeaseTtls {
  return new LeaseTtls(async (id) => (await session.tryCall(client, LeaseTimeToLive, { id, keys: false })).grantedTtl);
}

type Condition = Pick<etcdserverpb.TxnRequest, 'compare' | 'failure'>;

const readOf = (key: Uint8Array) => RequestOp.create({ requestRange: RangeRequest.create({ key }) });
const keysIn = ({ responses }: etcdserverpb.TxnResponse) => responses.map(({ responseRange }) => responseRange?.kvs[0]);

export function destinationOf(session: Session, client: Client): Destination {
  const commit = (success: etcdserverpb.RequestOp[], condition?: Condition) =>
    session.tryCall(client, Txn, Txn.request.create({ success, ...condition }), {
      isExpected: (error) => (success.length > 1 && isTooLarge(error)) || isLeaseMissing(error) || isTooFast(error),
    });
  const put = async (keys: readonly StoredKey[], condition?: Condition) => {
    const puts = keys.map((key) => RequestOp.create({ requestPut: PutRequest.create(key) }));
    for (let failures = 1; ; failures++) {
      try {
        return await commit(puts, condition);
      } catch (error) {
        // Several keys also count as too large, so the caller divides them.
        if (keys.length > 1 || !isTooFast(error)) throw error;
        await sleep(backoffMs(firstPauseMs, failures, pauseMsMax));
      }
    }
  };
  let clusterId: bigint | undefined;
  return {
    ttls: leaseTtlsOf(session, client),
    read: async (keys) => keysIn(await commit(keys.map(readOf))),
    write: async (keys) => void (await put(keys)),
    async create(keys) {
      // Only a missing key has the version 0.
      const compare = keys.map(({ key }) => Compare.create({ key, version: 0 }));
      const response = await put(keys, { compare, failure: keys.map(({ key }) => readOf(key)) });
      return response.succeeded ? undefined : keysIn(response);
    },
    grant: async (ttl) => (await session.tryCall(client, LeaseGrant, LeaseGrant.request.create({ ttl }))).id,
    async clusterId(key) {
      clusterId ??= (await session.tryCall(client, Range, RangeRequest.create({ key, countOnly: true }))).header
        ?.clusterId;
      return clusterId ?? 0n;
    },
    async leaseAt(key, revision) {
      const isExpected = (error: unknown) =>
        hasSymbol(error, 'ErrGRPCCompacted') || hasSymbol(error, 'ErrGRPCFutureRev');
      try {
        const { kvs } = await session.tryCall(client, Range, RangeRequest.create({ key, revision }), { isExpected });
        return kvs[0]?.lease ?? 0n;
      } catch (error) {
        if (!isExpected(error)) throw error;
        return hasSymbol(error, 'ErrGRPCCompacted') ? 'compacted' : 0n;
      }
    },
    isTooLarge,
    isLeaseMissing,
  };
}

const hasSymbol = (error: unknown, symbol: EtcdError['symbol']): boolean =>
  error instanceof EtcdError && error.symbol === symbol;
export const isLeaseMissing = (error: unknown): boolean => hasSymbol(error, 'ErrGRPCLeaseNotFound');

/** Tells whether a write limit rejects the write now, and will accept it later. */
const isTooFast = (error: unknown): boolean => error instanceof EtcdError && reportsWriteRate(error.message);

export function isTooLarge(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  const { code, symbol } = error;
  // The limit of gRPC has no name in etcd.
  if (symbol === undefined) return code === GrpcStatus.ResourceExhausted;
  return symbol === 'ErrGRPCTooManyOps' || symbol === 'ErrGRPCRequestTooLarge';
}
