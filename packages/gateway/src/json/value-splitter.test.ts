import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ValueSplitter } from './value-splitter.ts';

function split(chunks: readonly string[], valueBytesMax = 1000): { values: string[]; invalidAt: number } {
  const splitter = new ValueSplitter(valueBytesMax);
  const values: string[] = [];
  for (const [i, chunk] of chunks.entries()) {
    const result = splitter.push(utf8ToBytes(chunk));
    values.push(...result.values.map(utf8FromBytes));
    if (result.isInvalid) return { values, invalidAt: i };
  }
  return { values, invalidAt: -1 };
}

test('objects are returned one by one, whatever the chunks are', () => {
  const objects = ['{}', '{"a":{"b":[1,{}]}}', '{"s":"}\\"]{\\\\"}', '{"ü":"é"}'];
  for (const between of ['', ' ', '\r\n\t']) {
    const text = between + objects.join(between) + between;
    assert.deepEqual(split([text]), { values: objects, invalidAt: -1 });
    assert.deepEqual(split([...text].map((character) => character)), { values: objects, invalidAt: -1 });
    for (let at = 0; at < text.length; at++) {
      assert.deepEqual(split([text.slice(0, at), text.slice(at)]).values, objects);
    }
  }
});

test('an object is returned only after its last brace', () => {
  const splitter = new ValueSplitter(1000);
  assert.deepEqual(splitter.push(utf8ToBytes('{"a":"}')).values, []);
  assert.deepEqual(splitter.push(utf8ToBytes('"}')).values.map(utf8FromBytes), ['{"a":"}"}']);
});

test('a value that is not an object stops the splitter after the complete objects', () => {
  for (const other of ['x', 'null', '[', '"a"', '1', '}']) {
    assert.deepEqual(split([`{}${other}{}`]), { values: ['{}'], invalidAt: 0 }, other);
  }
});

test('an object over the limit stops the splitter', () => {
  assert.deepEqual(split(['{"a":', '"123456789"', '}'], 10), { values: [], invalidAt: 1 });
  assert.deepEqual(split(['{"a":', '"1"', '}', '{"a":1', '}'], 10).values, ['{"a":"1"}', '{"a":1}']);
});
