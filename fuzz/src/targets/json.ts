import {
  type AnyMessageCodec,
  fromJson,
  JsonError,
  JsonNumber,
  JsonObject,
  type JsonValue,
  parseJson,
  toJson,
} from '@quorate/api';
import { equalBytes, type Random, utf8ToBytes } from '@quorate/base';
import { codeOf, type Target, verify } from '../engine/target.ts';
import { randomMessage, TestRandom } from './internals.ts';
import { messageTypes, typeOf, withType } from './protobuf.ts';

const dictionary = [
  ...['{', '}', '[', ']', ',', ':', '"', '\\', '\\u', '\\ud83d', '\\ude00', 'null', 'true', 'false', ' ', '\n'],
  ...['0', '-', '1', '.', 'e', 'E+', '18446744073709551615', '18446744073709551616', '-9223372036854775808'],
  ...['9007199254740993', '0e999999999', '1e400', '0.1e1', '"AA=="', '"_-8"', '"AAA"', '"__proto__":', '"NaN"'],
  ...['"key":', '"range_end":', '"kvs":', '"ID":', '"header":', '"sortOrder":', '"DESCEND"', '\u00e9', '\u{1f600}'],
].map(utf8ToBytes);

/** Converts a value to the result of JSON.parse. */
function toPlainValue(value: JsonValue): unknown {
  if (value instanceof JsonNumber) return Number(value.text);
  if (value instanceof JsonObject)
    return Object.fromEntries(value.members.map(([name, item]) => [name, toPlainValue(item)]));
  return Array.isArray(value) ? value.map(toPlainValue) : value;
}

function parseWithNode(text: string): { readonly value: unknown } | undefined {
  try {
    return { value: JSON.parse(text) as unknown };
  } catch {
    return undefined;
  }
}

/** Checks that our parser and JSON.parse accept the same text and return the same value. */
function checkParser(text: string): string | { readonly value: JsonValue } {
  let parsed: ReturnType<typeof parseJson>;
  try {
    parsed = parseJson(text);
  } catch (error) {
    const code = codeOf(error, (thrown) => thrown instanceof JsonError);
    const { message } = error as Error;
    // Our parser also limits the depth and rejects unpaired surrogates.
    const isStricter = /nested|surrogate/.test(message);
    verify(isStricter || parseWithNode(text) === undefined, `rejected valid JSON: ${message}`);
    return code;
  }
  if (parsed === undefined) return 'empty';
  const expected = parseWithNode(text.slice(0, parsed.end));
  verify(expected !== undefined, 'accepted invalid JSON');
  verify(
    JSON.stringify(toPlainValue(parsed.value)) === JSON.stringify(expected.value),
    'JSON.parse returns another value',
  );
  return parsed;
}

export const jsonTarget: Target = {
  name: 'json',
  coveredPaths: ['/api/src/json', '/api/src/base64', '/api/src/utf8'],
  inputBytesMax: 4096,
  testRuns: 12_000,
  dictionary,
  async seeds(random: Random) {
    return messageTypes.map((type, i) => {
      const message = randomMessage(new TestRandom(random.nextUint32()), type, 2);
      return withType(i, utf8ToBytes(JSON.stringify(toJson(type, message))));
    });
  },
  run(input) {
    const type: AnyMessageCodec = typeOf(input);
    const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(input.subarray(1));
    const parsed = checkParser(text);
    if (typeof parsed === 'string') return parsed;
    let message: object;
    try {
      message = fromJson(type, parsed.value);
    } catch (error) {
      return `message: ${codeOf(error, (thrown) => thrown instanceof JsonError)}`;
    }
    // The wire format must not change when the message is written as JSON and read again.
    const wire = type.encode(message);
    const again = fromJson(type, (parseJson(JSON.stringify(toJson(type, message))) as { value: JsonValue }).value);
    verify(equalBytes(type.encode(again), wire), `${type.name}: the message changes when it is written and read`);
    verify(equalBytes(type.encode(type.decode(wire)), wire), `${type.name}: the message changes in the wire format`);
    return 'ok';
  },
};
