import type { etcdserverpb } from '@quorate/api';
import { type Growth, growthOf, type MvccStore } from '@quorate/state-machine';
import type { Demand, WriteLimit } from './write-limit.ts';

/** Describes a put or a transaction, in the form of an operation of a transaction. */
export type Write = Partial<Pick<etcdserverpb.RequestOp, 'requestPut' | 'requestTxn'>>;

type Amounts = Omit<Demand, 'growing'>;

const nothing: Amounts = { puts: 0, keys: 0, bytes: 0 };

/**
 * Returns what a write needs from a limit. The branch of a transaction is not known before the entry is applied, so the
 * larger branch counts. For the same reason, deletes and shorter values make no room within their own request.
 */
export function demandOf(write: Write, limit: WriteLimit, store: MvccStore): Demand {
  const growing: Growth[] = [];
  const { puts, keys, bytes } = amountsOf(write, limit, store, growing);
  return { puts, keys, bytes, growing };
}

/** @param growing receives the puts that add bytes */
function amountsOf({ requestPut, requestTxn }: Write, limit: WriteLimit, store: MvccStore, growing: Growth[]): Amounts {
  if (requestPut !== undefined) return amountsOfPut(requestPut, limit, store, growing);
  if (requestTxn === undefined) return nothing;
  const add = (sum: Amounts, write: Write) => combine(sum, amountsOf(write, limit, store, growing), (a, b) => a + b);
  return combine(requestTxn.success.reduce(add, nothing), requestTxn.failure.reduce(add, nothing), Math.max);
}

function amountsOfPut(put: etcdserverpb.PutRequest, limit: WriteLimit, store: MvccStore, growing: Growth[]): Amounts {
  const { scope } = limit.config;
  if ('prefix' in scope && !hasPrefix(put.key, scope.prefix)) return nothing;
  const growth = limit.boundsSize ? growthOf(store, put) : undefined;
  if (growth === undefined || growth.bytes <= 0) return { puts: 1, keys: 0, bytes: 0 };
  growing.push(growth);
  return { puts: 1, keys: growth.keys, bytes: growth.bytes };
}

function combine(a: Amounts, b: Amounts, operation: (a: number, b: number) => number): Amounts {
  if (a === nothing) return b;
  if (b === nothing) return a;
  return { puts: operation(a.puts, b.puts), keys: operation(a.keys, b.keys), bytes: operation(a.bytes, b.bytes) };
}

function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  if (key.length < prefix.length) return false;
  // Prefixes often have the same beginning, such as `/registry/`.
  for (let i = prefix.length - 1; i >= 0; i--) if (key[i] !== prefix[i]) return false;
  return true;
}
