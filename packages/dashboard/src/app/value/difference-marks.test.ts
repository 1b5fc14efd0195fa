import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareLines } from './difference.ts';
import { markChanges } from './difference-marks.ts';

const mark = (before: string, after: string) => markChanges(compareLines(before, after));
const show = (before: string, after: string) =>
  mark(before, after).map(
    ({ text, segments }) => segments?.map((one) => (one.kind === 'same' ? one.text : `[${one.text}]`)).join('') ?? text,
  );

test('each changed word of a line is marked as a whole', () => {
  assert.deepEqual(show('host=alpha port=8080 tls=on', 'host=alpine port=8080 tls=off'), [
    'host=[alpha] port=8080 tls=[on]',
    'host=[alpine] port=8080 tls=[off]',
  ]);
});

test('an added space is marked without its neighbours', () => {
  assert.deepEqual(show('a b', 'a b '), ['a b', 'a b[ ]']);
});

test('a changed line is found next to an added line', () => {
  assert.deepEqual(show('replicas: 2', 'new\nreplicas: 3'), ['replicas: [2]', 'new', 'replicas: [3]']);
});

test('lines that have little in common get no marks', () => {
  assert.deepEqual(show('one thing', 'another matter'), ['one thing', 'another matter']);
});

test('a change within a huge word marks only its characters', () => {
  const half = 'x'.repeat(700_000);
  assert.equal(mark(`${half}a${half}`, `${half}b${half}`)[1]?.segments?.[1]?.text, 'b');
});

test('a huge line with too many changes gets one mark', () => {
  const line = (word: string) => `${'same '.repeat(50_000)}${`${word} and `.repeat(20_000)}`;
  assert.equal(mark(line('old'), line('new'))[1]?.segments?.length, 3);
});

test('the segments of random lines keep all text and split no character', () => {
  let seed = 11;
  const random = (limit: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  const pieces = ['a', 'b', ' ', '\n', '😀', '😁', '🈀', '𝐀', 'é'];
  const text = () => Array.from({ length: random(12) }, () => pieces[random(pieces.length)]).join('');
  for (let round = 0; round < 1_000; round++) {
    const [before, after] = [text(), text()];
    for (const { text: line, segments = [{ text: line }] } of mark(before, after)) {
      assert.equal(segments.map((one) => one.text).join(''), line, JSON.stringify([before, after]));
      assert.ok(
        segments.every((one) => one.text.isWellFormed()),
        JSON.stringify([before, after]),
      );
    }
  }
});
