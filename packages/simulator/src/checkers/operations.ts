import { type etcdserverpb, type Method, services } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import type { KeyValueRequest, KeyValueResponse, Operation } from '../history/history.ts';
import { isReadOnly } from '../model/key-value-model.ts';
import { formatBytes } from './difference.ts';

const { Put, Range, DeleteRange, Txn, Compact } = services.KV.methods;
const methods = { put: Put, range: Range, delete: DeleteRange, txn: Txn, compact: Compact };

export const methodOf = ({ method }: KeyValueRequest) => methods[method] as Method<object, object>;

/** An operation that has a response. */
export interface CompletedOperation {
  readonly operation: Operation;
  readonly response: KeyValueResponse;
  /** The revision of the response header. */
  readonly revision: number;
}

export function completedOperations(operations: readonly Operation[]): CompletedOperation[] {
  return operations.flatMap((operation) => {
    if (operation.outcome.kind !== 'ok') return [];
    const { response } = operation.outcome;
    return { operation, response, revision: response.message.header?.revision ?? 0 };
  });
}

/** Sorts operations by the time of their invocation. The IDs give the order of the calls of one client. */
export function inOrderOfInvocation(operations: readonly Operation[]): Operation[] {
  return [...operations].sort((a, b) => a.invokedMs - b.invokedMs || a.id - b.id);
}

/** Returns whether a member serves the request without a log entry. */
export function isRead(request: KeyValueRequest): boolean {
  return request.method === 'range' || (request.method === 'txn' && isReadOnly(request.message));
}

/** Returns whether a read may return an old state. A transaction may only when all of its ranges are serializable. */
export function isSerializable(request: KeyValueRequest): boolean {
  if (request.method === 'range') return request.message.serializable;
  if (request.method !== 'txn' || !isReadOnly(request.message)) return false;
  const { success, failure } = request.message;
  return [...success, ...failure].every(({ requestRange }) => requestRange?.serializable === true);
}

/** Returns whether the response of a write reports a change. */
export function hasChanged(response: KeyValueResponse): boolean {
  if (response.method === 'put') return true;
  if (response.method === 'delete') return response.message.deleted > 0;
  return response.method === 'txn' && txnHasChanged(response.message);
}

function txnHasChanged({ responses }: etcdserverpb.TxnResponse): boolean {
  return responses.some(
    ({ responsePut, responseDeleteRange, responseTxn }) =>
      responsePut !== undefined ||
      (responseDeleteRange?.deleted ?? 0) > 0 ||
      (responseTxn !== undefined && txnHasChanged(responseTxn)),
  );
}

/** Returns equal strings only for equal requests, for use as a map key. */
export function contentOf(request: KeyValueRequest): string {
  return request.method + latin1FromBytes(methodOf(request).request.encode(request.message));
}

/** Returns `operation 12 (client 3 at m1, put "a")`, the name that violations use. */
export function nameOf({ id, client, member, request }: Operation): string {
  return `operation ${id} (client ${client} at ${member}, ${nameOfRequest(request)})`;
}

export function nameOfRequest(request: KeyValueRequest): string {
  switch (request.method) {
    case 'put':
      return `put ${formatBytes(request.message.key)}`;
    case 'range':
      return `range ${request.isStream === true ? 'stream ' : ''}${nameOfInterval(request.message)}`;
    case 'delete':
      return `delete ${nameOfInterval(request.message)}`;
    case 'txn':
      return `txn of ${request.message.success.length}/${request.message.failure.length}`;
    case 'compact':
      return `compact ${request.message.revision}`;
  }
}

export function nameOfInterval({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): string {
  return rangeEnd.length === 0 ? formatBytes(key) : `[${formatBytes(key)}, ${formatBytes(rangeEnd)})`;
}
