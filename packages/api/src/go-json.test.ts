import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGoJson } from './go-json.ts';

// parseGoJson accepts and rejects the same texts as JSON.parse, but keeps integers exact.
for (const text of [
  '[1,-2,0.5,1e3,"a\\n\\u0041\\"",true,false,null,{},[],{"a":{"b":[{}]}}]',
  ' [ 1 , { "a" : 2 } ] ',
  '"\\ud800"',
]) {
  test(`parseGoJson accepts ${text}`, () => {
    const plain = (value: unknown): unknown =>
      typeof value === 'bigint'
        ? Number(value)
        : Array.isArray(value)
          ? value.map(plain)
          : value instanceof Map
            ? Object.fromEntries([...value].map(([name, inner]) => [name, plain(inner)]))
            : value;
    assert.deepEqual(plain(parseGoJson(text)), JSON.parse(text));
  });
}
const malformed = ['01', '1.', '+1', '[1,]', '{"a":1,}', '"a', '"\n"', 'nul', '[', '{"a"}', '1 2', '{1:2}'];
for (const text of [...malformed, '['.repeat(99)]) {
  test(`parseGoJson rejects ${JSON.stringify(text.slice(0, 20))}`, () => {
    assert.throws(() => parseGoJson(text), { name: 'JsonError' });
  });
}
