import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../gateway/bytes.ts';
import { decodeFile, formatRecord, parseRecords } from './records.ts';

test('exported keys are read as they were, also bytes and line ends', () => {
  const keys = [
    { key: fromText('/ä\n'), value: '' },
    { key: '\xff', value: '\x00\xfe' },
  ];
  const file = keys.map(formatRecord).join('\n');
  assert.equal(file.split('\n').length, 2);
  assert.deepEqual(parseRecords(`${file}\n`), keys);
});

test('a wrong file is rejected with the number of the line', () => {
  const fails = (line: string, message: RegExp) =>
    assert.throws(() => parseRecords(`{"key":"a","value":""}\n${line}`), message);
  fails('{', /Line 2 is not JSON/);
  fails('[]', /Line 2 must be an object/);
  fails('{"key":"a"}', /Line 2 needs either value or valueBase64/);
  fails('{"key":"","value":"1"}', /Line 2 has an empty key/);
  fails('{"key":"a","value":5}', /Line 2: value must be text/);
  fails('{"key":"a","valueBase64":"%"}', /Line 2: valueBase64 is not base64/);
});

test('a file is read in UTF-8 and UTF-16, and rejected in other encodings', () => {
  const littleEndian = () => Buffer.from('\uFEFFsüß', 'utf16le');
  for (const file of [Buffer.from('\uFEFFsüß'), littleEndian(), littleEndian().swap16()])
    assert.equal(decodeFile(file), 'süß');
  assert.throws(() => decodeFile(Buffer.from('süß', 'latin1')), /Save it as UTF-8/);
});
