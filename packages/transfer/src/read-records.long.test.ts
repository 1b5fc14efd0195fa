import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FileKind, readRecords, Warnings } from './index.ts';
import { readAll } from './testing/read-all.ts';

const kv = '{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"eA=="}';
const response = `{"header":{"cluster_id":7},"kvs":[${kv}],"count":1}`;
const consul = '{"key":"a","flags":0,"value":"eA=="}';
const lines = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `${line(i)}\n`).join('');

const files: readonly (readonly [name: string, file: string, keys: string, kind?: FileKind])[] = [
  ['responses of etcdctl', `${response}\n${JSON.stringify(JSON.parse(response), undefined, 2)}`, 'a=x|a=x'],
  ['an empty response', '{"header":{"cluster_id":7,"revision":1}}', ''],
  ['lines of etcdctl', `${kv}\n{"key":"Yg==","mod_revision":3}`, 'a=x|b='],
  ['base64 on request', '{"key":"YQ==","value":"eA=="}', 'a=x', 'etcdctl'],
  ['a list of Consul', `[\n${consul}\n]`, 'a=x'],
  ['lines of Consul', `${consul}\n${consul}`, 'a=x|a=x'],
  ['an indented entry', '{\n "key": "a",\n "value": 1.50\n}', 'a=1.50'],
  [
    'nested JSON',
    '{"a":{"b":18446744073709551615,"c":[true,null],"d":{}}}',
    'a/b=18446744073709551615|a/c/0=true|a/c/1=null|a/d={}',
  ],
  ['flat JSON', '{"/a/b":"","__proto__":1e3}', '/a/b=|__proto__=1e3'],
  ['nested YAML', '---\na/:\n  007: 0x1F # note\n  b: no\n  c: |\n    x\n', 'a/007=0x1F|a/b=no|a/c=x\n'],
  ['merged YAML', 'a: &a {x: 1, y: 2}\nb:\n  <<: *a\n  y: !!str 3', 'a/x=1|a/y=2|b/y=3|b/x=1'],
  ['an indented YAML list', '%YAML 1.1\n---\n  - key: a\n    value: 1_000\n', 'a=1_000'],
  ['a tree on request', 'key: a\nsize: 2', 'key=a|size=2', 'tree'],
  ['.env', '# note\nexport A = b#c # note\nB="x\\n\ny"\nkey=\'\\n\'\nD=', 'A=b#c|B=x\n\ny|key=\\n|D='],
  ['a file without content', '\n# note\n', ''],
];

const expectedWarnings: Readonly<Record<string, RegExp>> = {
  '.env': /^backslashes .*: "B"$/,
  'a file without content': /, because the file is empty$/,
};

for (const [name, file, keys, kind] of files) {
  test(`an import reads ${name}, also as Windows saves it`, async () => {
    const windows = Buffer.from(`\ufeff${file.replaceAll('\n', '\r\n')}`, 'utf16le');
    for (const bytes of [file, windows, Buffer.from(windows).swap16()]) {
      const { records, warnings } = await readAll(bytes, { kind, chunkBytes: 1 });
      assert.equal(records.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`).join('|'), keys);
      assert.match(warnings.join(), expectedWarnings[name] ?? /^$/);
    }
  });
}

const wrongFiles: readonly (readonly [string | Uint8Array, RegExp])[] = [
  ['{"key":"a","value":"",\n"Ttl":5}', /line 2: "Ttl" is none of/],
  ['{"Key":"a","Value":"1"}', /line 1: "Key" is none of.*"tree"/],
  ['{"key":"a","valueBase64":"eHl6eA"}', /line 1: valueBase64 is cut/],
  ['{"key":"a","flags":0,"value":"a b"}', /line 1: value is not base64/],
  ['{"key":"a","value":"\\ud800"}', /line 1: half of a surrogate/],
  ['{"key":"a","value":null}', /line 1: the value is null/],
  ['{"key":"a","value":"","ttl":0}', /line 1: ttl must be/],
  [`${consul}\n{"key":"b","value":"eA=="}`, /line 2: .*unclear what is base64/],
  ['{"key":"YQ==","mod_revision":2}', /line 1: .*--keys-only/],
  [`[\n${consul},`, /line 2: the file ends/],
  ['{"a":1,\n}', /line 2: JSON needs a name/],
  ['{"a":1}\n{"a":2}', /line 2: a file with several objects/],
  ['{"a/b":1,\n"a":{"b":2}}', /line 2: "a\/b" is already set in line 1/],
  [`{"items":[${consul}]}`, /line 1: this may be a list of keys/],
  ['a: 1\nb: !vault x', /line 2: !vault is a YAML tag.*quotes/],
  ['\n// note\n{}', /line 2: .*such a comment/],
  ['a: *.example', /line 1: the alias/],
  ['a: 1\ncolor: #fff', /line 2: the value is missing/],
  ['a: {{ name }}', /line 1: a name must be text/],
  ['a: 1\n---\nb: 2', /line 2: a second YAML document/],
  [`- {key: &a a, value: b}\n${lines(500, () => '- key: *a\n  value: b')}- key: c`, /line 1002: it needs either value/],
  ['A=1\nB', /line 2: .*NAME=VALUE/],
  ['A=1\nA=2', /line 2: "A" is already set/],
  ['A="1\nB=2', /line 1: .*no closing quote/],
  ['A="C:\\data"', /line 1: \\d is no escape/],
  [Buffer.from('A=1\nB=süß\n', 'latin1'), /line 2: .*save it as UTF-8/],
  ['['.repeat(200), /at most 100 levels/],
  [`{"a":[${'1,'.repeat(100_001)}1]}`, /line 1: .*at most 100,000 values/],
  [`a: [${'1,'.repeat(100_000)}]`, /at most 200,000 YAML tokens/],
  [`a0: &a0 x\n${lines(30, (i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}`, /at most 100,000 values/],
  [lines(30, (i) => `- {key: a, value: &a${i} ${'x'.repeat(100_000)}}`), /2 MiB with anchors/],
];

for (const [file, message] of wrongFiles) {
  test(`an import rejects a file with ${message}`, () => assert.rejects(readAll(file), message));
}

test('an import warns of what it cannot store', async () => {
  const warningOf = async (file: string) => (await readAll(file)).warnings.join();
  assert.match(await warningOf(response.replace('"count"', '"more":true,"count"')), /only a part/);
  assert.match(await warningOf('A=$HOME/bin'), /not expanded: "A"/);
  assert.match(await warningOf('A=$B\nB=$B\nC=$B\nD=$B\nE=$B\nF=$B\nG=$B'), /of 7 keys .*"E" and 2 more/);
});

test('an import drops the flags of Consul only if the user has chosen that kind', async () => {
  const file = consul.replace('0', '4');
  await assert.rejects(readAll(file), { message: /line 1: the key has flags of Consul/, suggestedKind: 'consul' });
  assert.equal((await readAll(file, { kind: 'consul' })).records.length, 1);
});

test('an endless list is streamed, and any other endless file is rejected', async () => {
  async function* endless(start: string, repeated: string): AsyncGenerator<Uint8Array> {
    yield Buffer.from(start);
    for (;;) yield Buffer.alloc(repeated.length * 4_096, repeated);
  }
  const first = (start: string, repeated: string) => readRecords(endless(start, repeated), new Warnings()).next();
  await first('', `${kv}\n`);
  await first('[', `${consul},`);
  await first('{"header":{},"kvs":[', `${kv},`);
  await first('', '- key: a\n  value: b\n');
  await assert.rejects(first('', 'a: b\n'), /at most 2 MiB/);
  await assert.rejects(first('', 'A=b\n'), /at most 2 MiB/);
  await assert.rejects(first('{"a":"', 'xxxxxxxx'), /at most 16 MiB/);
});
