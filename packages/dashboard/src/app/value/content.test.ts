import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../gateway/bytes.ts';
import { comparableText, contentOf, hexLines } from './content.ts';
import { encodingOf, fromEditableText, toEditableText } from './editable.ts';
import { formatJson, parseJson } from './json.ts';
import { kubernetesObjectOf, kubernetesTitle } from './kubernetes.ts';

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
  assert.match(comparableText(value), /"namespace": "default"/);
  assert.equal(contentOf('k8s\0\xff').kind, 'bytes');
});

test('the metadata of a Kubernetes object has the names of its fields', () => {
  const label = (key: string, text: string) => field(11, field(1, key) + field(2, text));
  const owner = field(13, `${field(1, 'ReplicaSet')}\x30\x01`);
  // The tags of field 17 and of the unknown field 18 have two bytes.
  const managed = `\x8a\x01${field(1, field(7, field(1, '{"f:a":{}}'))).slice(1)}\x90\x01\x07`;
  const times = field(8, '\x08\x80\xe2\xcf\xaa\x06\x10\0') + field(9, '\x08\xff\xff\xff\xff\xff\x7f');
  const metadata = field(1, 'web') + field(2, '') + times + label('app', 'shop') + owner + label('tier', '') + managed;
  const value = `k8s\0${field(1, field(1, 'v1') + field(2, 'Pod'))}${field(2, field(1, metadata) + field(2, 'rest'))}`;
  assert.deepEqual(JSON.parse(comparableText(value).replace('v1 Pod', '')), {
    metadata: {
      name: 'web',
      creationTimestamp: '2023-11-14T22:13:20Z',
      deletionTimestamp: { 1: 4_398_046_511_103 },
      labels: { app: 'shop', tier: '' },
      ownerReferences: [{ kind: 'ReplicaSet', controller: true }],
      managedFields: [{ fieldsV1: { 'f:a': {} } }],
      18: 7,
    },
    2: 'rest',
  });
  assert.equal(kubernetesTitle(value), 'Pod web');
});

test('a custom resource in JSON has its kind, and other JSON has none', () => {
  const objectOf = (text: string) => kubernetesObjectOf(parseJson(text) ?? assert.fail());
  assert.equal(objectOf('{"apiVersion":"a.io/v1","kind":"Backup","metadata":{"name":"daily"}}')?.kind, 'Backup');
  assert.equal(objectOf('{"kind":"fruit","metadata":{"name":"apple"}}'), undefined);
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
