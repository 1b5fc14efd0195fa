import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { HandlerWrapper } from '@quorate/transport';
import { combineWrappers } from './call-wrappers.ts';

test('the first wrapper sees a call first, and missing wrappers are skipped', () => {
  let seen = '';
  const wrapper = (name: string): HandlerWrapper => ({
    unary: (handler) => (call, message) => {
      seen += name;
      handler(call, message);
    },
    stream: (handler) => (call) => {
      seen += name.toUpperCase();
      handler(call);
    },
  });
  for (const [title, names, expected] of [
    ['no wrappers', '', ''],
    ['only missing wrappers', '--', ''],
    ['one wrapper', '-a', 'aA'],
    ['three wrappers', 'a-bc', 'abcABC'],
  ] as const) {
    seen = '';
    const combined = combineWrappers([...names].map((name) => (name === '-' ? undefined : wrapper(name))));
    combined?.unary(() => {})(double({}), new Uint8Array());
    combined?.stream(() => {})(double({}));
    assert.equal(seen, expected, title);
  }
});
