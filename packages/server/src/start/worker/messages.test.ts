import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { UsageError } from '../../config/parse.ts';
import { cloneFields, decodeError, encodeError } from './messages.ts';

const passed = (error: unknown) => decodeError(structuredClone(encodeError(error)));

test('an error keeps its class, its properties and its cause between threads', () => {
  for (const error of [
    new UsageError('wrong flag', 2, 'usage', { hint: 'a hint' }),
    new CodedError('config/start', 'cannot read', { cause: new Error('missing') }),
    Object.assign(new Error('in use'), { code: 'EADDRINUSE' }),
  ]) {
    const copy = passed(error);
    const factsOf = (one: Error) => [one.constructor, one.message, one.stack, String(one.cause)];
    assert.deepEqual(factsOf(copy), factsOf(error));
    for (const [name, value] of Object.entries(error)) assert.deepEqual(Reflect.get(copy, name), value, name);
  }
  assert.deepEqual([passed('a text').message, 'cause' in passed('a text')], ['a text', false]);
});

test('a value that no message can contain becomes a text', () => {
  assert.deepEqual(cloneFields({ id: 1n, symbol: Symbol('s') }), { id: 1n, symbol: 'Symbol(s)' });
});
