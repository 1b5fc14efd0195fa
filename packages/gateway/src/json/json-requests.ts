import { decodeUtf8, fromJsonText, JsonError, JsonLimitError } from '@quorate/api';
import { GrpcStatus, GrpcStatusError } from '@quorate/transport';
import type { GatewayCall } from './gateway-call.ts';

/** A text up to this size is cheap to parse, whatever it contains. */
const shortJsonBytes = 16 * 1024;
/** Parsing a longer text can block the event loop for many milliseconds. */
export const longJsonBytes = 512 * 1024;

/** The encoded message, or the reason why there is none. */
export type ParsedRequest = Uint8Array | GrpcStatusError;

/**
 * Encodes the first JSON value of a body as a message. An empty body is an empty message. A long text is parsed only
 * for a known caller, and in a turn of its own.
 */
export function parseRequest(call: GatewayCall, json: Uint8Array): ParsedRequest | Promise<ParsedRequest> {
  if (json.length <= shortJsonBytes) return encode(call, json);
  return call.checkCaller().then<ParsedRequest>((error) => {
    if (error !== undefined) call.reportRefusal('request-without-user');
    return error ?? call.slices.run(() => encode(call, json), json.length > longJsonBytes ? 'parse' : 'other');
  });
}

function encode(call: GatewayCall, json: Uint8Array): ParsedRequest {
  const { method, jsonValuesMax } = call;
  if (method.isJson) return json;
  try {
    const text = decodeUtf8(json, 0, json.length);
    if (text === undefined) throw new JsonError('invalid UTF-8 in the JSON input');
    return method.request.encode(fromJsonText(method.request, text.trim() === '' ? '{}' : text, jsonValuesMax));
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    if (error instanceof JsonLimitError) call.reportRefusal('request-size');
    return new GrpcStatusError(GrpcStatus.invalidArgument, error.message);
  }
}
