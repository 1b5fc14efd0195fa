import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordingLogger } from '../services/testing/scripted-call.ts';
import { ServingState } from './serving-state.ts';

test('a member tells its subscribers and the log exactly when it begins or ceases to serve', () => {
  const logger = recordingLogger();
  const state = new ServingState(logger);
  const told: boolean[] = [];
  const unsubscribe = state.onChange(() => told.push(state.isServing()));
  const [unhealthy, stalled] = [
    { kind: 'unhealthy', reason: 'full' },
    { kind: 'stalled', reason: 'slow' },
  ] as const;
  const after = (step: () => unknown) => {
    const isNew = step() === true && 'new';
    const logged = logger.fields.splice(0).map(({ status, reason = '' }) => `${status} ${reason}`.trim());
    const facts = [
      state.kind,
      isNew,
      state.isUnhealthy && 'alert',
      state.problem,
      ...told.splice(0).map((one) => `told ${one}`),
    ];
    return [...facts, ...logged].filter(Boolean).join(', ');
  };
  const script: [() => unknown, string][] = [
    [() => state.report(stalled), 'starting'],
    [() => state.begin(), 'serving, told true, SERVING'],
    [() => state.report({ kind: 'serving' }), 'serving'],
    [() => state.report(unhealthy), 'unhealthy, new, alert, full'],
    [() => state.report(stalled), 'stalled, new, alert, slow, told false, NOT_SERVING slow'],
    [() => state.begin(), 'stalled, alert, slow'],
    [() => state.report({ kind: 'serving' }), 'serving, new, told true, SERVING'],
    [() => state.pause('defrag'), 'serving, told false, NOT_SERVING defrag'],
    [() => state.report(unhealthy), 'unhealthy, new, alert, full'],
    [() => state.begin(), 'unhealthy, alert, full, told true, SERVING'],
    [() => state.end(), 'stopping, the member is stopping, told false'],
    [() => state.report({ kind: 'serving' }), 'stopping, the member is stopping'],
    [() => state.begin(), 'stopping, the member is stopping'],
  ];
  assert.deepEqual(
    script.map(([step]) => after(step)),
    script.map(([, expected]) => expected),
  );
  unsubscribe();
  assert.equal(state.keepsDamage, false);

  const next = new ServingState(logger);
  next.onChange(() => assert.fail('the subscription has ended'))();
  next.begin();
});
