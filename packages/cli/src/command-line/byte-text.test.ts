import assert from 'node:assert/strict';
import { test } from 'node:test';
import { goQuote } from '@quorate/text-formats';
import { ByteText } from './byte-text.ts';
import { alignColumns } from './table.ts';

test('parts of all sizes keep their bytes and their order', () => {
  const out = new ByteText();
  const expected: Uint8Array[] = [];
  for (const length of [0, 1, 47, 48, 49, 511, 513, 40_000, 3, 300_000, 2]) {
    const bytes = Buffer.alloc(length, Buffer.from([0x61, 0xff, 0x0a, 0xc3, 0xbc]));
    const [ascii, other] = ['a'.repeat(length), `${'a'.repeat(length)}語`];
    out.text(ascii).bytes(bytes).line(other).quoted(bytes).hex(bytes);
    const hex = bytes.toString('hex').replace(/../g, '\\x$&');
    expected.push(Buffer.from(ascii), bytes, Buffer.from(`${other}\n${goQuote(bytes)}${hex}`));
  }
  assert.ok(Buffer.concat(out.chunks()).equals(Buffer.concat(expected)));
});

test('many short lines need few writes', () => {
  const out = new ByteText();
  for (let i = 0; i < 10_000; i++) out.bytes(Buffer.from('key')).line();
  assert.ok(out.chunks().length < 10);
});

test('a table may have more rows than a call has arguments', () => {
  const rows = new Array<string[]>(200_000).fill(['ab']);
  assert.equal(alignColumns({ columns: ['a'], rows }, [])[0], ' a');
});
