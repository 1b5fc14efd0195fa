import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { test } from 'node:test';
import { goQuote } from './go-quote.ts';

/** Quotes each character as a text, and leaves it to Node.js to say which bytes are a character. */
function quoteNaively(bytes: Buffer): string {
  let quoted = '';
  for (let i = 0; i < bytes.length;) {
    const length = [1, 2, 3, 4].find((count) => isUtf8(bytes.subarray(i, i + count)));
    quoted += length
      ? goQuote(bytes.toString('utf8', i, i + length)).slice(1, -1)
      : `\\x${bytes.toString('hex', i, i + 1)}`;
    i += length ?? 1;
  }
  return `"${quoted}"`;
}

test('a text and its bytes have the escapes of Go', () => {
  const text = 'a "\\\x07\n\x00\x7f\x80\xa0ü\ufeff\ufffd語😀\u{e0001}';
  const quoted = '"a \\"\\\\\\a\\n\\x00\\x7f\\u0080\\u00a0ü\\ufeff\ufffd語😀\\U000e0001"';
  assert.equal(goQuote(text), quoted);
  assert.equal(goQuote(Buffer.from(text)), quoted);
});

test('bytes are escaped one by one exactly if they are not UTF-8', () => {
  const firstBytes = [0x00, 0x7f, 0x80, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff];
  const nextBytes = [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc2];
  for (const first of firstBytes)
    for (const second of nextBytes)
      for (const rest of [[], [0x80], [0xbf, 0xbf], [0x80, 0x80], [0x41, 0x80], [0x80, 0xc2]]) {
        const bytes = Buffer.from([first, second, ...rest]);
        assert.equal(goQuote(bytes), quoteNaively(bytes), bytes.toString('hex'));
      }
});
