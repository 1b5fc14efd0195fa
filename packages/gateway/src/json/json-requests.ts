import { decodeUtf8, fromJson, JsonError, JsonLimitError, JsonObject, parseJson } from '@quorate/api';
import { finishSteps, type Steps } from '@quorate/base';
import { GrpcStatus, GrpcStatusError } from '@quorate/transport';
import type { GatewayCall } from './gateway-call.ts';

/** A text up to this size is cheap to parse, whatever it contains. */
export const shortJsonBytes = 16 * 1024;
/** Parsing a longer text can block the event loop for many milliseconds. */
export const longJsonBytes = 512 * 1024;

/** The encoded message, or the reason why there is none. */
export type ParsedRequest = Uint8Array | GrpcStatusError;

/**
 * Encodes the first JSON value of a body as a message. An empty body is an empty message. A longer text than
 * `shortJsonBytes` is parsed only for a known caller, and in later turns.
 */
export function parseRequest(call: GatewayCall, json: Uint8Array): ParsedRequest | Promise<ParsedRequest> {
  const steps = encode(call, json);
  if (json.length <= shortJsonBytes) return finishSteps(steps);
  return call.checkCaller().then<ParsedRequest>((error) => {
    if (error !== undefined) {
      call.reportRefusal('request-without-user');
      return error;
    }
    if (json.length <= longJsonBytes) return call.slices.run(() => finishSteps(steps));
    return call.afterLongTexts<ParsedRequest>(async () =>
      // The budget of a closed connection no longer counts the text.
      call.closed.cancelled ? new GrpcStatusError(GrpcStatus.cancelled, '') : call.slices.finishSteps(steps, 'parse'),
    );
  });
}

/** Each step can make a copy that is as long as the text. */
function* encode(call: GatewayCall, json: Uint8Array): Steps<ParsedRequest> {
  const { method, jsonValuesMax } = call;
  if (method.isJson) return json;
  try {
    yield;
    const text = decodeUtf8(json, 0, json.length);
    if (text === undefined) throw new JsonError('invalid UTF-8 in the JSON input');
    yield;
    const { value } = parseJson(text, 0, jsonValuesMax) ?? { value: new JsonObject([]) };
    yield;
    const message = fromJson(method.request, value);
    yield;
    return method.request.encode(message);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    if (error instanceof JsonLimitError) call.reportRefusal('request-size');
    return new GrpcStatusError(GrpcStatus.invalidArgument, error.message);
  }
}
