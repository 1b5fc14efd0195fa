import type { etcdserverpb } from '@quorate/api';
import { growthOf, type MvccStore } from '@quorate/state-machine';
import type { Demand, WriteLimit } from './write-limit.ts';

/** Describes a put or a transaction, in the form of an operation of a transaction. */
export type Write = Partial<Pick<etcdserverpb.RequestOp, 'requestPut' | 'requestTxn'>>;

const nothing: Demand = { puts: 0, keys: 0, bytes: 0 };

/**
 * Returns what a write needs from a limit. The branch of a transaction is not known before the entry is applied, so the
 * larger branch counts. For the same reason, deletes and shorter values make no room within their own request.
 */
export function demandOf({ requestPut, requestTxn }: Write, limit: WriteLimit, store: MvccStore): Demand {
  if (requestPut !== undefined) return demandOfPut(requestPut, limit, store);
  if (requestTxn === undefined) return nothing;
  const add = (sum: Demand, write: Write) => combine(sum, demandOf(write, limit, store), (a, b) => a + b);
  return combine(requestTxn.success.reduce(add, nothing), requestTxn.failure.reduce(add, nothing), Math.max);
}

function demandOfPut(put: etcdserverpb.PutRequest, limit: WriteLimit, store: MvccStore): Demand {
  const { scope } = limit.config;
  if ('prefix' in scope && !hasPrefix(put.key, scope.prefix)) return nothing;
  const { keys, bytes } = limit.boundsSize ? growthOf(store, put) : nothing;
  return { puts: 1, keys, bytes: Math.max(0, bytes) };
}

function combine(a: Demand, b: Demand, operation: (a: number, b: number) => number): Demand {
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
