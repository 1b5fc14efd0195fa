import { decodeUtf8Lossy, etcdserverpb } from '@quorate/api';
import { boundedText } from '@quorate/base';
import { isReadOnlyTxn, type WatchCreate } from '@quorate/state-machine';
import type { Call } from '@quorate/transport';

/** A tracing span that has not ended. */
export interface RequestSpan {
  end(): void;
}

export type SpanAttributes = Readonly<Record<string, string | number | bigint | boolean>>;

/** Records the operations of the member, for clients and its own, as tracing spans with etcd's names and attributes. */
export interface RequestSpans {
  /**
   * Starts a span inside the span of a call, and ends it with the call at the latest. Without a call it starts a
   * separate span.
   * @param attributes returns the span's attributes for `subject`. It is called only if the span is recorded, and it is
   * no closure, because a closure would cost time in every call.
   * @returns undefined if the span is not recorded.
   */
  begin<Subject>(
    call: Call | undefined,
    name: string,
    subject: Subject,
    attributes: (subject: Subject) => SpanAttributes,
  ): RequestSpan | undefined;
}

/** Returns a function that begins a span later. */
export function laterSpan<Subject>(
  spans: RequestSpans,
  ...span: [Call, string, Subject, (subject: Subject) => SpanAttributes]
): () => void {
  return () => void spans.begin(...span);
}

/** A span waits in a queue after its call has ended, so it keeps only this number of characters of a caller's text. */
export const spanTextLengthMax = 1024;

/** Decodes only the bytes that the cut text needs. A character has up to four bytes. */
const text = (bytes: Uint8Array): string =>
  boundedText(decodeUtf8Lossy(bytes, 0, Math.min(bytes.length, 4 * spanTextLengthMax)), spanTextLengthMax);

export function putAttributes(request: Uint8Array): SpanAttributes {
  return { key: text(etcdserverpb.PutRequest.decode(request).key) };
}

export function deleteAttributes({ key, rangeEnd }: etcdserverpb.DeleteRangeRequest): SpanAttributes {
  return { range_begin: text(key), range_end: text(rangeEnd) };
}

export function streamedRangeAttributes(request: etcdserverpb.RangeRequest): SpanAttributes {
  const { key, rangeEnd, revision, limit, countOnly } = request;
  return { range_begin: text(key), range_end: text(rangeEnd), rev: revision, limit, count_only: countOnly };
}

export function rangeAttributes(request: etcdserverpb.RangeRequest): SpanAttributes {
  return { ...streamedRangeAttributes(request), keys_only: request.keysOnly };
}

export function txnAttributes(request: etcdserverpb.TxnRequest): SpanAttributes {
  const { compare, success, failure } = request;
  return {
    compare_first_key: firstOf(compare, ({ key }) => text(key)),
    success_first_key: firstOf(success, keyOf),
    success_first_type: firstOf(success, typeOf),
    success_first_lease: success.find(({ requestPut }) => requestPut !== undefined)?.requestPut?.lease ?? -1n,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isReadOnlyTxn(request),
  };
}

/** Returns the first text that is not empty. */
function firstOf<Item>(items: readonly Item[], textOf: (item: Item) => string): string {
  const first = items.find((item) => textOf(item) !== '');
  return first === undefined ? '' : textOf(first);
}

function keyOf({ requestPut, requestRange, requestDeleteRange }: etcdserverpb.RequestOp): string {
  const request = requestPut ?? requestRange ?? requestDeleteRange;
  return request === undefined ? '' : text(request.key);
}

function typeOf(op: etcdserverpb.RequestOp): string {
  if (op.requestPut !== undefined) return 'put';
  if (op.requestRange !== undefined) return 'range';
  if (op.requestDeleteRange !== undefined) return 'delete_range';
  return op.requestTxn === undefined ? '' : 'txn';
}

export function compactAttributes({ physical, revision }: etcdserverpb.CompactionRequest): SpanAttributes {
  return { is_physical: physical, rev: revision };
}

export function grantAttributes({ id, ttl }: Pick<etcdserverpb.LeaseGrantRequest, 'id' | 'ttl'>): SpanAttributes {
  return { id, ttl };
}

export function leaseAttributes(id: bigint): SpanAttributes {
  return { id };
}

export function watchAttributes(request: WatchCreate): SpanAttributes {
  const { key, rangeEnd, startRevision, progressNotify, prevKv, fragment } = request;
  return {
    key: text(key),
    // etcd shows the range end "\0", which means "no end", as an empty text.
    range_end: rangeEnd.length === 1 && rangeEnd[0] === 0 ? '' : text(rangeEnd),
    start_rev: startRevision,
    progress_notify: progressNotify,
    prev_kv: prevKv,
    fragment,
  };
}
