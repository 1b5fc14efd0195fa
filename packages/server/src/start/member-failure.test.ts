import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { closingMsMax, MemberFailure } from './member-failure.ts';

function setUp(logger = silentLogger) {
  const [clock, errors] = [new ManualClock(), [] as unknown[]];
  return { clock, errors, failure: new MemberFailure({ clock, logger, onFatal: (error) => errors.push(error) }) };
}

test('the program learns of a failure although a disk that hangs keeps the member open', async () => {
  const { clock, errors, failure } = setUp();
  failure.end('first', () => new Promise(() => {}));
  await clock.advanceAsync(0);
  await clock.advanceAsync(closingMsMax - 1);
  assert.deepEqual(errors, []);
  await clock.advanceAsync(1);
  await clock.advanceAsync(1);
  assert.deepEqual(errors, ['first']);
});

test('the program gets only the first error, also if the logger and the closing fail', async () => {
  const { clock, errors, failure } = setUp({ ...silentLogger, error: () => assert.fail('the logger') });
  for (const error of ['first', 'second']) failure.end(error, () => Promise.reject(new Error('the closing')));
  for (let i = 0; i < 3; i++) await clock.advanceAsync(1);
  assert.deepEqual(errors, ['first']);
});

test('a failure that is closed in time leaves no timer', async () => {
  const { clock, errors, failure } = setUp();
  failure.end('first', async () => {});
  await clock.advanceAsync(0);
  assert.deepEqual([errors, clock.timerCount], [['first'], 0]);
});

test('what the program throws at a failure is an uncaught exception, and not one of the member', () => {
  const clock = new ManualClock();
  new MemberFailure({ clock, logger: silentLogger, onFatal: () => assert.fail('the program') }).reportAtOnce('first');
  assert.throws(() => clock.advance(0), /the program/);
});
