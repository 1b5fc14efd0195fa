import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restartCode } from '@quorate/autopilot';
import { CodedError } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { DamageReports } from './damage-reports.ts';

const page = new CodedError('bbolt/corrupt', 'page 7', { damage: { kind: 'unusable', place: 'database' } });

function setUp() {
  const [clock, failures] = [new ManualClock(), [] as [error: unknown, isStateWhole: boolean][]];
  return { clock, failures, reports: new DamageReports(clock, (...failure) => failures.push(failure)) };
}

test('a failure at a damaged page asks for one restart, and hides its consequences', () => {
  const { reports, failures } = setUp();
  reports.onFatal(new Error('cannot apply', { cause: page }), true);
  reports.onFatal(new Error('a consequence'));
  reports.onFatal(page);
  const found = failures.map(([error, isWhole]) => [(error as CodedError).code, (error as Error).cause, isWhole]);
  assert.deepEqual(found, [[restartCode, page, true]]);
});

test('other failures pass unchanged, and may leave an entry half applied', () => {
  const { reports, failures } = setUp();
  for (const error of ['first', 'second']) reports.onFatal(error);
  assert.deepEqual(failures, [
    ['first', false],
    ['second', false],
  ]);
});

test('an error of background work ends the process only while the member has not failed', () => {
  const { clock, reports } = setUp();
  const failInBackground = () => {
    reports.guardedClock().defer(() => assert.fail('in the background'));
    clock.turn();
  };
  assert.throws(failInBackground, /in the background/);
  reports.onFatal(page);
  assert.doesNotThrow(failInBackground);
});
