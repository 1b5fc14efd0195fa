import { type AnyMessageCodec, decodeUtf8, fromJsonText, JsonError } from '@quorate/api';

/** Encodes the first JSON value of a body as a message. An empty body is an empty message. @throws JsonError */
export function requestFromJson(type: AnyMessageCodec, json: Uint8Array): Uint8Array {
  const text = decodeUtf8(json, 0, json.length);
  if (text === undefined) throw new JsonError('invalid UTF-8 in the JSON input');
  return type.encode(fromJsonText(type, text.trim() === '' ? '{}' : text));
}
