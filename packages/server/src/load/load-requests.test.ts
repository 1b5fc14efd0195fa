import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadQueryOf, parseFields, sizesQueryOf } from './load-requests.ts';

const load = (text: string) => loadQueryOf(parseFields(text));
const sizes = (text: string) => sizesQueryOf(parseFields(text));

test('a request has its defaults, and may have the least and the greatest values', () => {
  assert.deepEqual(load(' \n'), { seconds: 10, historyAfterMs: undefined });
  for (const seconds of [1, 60])
    assert.deepEqual(load(`{"seconds":${seconds},"historyAfterMs":0}`), { seconds, historyAfterMs: 0 });
  assert.deepEqual(sizes(''), { prefix: '', separator: '/', depth: 1, limit: 100 });
  const largest = sizes('{"prefix":"/w==","separator":"é","depth":8,"limit":1000}');
  assert.deepEqual(largest, { prefix: '\xff', separator: '\xc3\xa9', depth: 8, limit: 1000 });
});

test('an invalid request is rejected with its problem', () => {
  const table = [
    [load, /is not JSON/, ['{']],
    [load, /not a JSON object/, ['[]', 'null', '1']],
    [load, /seconds must be an integer from 1 to 60/, ['0', '61', '1.5', '"1"'].map((one) => `{"seconds":${one}}`)],
    [load, /historyAfterMs must/, ['{"historyAfterMs":null}']],
    [sizes, /prefix must/, ['{"prefix":"*"}', '{"prefix":1}']],
    [sizes, /separator must/, ['{"separator":""}', '{"separator":1}']],
    [sizes, /depth must/, ['{"depth":9}']],
    [sizes, /limit must/, ['{"limit":1001}']],
  ] as const;
  for (const [parse, message, texts] of table)
    for (const text of texts) assert.throws(() => parse(text), { code: 'load/invalid-request', message }, text);
});
