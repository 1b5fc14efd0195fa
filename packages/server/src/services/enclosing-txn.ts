import { etcdserverpb } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import { type Encoded, isNestedTxn, partsOf, type TxnResult, withNestedTxns } from '@quorate/state-machine';

const { TxnRequestRaw, RequestOp, RequestOpRaw, PutRequest } = etcdserverpb;

/**
 * Returns a transaction that encloses the request, if the releases of etcd could judge the request itself differently.
 * Otherwise it returns undefined.
 *
 * Some releases check alarms and the auth revision only for the outermost operations, and some skip the outermost
 * ranges. A check before the proposal is not enough, because an alarm, a change of users or a compaction can reach the
 * log first. All releases judge this transaction alike:
 *
 *     if (no compares) then { the request } else { one write of the request }
 *
 * The `else` branch never runs, but every release checks its permission and its cost.
 * @param bytes the encoded request
 * @param admitsOldReleases whether the cluster version admits members before 3.7
 */
export function enclosingTxn(
  request: etcdserverpb.TxnRequest,
  bytes: Uint8Array,
  admitsOldReleases: boolean,
): Uint8Array | undefined {
  const isRisky = admitsOldReleases ? isRiskyForOldReleases : isNestedTxn;
  if (!request.success.some(isRisky) && !request.failure.some(isRisky)) return undefined;
  const write = oneWriteOf(request);
  if (write === undefined) return undefined;
  const success = [RequestOpRaw.encode(RequestOpRaw.create({ requestTxn: bytes }))];
  return TxnRequestRaw.encode(TxnRequestRaw.create({ success, failure: [RequestOp.encode(write)] }));
}

function isRiskyForOldReleases(operation: etcdserverpb.RequestOp): boolean {
  return isNestedTxn(operation) || (operation.requestRange?.revision ?? 0) !== 0;
}

/** Prefers a put, because only a put has a cost. */
function oneWriteOf(request: etcdserverpb.TxnRequest): etcdserverpb.RequestOp | undefined {
  const operations = withNestedTxns(request).flatMap(({ success, failure }) => [...success, ...failure]);
  const put = operations.find(({ requestPut }) => requestPut !== undefined)?.requestPut;
  if (put !== undefined) return RequestOp.create({ requestPut: PutRequest.create({ key: put.key }) });
  return operations.find(({ requestDeleteRange }) => requestDeleteRange !== undefined);
}

/** Returns the fields of the request's response, except the header, from the result of its {@link enclosingTxn}. */
export function enclosedResponse({ responses: [response = emptyBytes] }: TxnResult): Encoded[] {
  const chunks = partsOf([response]);
  // The response begins with its tag, its length, and the two bytes of an empty header.
  let skipped = (chunks[0] as Uint8Array).findIndex((byte, at) => at > 0 && byte < 0x80) + 3;
  return chunks
    .map((chunk) => {
      const start = Math.min(skipped, chunk.length);
      skipped -= start;
      return start === 0 ? chunk : (chunk as Uint8Array).subarray(start);
    })
    .filter((chunk) => chunk.length > 0);
}

/** Reads `succeeded` from an {@link enclosedResponse}. It is the first field, and is left out if it is false. */
export const hasSucceeded = ([first]: readonly Encoded[]): boolean => first instanceof Uint8Array && first[0] === 0x10;
