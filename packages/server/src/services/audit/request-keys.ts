import { AnyIdWatchRequest, decodeUtf8, encodeBase64, etcdserverpb, type MessageCodec, services } from '@quorate/api';
import { boundedText } from '@quorate/base';
import { decodeRequest } from '../../calls/responses.ts';

/** A range of keys as text: UTF-8, or base64 with the prefix `base64:`. */
export interface ShownRange {
  readonly key: string;
  /** The end of the range; undefined for a single key, and `\0` for a range without an end. */
  readonly range_end?: string;
  readonly lease?: string;
  /** The place in a transaction, such as `compare` or `success.put`. */
  readonly op?: string;
}

/** The limit of compared, read and watched ranges that are logged for one call. */
const shownReadsMax = 32;
const defaultTxnOpsMax = 128;
/** A line has up to this number of bytes of a key, and of characters of a name or an error. `…` marks a cut. */
export const shownLengthMax = 1024;

interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly lease?: bigint | undefined;
}

const { KV, Watch } = services;

/** The ranges that are logged for one call, in their order. */
export class ShownRanges {
  readonly ranges: ShownRange[] = [];
  /** The number of ranges beyond the limits. */
  omittedCount = 0;
  private readonly txnOpsMax: number | undefined;
  private readonly room: Record<'read' | 'write', number>;

  constructor(txnOpsMax: number | undefined) {
    this.txnOpsMax = txnOpsMax;
    // Reads never displace a write, and the writes of both branches fit unless transactions are nested.
    this.room = { read: shownReadsMax, write: 2 * (txnOpsMax ?? defaultTxnOpsMax) };
  }

  /** Adds the ranges of a request. A request that its handler does not decode has none. */
  addRequest(path: string, message: Uint8Array): void {
    if (path === KV.methods.Txn.path) {
      const request = tryDecode(etcdserverpb.TxnRequest, message, this.txnOpsMax);
      if (request !== undefined) this.addTxn(request, '');
      return;
    }
    const codec = keyedRequests.get(path);
    const range =
      path === Watch.methods.Watch.path
        ? tryDecode(AnyIdWatchRequest, message)?.createRequest
        : codec && tryDecode(codec, message);
    // Only a stream has several such requests, and no stream writes.
    if (range !== undefined) this.add('read', range);
  }

  private addTxn(request: etcdserverpb.TxnRequest, path: string): void {
    for (const { key, rangeEnd } of request.compare) this.add('read', { key, rangeEnd }, `${path}compare`);
    for (const branch of ['success', 'failure'] as const) {
      for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of request[branch]) {
        const range = requestRange ?? requestPut ?? requestDeleteRange;
        const name = requestRange ? 'range' : requestPut ? 'put' : 'delete';
        if (range !== undefined) this.add(requestRange ? 'read' : 'write', range, `${path}${branch}.${name}`);
        else if (requestTxn !== undefined) this.addTxn(requestTxn, `${path}${branch}.`);
      }
    }
  }

  private add(kind: 'read' | 'write', range: Range, op?: string): void {
    if (this.room[kind]-- > 0) this.ranges.push(shown(range, op));
    else this.omittedCount++;
  }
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

function shown({ key, rangeEnd, lease = 0n }: Range, op: string | undefined): ShownRange {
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
