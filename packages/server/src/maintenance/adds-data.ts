import { etcdserverpb } from '@quorate/api';
import { withNestedTxns } from '@quorate/state-machine';
import { RequestField } from '../replica/proposals.ts';

/** Tells whether a request grants a lease, or may put a key that `counts`. */
export function addsData(field: number, request: Uint8Array, counts = (_key: Uint8Array) => true): boolean {
  const adds = (put: etcdserverpb.PutRequest | undefined) => put !== undefined && counts(put.key);
  if (field === RequestField.put) return adds(etcdserverpb.PutRequest.decode(request));
  if (field !== RequestField.txn) return field === RequestField.leaseGrant;
  return withNestedTxns(etcdserverpb.TxnRequest.decode(request)).some(({ success, failure }) =>
    [...success, ...failure].some(({ requestPut }) => adds(requestPut)),
  );
}
