import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { makeConfig, settingsFromFile, UsageError } from 'quorate';
import { type ConfigurationFile, readConfigurationFile } from './configuration-file.ts';

const folder = scratchDir('configuration');

function read(content: string | Uint8Array): ConfigurationFile {
  const path = join(folder, 'etcd.conf');
  writeFileSync(path, content);
  return readConfigurationFile(path);
}

function valuesOf(content: string | Uint8Array): Record<string, string> {
  const { tree, source } = read(content);
  return Object.fromEntries(settingsFromFile(tree, source).values);
}

function refusalOf(content: string | Uint8Array): string {
  try {
    read(content);
  } catch (error) {
    assert.ok(error instanceof UsageError, String(error));
    return `${error.message.replace('error converting YAML to JSON: yaml: ', '')} (${error.data?.fields?.hint})`;
  }
  assert.fail('the file was read');
}

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

test('a file is decoded by its byte order mark and may have any line ends', () => {
  const text = 'name: Zürich\r\ndata-dir: d\r\n';
  const littleEndian = Buffer.from(`\uFEFF${text}`, 'utf16le');
  const values = { name: 'Zürich', 'data-dir': 'd' };
  const bigEndian = Buffer.from(littleEndian).swap16();
  for (const content of [text, `\uFEFF${text}`, littleEndian, bigEndian, text.replaceAll('\r\n', '\r')]) {
    assert.deepEqual(valuesOf(content), values);
  }
});

test('text in another encoding is rejected with its line, except in a comment', () => {
  assert.equal(refusalOf(latin1('data-dir: d\nname: Zürich\n')), 'line 2: invalid UTF-8 (save the file as UTF-8)');
  assert.equal(
    refusalOf(Buffer.from('name: a\n', 'utf16le')),
    'line 1: control characters are not allowed (save the file as UTF-8)',
  );
  assert.equal(refusalOf(latin1('{"name": "\\ü"}')), 'line 1: invalid UTF-8 (save the file as UTF-8)');
  assert.deepEqual(valuesOf(latin1('# Zürich\nname: a\n')), { name: 'a' });
});

test('a syntax error in a UTF-16 file is not reported as an encoding error', () => {
  assert.match(refusalOf(Buffer.from('\uFEFFname: a\n\tdata-dir: d\n', 'utf16le')), /^line 2: Tabs are not allowed/);
});

test('a comment with // or /* is rejected with its line', () => {
  const refusal = 'comments with // or /* are not allowed (remove the comment, or begin it with #)';
  for (const [text, line] of [
    ['{\n  "name": "a",\n  // the disk\n  "data-dir": "d"\n}', 3],
    ['{\n  "name": "a", /* the disk */\n  "data-dir": "d"\n}', 2],
    ['{\n  /* the disk */ "data-dir": "d"\n}', 2],
    ['{\n  "data-dir": "d" // the disk\n}', 2],
    ['{\n  "data-dir": "d"\n  // the disk\n}', 3],
    ['// a member\n{\n  "data-dir": "d"\n}', 1],
  ] as const) {
    assert.equal(refusalOf(text), `line ${line}: ${refusal}`, text);
  }
  assert.deepEqual(valuesOf('{\n  "name": "a", # the disk\n  "data-dir": "//d /* */"\n}'), {
    name: 'a',
    'data-dir': '//d /* */',
  });
});

test('a text setting keeps a value that looks like a time, a date or a number as it is written', () => {
  for (const name of ['10:30', '1:20:30', '2024-01-01', '007', '1.10', '0x10', 'yes']) {
    assert.deepEqual(valuesOf(`name: ${name}\n`), { name });
  }
});

test('only the first document takes effect, and a warning has the line of the second one', () => {
  assert.deepEqual(read('name: a\n---\n').notes, []);
  const { tree, notes } = read('name: a\n---\nname: b\n');
  assert.deepEqual(tree, { name: 'a' });
  assert.deepEqual(
    notes.map(({ fields }) => fields),
    [{ line: 2 }],
  );
});

test('the last of two equal keys takes effect, and a warning names the key', () => {
  const { tree, notes } = read('name: a\nmax-wals: 3\nname: b\n');
  assert.deepEqual(tree, { name: 'b', 'max-wals': 3 });
  assert.deepEqual(
    notes.map(({ fields }) => fields),
    [{ key: 'name', line: 3 }],
  );
});

test('a syntax error is reported on one line with a hint', () => {
  assert.equal(
    refusalOf('name: a\n\tdata-dir: d\n'),
    'line 2: Tabs are not allowed as indentation (indent with spaces instead of tabs)',
  );
  assert.match(refusalOf('name:\u00a0a\ndata-dir: d\n'), /^line 1: .* \(replace the no-break space by a plain one\)$/);
  assert.match(refusalOf('name: a\ndata-dir:d\n'), /^line 2: .* \(.*a colon without a space after it\)$/);
});

function limitsOf(...lines: string[]) {
  const { tree, source } = read(['write-limits:', ...lines].join('\n'));
  return makeConfig(settingsFromFile(tree, source)).writeLimits;
}

test('a write limit may be a map with the fields of its text form', () => {
  const maps = limitsOf(
    '- name: events',
    `  prefix: '"a b,c=é%FF'`,
    '  bytes: 500 MiB',
    '  keys: 100_000',
    '  mode: enforce',
    '- { name: 1.10, user: no, writes-per-second: 50 }',
    "- { name: all, prefix: '', keys: 0 }",
    '- name=text prefix=007 keys=1',
    '- { name: digits, prefix: 007, keys: 1 }',
  );
  const texts = limitsOf(
    '- name=events prefix=%22a%20b%2Cc=é%FF bytes=500MiB keys=100000 mode=enforce',
    '- name=1.10 user=no writes-per-second=50',
    '- name=all prefix= keys=0',
    '- name=text prefix=007 keys=1',
    '- name=digits prefix=007 keys=1',
  );
  assert.equal(maps?.length, 5);
  assert.deepEqual(maps, texts);
});

test('a map with a mistake is rejected, and never becomes another limit', () => {
  const cases: [string, RegExp][] = [
    ['- { name: a, prefix: , keys: 1 }', /cannot unmarshal object/],
    ['- { name: a, prefix: [a, b], keys: 1 }', /cannot unmarshal object/],
    ['- { name: a, prefix: a, key: 1 }', /"key=1" is not FIELD=VALUE/],
    ['- { name: a, prefix: a keys=1 }', /at least one of/],
    ['- name=a keys=1 prefix=a: b', /is not FIELD=VALUE/],
    ['- {}', /name must have/],
  ];
  for (const [line, message] of cases) assert.throws(() => limitsOf(line), { message }, line);
});

test('a file is refused if a repeated key or a second document hides a restriction of access', () => {
  const section = 'client-transport-security:\n  client-cert-auth: true\n';
  assert.match(refusalOf(`${section}client-transport-security:\n  cert-file: c\n`), /since line 3 repeats the key/);
  assert.match(refusalOf(`${section}  client-cert-auth: false\n`), /^client-cert-auth would not restrict access/);
  assert.match(refusalOf(`name: a\n---\n${section}`), /only the first document .* "---" in line 2/);
  assert.deepEqual(valuesOf(section + section), { 'client-cert-auth': 'true' });
});
