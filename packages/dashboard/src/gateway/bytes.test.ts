import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, fromEditedName, fromText, toEditedName } from './bytes.ts';

/** An input drops line ends from its value. */
const throughInput = (text: string) => text.replace(/[\r\n]/g, '');

function assertSurvives(key: ByteString): void {
  const name = toEditedName(key);
  assert.doesNotMatch(name, /\p{Cc}/u);
  assert.equal(fromEditedName(throughInput(name), key), key);
}

test('each byte survives an input, alone and before each kind of byte', () => {
  const bytes = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
  for (const first of bytes)
    for (const second of ['', ...'\0\n\r \\x\x7f\x80\x9f\xa0\xbf\xc2\xff']) assertSurvives(first + second);
});

test('each sequence of three difficult pieces survives an input', () => {
  const texts = ['', '\n', '\r', '\t', ' ', '\\', 'x', '0a', 'x5C', 'é', '\u0085', '\ufeff', '😀'];
  const pieces = [...texts.map(fromText), '\xff', '\xc3'];
  const pairs = pieces.flatMap((first) => pieces.map((second) => first + second));
  for (const start of pairs) for (const end of pieces) assertSurvives(start + end);
});

test('a name has escapes only if its key needs them', () => {
  assert.equal(toEditedName(fromText('C:\\x41 é')), 'C:\\x41 é');
  assert.equal(toEditedName(fromText('é\\\n')), 'é\\x5c\\x0a');
  assert.equal(toEditedName('a\xff'), 'a\\xff');
  assert.equal(fromEditedName('b\\x0A', 'a\n'), 'b\n');
  assert.equal(fromEditedName('b\\x0a', 'a'), 'b\\x0a');
});
