import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Logger, silentLogger } from '@quorate/base';
import { hostLogger } from './host-logger.ts';

function callsOf(traits: object): unknown[][] {
  const calls: unknown[][] = [];
  const host = { ...silentLogger, ...traits, warn: (...given: unknown[]) => calls.push(given) };
  const logger = hostLogger(host, (text) => `${text}!`);
  logger.warn('plain');
  logger.warn('fields', { id: 255n, advice: 'run', error: new RangeError('far') });
  return calls;
}

test('a logger gets the message first, and each text with its commands completed', () => {
  const expected = [['plain!'], ['fields!', { id: 255n, advice: 'run!', error: new RangeError('far') }]];
  for (const [name, traits] of [
    ['a plain logger', {}],
    ['only the fields of Bunyan', { fields: {} }],
    ['only the serializers of Bunyan', { serializers: {} }],
  ] as const)
    assert.deepEqual(callsOf(traits), expected, name);
});

test('Pino and Bunyan get the fields first, as JSON with hexadecimal ids', () => {
  for (const traits of [{ [Symbol.for('pino.serializers')]: {} }, { fields: {}, serializers: {} }]) {
    assert.deepEqual(callsOf(traits), [
      [{}, 'plain!'],
      [{ id: 'ff', advice: 'run!', error: 'far' }, 'fields!'],
    ]);
  }
});

test('a logger that throws does not stop the member', () => {
  const host: Logger = { ...silentLogger, error: () => assert.fail('the logger'), droppedLines: () => 3 };
  const logger = hostLogger(host, String);
  assert.doesNotThrow(() => logger.error('a line'));
  assert.deepEqual([logger.droppedLines?.(), hostLogger(silentLogger, String).droppedLines?.()], [3, 0]);
});
