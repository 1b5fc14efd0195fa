import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canBeTyped, visibleParts } from './visible-text.ts';

const show = (text: string, isLine: boolean) =>
  visibleParts(text, isLine)
    .map((part) => (part.kind === 'plain' ? part.text : `[${part.meaning}]`))
    .join('');

const cases = [
  { name: 'a space between words', text: '/my key/é', shown: '/my key/é' },
  { name: 'spaces at both ends', text: ' a ', shown: '[1 space]a[1 space]' },
  { name: 'repeated spaces', text: 'a   b', shown: 'a[3 spaces]b' },
  { name: 'spaces at the ends of a folder', text: '/ a /b', shown: '/[1 space]a[1 space]/b' },
  { name: 'a no-break space', text: 'a\u00a0b', shown: 'a[U+00A0 no-break space]b' },
  { name: 'a thin space and a filler', text: 'a\u2009\u3164', shown: 'a[U+2009][U+3164]' },
  { name: 'a line end', text: 'a\n', shown: 'a[U+000A]' },
];

for (const { name, text, shown } of cases) {
  test(`a name with ${name} can be typed only if it has no marks`, () => {
    assert.equal(show(text, true), shown);
    assert.equal(canBeTyped(text), shown === text);
  });
}

test('a text with lines has no marks for its spaces, tabs and line ends', () => {
  assert.equal(show('  a\u00a0\n\tb \u200b', false), '  a\u00a0\n\tb [U+200B zero width space]');
});
