// Reads and writes JSON as Go's `encoding/json` does, which etcd uses for members and other data about the cluster.
import { JsonError, JsonNumber, JsonObject, type JsonValue, parseJsonDocument } from './json-parse.ts';

/**
 * A JSON value as Go reads it. Integers are bigint, because a number cannot represent every 64-bit id. Objects are
 * maps, so that names such as `__proto__` are harmless.
 */
export type GoJsonValue = string | bigint | number | boolean | null | GoJsonValue[] | GoJsonObject;

/** The properties of a JSON object that was read as Go reads it. */
export type GoJsonObject = Map<string, GoJsonValue>;

/** Limits the digits of an integer, because the conversion to bigint is slow for long ones. No Go number has more. */
const digitsMax = 309;

/**
 * @param depthMax limits the depth of nested arrays and objects
 * @throws JsonError
 */
export function parseGoJson(text: string, depthMax = 32): GoJsonValue {
  return convert(parseJsonDocument(text, depthMax));
}

function convert(value: JsonValue): GoJsonValue {
  if (value === null || typeof value !== 'object') return value;
  if (value instanceof JsonObject) return new Map(value.members.map(([name, inner]) => [name, convert(inner)]));
  if (!(value instanceof JsonNumber)) return value.map(convert);
  if (/[.eE]/.test(value.text)) return Number(value.text);
  if (value.text.replace('-', '').length > digitsMax) throw new JsonError(`more than ${digitsMax} digits`);
  return BigInt(value.text);
}

const escapes: ReadonlyMap<string, string> = new Map([
  ['"', '\\"'],
  ['\\', '\\\\'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
]);

/** Encodes a JSON string like Go's encoder, which also escapes `<`, `>`, `&`, U+2028, U+2029 and control characters. */
export function jsonString(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the function must escape control characters.
  const escaped = text.replace(/["\\<>&\u2028\u2029\u0000-\u001f]/g, (character) => {
    return escapes.get(character) ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
  return `"${escaped}"`;
}

/** Encodes a JSON array of strings. */
export function jsonStrings(texts: readonly string[]): string {
  return `[${texts.map(jsonString).join(',')}]`;
}

/**
 * Returns a field of an object. Like Go, the function ignores the case of the name, but an exact match takes
 * precedence.
 */
export function jsonField(object: GoJsonObject, name: string): GoJsonValue | undefined {
  const exact = object.get(name);
  if (exact !== undefined) return exact;
  for (const [key, value] of object) if (key.toLowerCase() === name.toLowerCase()) return value;
  return undefined;
}
