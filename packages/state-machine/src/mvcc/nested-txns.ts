import type { etcdserverpb } from '@quorate/api';

type TxnRequest = etcdserverpb.TxnRequest;

export const isNestedTxn = ({ requestTxn }: etcdserverpb.RequestOp): boolean => requestTxn !== undefined;

/**
 * Returns a transaction and all transactions in it, each before its nested transactions. etcd can commit a nesting that
 * is deeper than the call stack of Node.js, so code that applies entries must not walk through it by recursion.
 */
export function withNestedTxns(request: TxnRequest): TxnRequest[] {
  const all = [request];
  for (const { success, failure } of all) {
    for (const { requestTxn } of success) if (requestTxn !== undefined) all.push(requestTxn);
    for (const { requestTxn } of failure) if (requestTxn !== undefined) all.push(requestTxn);
  }
  return all;
}
