import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corsOriginsOf, isCorsItem } from './origins.ts';

test('each spelling of an origin becomes the text that browsers send', () => {
  for (const [written, sent] of [
    ['https://app.example', 'https://app.example'],
    ['https://app.example:443', 'https://app.example'],
    ['HTTP://App.Example:80/', 'http://app.example'],
    ['http://app.example:443', 'http://app.example:443'],
    ['http://[0:0:0:0:0:0:0:1]:3000', 'http://[::1]:3000'],
    ['https://bücher.example', 'https://xn--bcher-kva.example'],
    ['chrome-extension://ABC/', 'chrome-extension://abc'],
    ['*', '*'],
  ] as const) {
    assert.deepEqual([isCorsItem(written), corsOriginsOf([written])], [true, [sent]], written);
  }
});

test('a text that names no single site is no origin', () => {
  for (const text of [
    'null',
    'file:///',
    'app.example',
    'localhost:3000',
    'http://a/b',
    'http://a?b',
    'http://a#b',
    '',
  ])
    assert.deepEqual([isCorsItem(text), corsOriginsOf([text])], [false, []], text);
});
