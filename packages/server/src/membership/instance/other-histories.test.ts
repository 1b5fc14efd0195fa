import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { recoverAdvice } from '@quorate/recovery';
import { OtherHistories, type OtherHistoriesDeps, type OtherMember } from './other-histories.ts';

function adviceAt(ownRevision: number, revision: number): unknown {
  let advice: unknown;
  const warn: OtherHistoriesDeps['logger']['warn'] = (_, fields) => {
    advice = fields?.advice;
  };
  const deps = {
    clock: new ManualClock(),
    logger: { ...silentLogger, warn },
    metrics: noMetrics,
  };
  const instance = { id: 'a' } as OtherMember['instance'];
  new OtherHistories(deps).update([{ url: 'u', instance, revision } as OtherMember], instance, ownRevision);
  return advice;
}

test('the only member with keys is told that the others have none', () => {
  assert.match(String(adviceAt(4, 1)), /^The others have no keys\. /);
  assert.deepEqual([adviceAt(1, 4), adviceAt(4, 2)], [recoverAdvice.choose, recoverAdvice.choose]);
});
