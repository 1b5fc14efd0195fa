import { isFailure } from './errors.ts';
import type { Gateway } from './gateway.ts';
import type { Header } from './messages.ts';

/** A key or a range of keys, as a request has them. */
export interface WireRange {
  readonly key: string;
  readonly range_end?: string;
}

/**
 * Proves that the user may read a key or a range now. It needs no quorum, and never asks for a login.
 * @returns the revision of the member that has checked the permission
 * @throws GatewayError if the user may not read all of the range
 */
export async function checkReadPermission(gateway: Gateway, range: WireRange, signal: AbortSignal): Promise<number> {
  const options = { signal, endpoint: gateway.preferredEndpoint };
  const revisionOf = ({ header }: { readonly header?: Header }) => Number(header?.revision ?? 0);
  const request = { ...range, count_only: true, serializable: true };
  if (range.range_end !== undefined) {
    try {
      // etcd counts the keys of a range one by one. It checks the permission for both branches, but runs only one.
      const txn = { failure: [{ request_range: request }] };
      return revisionOf(await gateway.callOnce('kv/txn', txn, gateway.token, options));
    } catch (error) {
      // Above its quota, an old etcd also rejects transactions that only read.
      if (!isFailure(error, 'noSpace')) throw error;
    }
  }
  return revisionOf(await gateway.callOnce('kv/range', request, gateway.token, options));
}
