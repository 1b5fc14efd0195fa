import { etcdserverpb, mvccpb } from '@quorate/api';
import type { ByteText } from '../../command-line/byte-text.ts';
import { goJson, type Json, messageJson } from '../../command-line/go-json.ts';
import { hexId } from '../../command-line/go-text.ts';
import type { Rendering } from '../../command-line/output.ts';
import { headerFields, responseRendering } from './response.ts';

const { DeleteRangeResponse, PutResponse, RangeResponse, ResponseHeader, TxnResponse, WatchResponse } = etcdserverpb;
type DeleteRangeResponse = etcdserverpb.DeleteRangeResponse;
type PutResponse = etcdserverpb.PutResponse;
type RangeResponse = etcdserverpb.RangeResponse;
type TxnResponse = etcdserverpb.TxnResponse;
type WatchResponse = etcdserverpb.WatchResponse;
type KeyValue = mvccpb.KeyValue;

/** How keys and values are printed. */
export interface KeyStyle {
  readonly isHex: boolean;
  /** Prints no keys in the format `simple`. */
  readonly isValueOnly?: boolean;
}

function writePair(out: ByteText, { key, value }: KeyValue, { isHex, isValueOnly }: KeyStyle): void {
  if (isValueOnly !== true) (isHex ? out.hex(key) : out.bytes(key)).line();
  (isHex ? out.hex(value) : out.bytes(value)).line();
}

function pairFields(out: ByteText, prefix: string, pair: KeyValue, { isHex }: KeyStyle): void {
  const { key, createRevision, modRevision, version, value, lease } = pair;
  out.field('Key', prefix).quoted(key).line();
  out.field('CreateRevision', prefix).line(String(createRevision));
  out.field('ModRevision', prefix).line(String(modRevision));
  out.field('Version', prefix).line(String(version));
  out.field('Value', prefix).quoted(value).line();
  out.field('Lease', prefix).line(isHex ? hexId(lease) : String(lease));
}

export function rangeRendering(response: RangeResponse, style: KeyStyle): Rendering {
  return responseRendering(RangeResponse, response, {
    simple: (out) => {
      for (const pair of response.kvs) writePair(out, pair, style);
    },
    fields: (out) => {
      headerFields(out, response, style.isHex);
      for (const pair of response.kvs) pairFields(out, '', pair, style);
      out.fields({ More: response.more, Count: response.count });
    },
  });
}

export function putRendering(response: PutResponse, style: KeyStyle): Rendering {
  return responseRendering(PutResponse, response, {
    simple: (out) => {
      out.line('OK');
      if (response.prevKv !== undefined) writePair(out, response.prevKv, style);
    },
    fields: (out) => {
      headerFields(out, response, style.isHex);
      if (response.prevKv !== undefined) pairFields(out, 'Prev', response.prevKv, style);
    },
  });
}

export function deleteRendering(response: DeleteRangeResponse, style: KeyStyle): Rendering {
  return responseRendering(DeleteRangeResponse, response, {
    simple: (out) => {
      out.line(String(response.deleted));
      for (const pair of response.prevKvs) writePair(out, pair, style);
    },
    fields: (out) => {
      headerFields(out, response, style.isHex);
      out.fields({ Deleted: response.deleted });
      for (const pair of response.prevKvs) pairFields(out, 'Prev', pair, style);
    },
  });
}

export function transactionRendering(response: TxnResponse, style: KeyStyle): Rendering {
  const parts = response.responses.map(({ responseRange, responsePut, responseDeleteRange }) => {
    if (responseRange !== undefined) return rangeRendering(responseRange, style);
    if (responsePut !== undefined) return putRendering(responsePut, style);
    return responseDeleteRange && deleteRendering(responseDeleteRange, style);
  });
  return {
    simple: (out) => {
      out.line(response.succeeded ? 'SUCCESS' : 'FAILURE');
      for (const part of parts) {
        out.line();
        part?.simple?.(out);
      }
    },
    fields: (out) => {
      headerFields(out, response, style.isHex);
      out.fields({ Succeeded: response.succeeded });
      for (const part of parts) part?.fields?.(out);
    },
    json: () => transactionJson(response),
    protobuf: () => TxnResponse.encode(response),
  };
}

/** Go has a type of its own for the results, so that they stand one level deeper. */
function transactionJson({ header, succeeded, responses }: TxnResponse): Json {
  const results = responses.map((one) => ({ Response: messageJson(etcdserverpb.ResponseOp, one) }));
  return goJson({
    header: header && messageJson(ResponseHeader, header),
    succeeded: succeeded || undefined,
    responses: results.length === 0 ? undefined : results,
  });
}

const typeName = (type: number): string => (type === mvccpb.EventType.DELETE ? 'DELETE' : 'PUT');

export function watchRendering(response: WatchResponse, style: KeyStyle): Rendering {
  return {
    simple: (out) => {
      for (const { type, kv, prevKv } of response.events) {
        out.line(typeName(type));
        if (prevKv !== undefined) writePair(out, prevKv, style);
        if (kv !== undefined) writePair(out, kv, style);
      }
    },
    fields: (out) => {
      headerFields(out, response, style.isHex);
      for (const { type, kv, prevKv } of response.events) {
        out.line(`"Type" : ${typeName(type)}`);
        if (prevKv !== undefined) pairFields(out, 'Prev', prevKv, style);
        if (kv !== undefined) pairFields(out, '', kv, style);
      }
    },
    json: () => {
      const { header, events, compactRevision, canceled, created, cancelReason } = response;
      return goJson({
        Header: header === undefined ? {} : messageJson(ResponseHeader, header),
        Events: events.length === 0 ? null : events.map((event) => messageJson(mvccpb.Event, event)),
        CompactRevision: compactRevision,
        Canceled: canceled,
        Created: created,
        CancelReason: cancelReason,
      });
    },
    protobuf: () => WatchResponse.encode(response),
  };
}
