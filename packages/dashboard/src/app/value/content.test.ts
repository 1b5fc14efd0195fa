import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../gateway/bytes.ts';
import { comparableText, contentOf, hexLines } from './content.ts';
import { encodingOf, fromEditableText, toEditableText } from './editable.ts';
import { formatJson, parseJson } from './json.ts';

const kindOf = (text: string) => contentOf(fromText(text)).kind;

test('a value is recognized as what it is', () => {
  assert.equal(kindOf(''), 'empty');
  assert.equal(kindOf('42'), 'text');
  assert.equal(kindOf('Hello: this is a sentence.'), 'text');
  assert.equal(kindOf('{"a":[1,2]}'), 'json');
  assert.equal(kindOf('{"a":'), 'text');
  assert.equal(kindOf('# note\nname: web\nports:\n  - 80\n'), 'yaml');
  assert.equal(contentOf('\xff\xfe').kind, 'bytes');
  assert.equal(contentOf('a\0b').kind, 'bytes');
});

test('formatted JSON keeps large numbers, repeated names and the order', () => {
  const source = '{"b":12345678901234567890,"a":{},"b":[1.0,"x\\u0000",null]}';
  const node = parseJson(source);
  assert.ok(node);
  const formatted = formatJson(node);
  assert.equal(formatted.replace(/\n\s*/g, '').replaceAll(': ', ':'), source);
});

test('JSON that is nested too deeply is shown as text', () => {
  assert.equal(kindOf('['.repeat(1_000_000) + ']'.repeat(1_000_000)), 'text');
});

/** A protobuf field with a length below 128. */
const field = (number: number, bytes: string) =>
  String.fromCharCode((number << 3) | 2) + String.fromCharCode(bytes.length) + bytes;

test('a Kubernetes object is shown with its kind, name and namespace', () => {
  const metadata = field(1, 'web') + field(3, 'default');
  const object = field(1, metadata) + field(2, field(1, 'data\x10\x01'));
  const value = `k8s\0${field(1, field(1, 'apps/v1') + field(2, 'Deployment')) + field(2, object) + field(3, '')}`;
  const content = contentOf(value);
  assert.ok(content.kind === 'kubernetes');
  const { apiVersion, kind, name, namespace } = content.object;
  assert.deepEqual([apiVersion, kind, name, namespace], ['apps/v1', 'Deployment', 'web', 'default']);
  assert.match(comparableText(value), /"3": "default"/);
  assert.equal(contentOf('k8s\0\xff').kind, 'bytes');
});

test('bytes are shown with their offsets', () => {
  assert.deepEqual(hexLines('0123456789abcdef\x01A', 0, 100), [
    { offset: '00000000', digits: '30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66', characters: '0123456789abcdef' },
    { offset: '00000010', digits: '01 41', characters: '·A' },
  ]);
});

test('an edited value keeps its line ends and its bytes', () => {
  for (const value of ['a\nb', 'a\r\nb\r\n', 'a\rb', 'a\r\nb\nc', '\xff\x00', fromText('zwölf\n')]) {
    const encoding = encodingOf(value);
    const text = toEditableText(value, encoding);
    assert.ok(!text.includes('\r'));
    assert.equal(fromEditableText(text, encoding), value);
  }
  assert.throws(() => fromEditableText('%', 'base64'), /not valid base64/);
});
