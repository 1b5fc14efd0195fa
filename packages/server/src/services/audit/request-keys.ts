import { AnyIdWatchRequest, decodeUtf8, encodeBase64, etcdserverpb, type MessageCodec, services } from '@quorate/api';
import { boundedText } from '@quorate/base';
import { decodeRequest } from '../responses.ts';

/** A range of keys as text: UTF-8, or base64 with the prefix `base64:`. */
export interface ShownRange {
  readonly key: string;
  /** The end of the range; undefined for a single key, and `\0` for a range without an end. */
  readonly range_end?: string;
  readonly lease?: string;
  /** The place in a transaction, such as `compare` or `success.put`. */
  readonly op?: string;
}

/** The limit of ranges that are logged for one request. */
export const shownRangesMax = 32;
/** A line has up to this number of bytes of a key, and of characters of a name or an error. `…` marks a cut. */
export const shownLengthMax = 1024;

interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly lease?: bigint | undefined;
  readonly op?: string;
}

const { KV, Watch } = services;

/**
 * Returns the key ranges in a request, in their order. A request without keys has none, and neither has a request that
 * its handler does not decode.
 */
export function keysOf(path: string, message: Uint8Array, txnOpsMax?: number): ShownRange[] {
  const ranges: Range[] = [];
  if (path === KV.methods.Txn.path) {
    const request = tryDecode(etcdserverpb.TxnRequest, message, txnOpsMax);
    if (request !== undefined) collectTxn(request, ranges);
    return ranges.slice(0, shownRangesMax).map(shown);
  }
  const codec = keyedRequests.get(path);
  const range =
    path === Watch.methods.Watch.path
      ? tryDecode(AnyIdWatchRequest, message)?.createRequest
      : codec && tryDecode(codec, message);
  return range === undefined ? [] : [shown(range)];
}

const keyedRequests = new Map<string, Pick<MessageCodec<Range>, 'decode' | 'fields' | 'name'>>(
  [KV.methods.Put, KV.methods.Range, KV.methods.RangeStream, KV.methods.DeleteRange].map(({ path, request }) => [
    path,
    request,
  ]),
);

/** The handler rejects a malformed request with its own error. */
export function tryDecode<M>(
  codec: Pick<MessageCodec<M>, 'decode' | 'fields' | 'name'>,
  message: Uint8Array,
  txnOpsMax?: number,
): M | undefined {
  return decodeRequest({ fail() {} }, codec, message, txnOpsMax);
}

function collectTxn(request: etcdserverpb.TxnRequest, ranges: Range[], path = ''): void {
  for (const { key, rangeEnd } of request.compare.slice(0, shownRangesMax))
    ranges.push({ key, rangeEnd, op: `${path}compare` });
  for (const branch of ['success', 'failure'] as const) {
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of request[branch]) {
      if (ranges.length >= shownRangesMax) return;
      const range = requestRange ?? requestPut ?? requestDeleteRange;
      const name = requestRange ? 'range' : requestPut ? 'put' : 'delete';
      if (range !== undefined) ranges.push({ ...range, op: `${path}${branch}.${name}` });
      else if (requestTxn !== undefined) collectTxn(requestTxn, ranges, `${path}${branch}.`);
    }
  }
}

function shown({ key, rangeEnd, lease = 0n, op }: Range): ShownRange {
  return {
    key: textOf(key),
    ...(rangeEnd !== undefined && rangeEnd.length > 0 && { range_end: textOf(rangeEnd) }),
    ...(lease !== 0n && { lease: lease.toString(16) }),
    ...(op !== undefined && { op: boundedText(op, shownLengthMax) }),
  };
}

export function textOf(bytes: Uint8Array): string {
  if (bytes.length > shownLengthMax) {
    // The cut must not split a character of UTF-8, which has up to three continuation bytes.
    let end = shownLengthMax;
    while (end > shownLengthMax - 3 && ((bytes[end] as number) & 0xc0) === 0x80) end--;
    return `${textOf(bytes.subarray(0, end))}…`;
  }
  return decodeUtf8(bytes, 0, bytes.length) ?? `base64:${encodeBase64(bytes)}`;
}
