import type { etcdserverpb } from '@quorate/api';

/** Reads `succeeded` from the beginning of a TxnResponse, where it follows the header and its length. */
export function hasSucceeded(head: Uint8Array): boolean {
  const at = 2 + (head[1] ?? 0);
  return head[at] === 0x10 && head[at + 1] === 1;
}

/** Tells whether a branch has a put or a delete. Those of a nested transaction depend on its own conditions. */
export function hasWrites(operations: readonly etcdserverpb.RequestOp[]): boolean {
  return operations.some(
    ({ requestPut, requestDeleteRange, requestTxn }) =>
      (requestPut ?? requestDeleteRange) !== undefined ||
      (requestTxn !== undefined && (hasWrites(requestTxn.success) || hasWrites(requestTxn.failure))),
  );
}
