import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorSymbol } from '@quorate/api';
import { Downgrades } from './downgrades.ts';
import { VersionSetup } from './testing/version-setup.ts';

function start(version?: string) {
  const setup = new VersionSetup();
  if (version !== undefined) setup.cluster.setClusterVersion(version);
  const reads: { count: number; rejection: ErrorSymbol | undefined } = { count: 0, rejection: undefined };
  const downgrades = new Downgrades({
    ...setup,
    reads: {
      linearizableRead: (read) => {
        reads.count++;
        if (reads.rejection === undefined) read.readable();
        else read.failed(reads.rejection);
      },
    },
  });
  return { setup, downgrades, reads };
}

const validations: readonly [cluster: string | undefined, target: string, error: ErrorSymbol | undefined][] = [
  ['3.7.0', '', 'ErrGRPCWrongDowngradeVersionFormat'],
  ['3.7.0', 'x.y', 'ErrGRPCWrongDowngradeVersionFormat'],
  ['3.7.0', '3', 'ErrGRPCWrongDowngradeVersionFormat'],
  ['3.7.0', '3.6-rc.1', 'ErrGRPCWrongDowngradeVersionFormat'],
  ['3.7.0', '3.6.0.1', 'ErrGRPCWrongDowngradeVersionFormat'],
  // The format is checked before the cluster version.
  [undefined, 'x.y', 'ErrGRPCWrongDowngradeVersionFormat'],
  [undefined, '3.6', 'ErrGRPCClusterVersionUnavailable'],
  ['3.7.0', '3.5', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.7.0', '3.7', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.7.0', '3.8', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.7.0', '2.6', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.5.0', '3.4', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.4.0', '3.3', 'ErrGRPCInvalidDowngradeTargetVersion'],
  ['3.6.0', '3.5', undefined],
  ['3.7.0', '3.6', undefined],
  ['3.7.0', '3.6.4', undefined],
  ['3.7.0', '3.6.0-rc.1', undefined],
];
for (const [cluster, target, error] of validations) {
  test(`validating a downgrade from ${cluster} to ${JSON.stringify(target)} ${error === undefined ? 'succeeds' : `fails with ${error}`}`, async () => {
    const { downgrades, setup } = start(cluster);
    assert.equal(await downgrades.validate(target), error);
    assert.deepEqual(setup.proposed, []);
  });
}

test('a downgrade is enabled through the log, and a second one is rejected until the first is cancelled', async () => {
  const { downgrades, setup, reads } = start('3.7.0');
  const enabled = downgrades.enable('3.6.4');
  await setup.clock.advanceAsync(0);
  assert.deepEqual(setup.proposed, ['downgradeInfoSet true']);
  setup.cluster.setDowngrade(true, '3.6.0');
  setup.applyLast();
  assert.equal(await enabled, undefined);
  assert.equal(await downgrades.enable('3.6'), 'ErrGRPCDowngradeInProcess');
  // An invalid target is reported first.
  assert.equal(await downgrades.validate('3.5'), 'ErrGRPCInvalidDowngradeTargetVersion');
  const cancelled = downgrades.cancel();
  await setup.clock.advanceAsync(0);
  assert.deepEqual(setup.proposed.slice(1), ['downgradeInfoSet false']);
  setup.cluster.setDowngrade(false, '');
  setup.applyLast();
  await cancelled;
  assert.equal(reads.count, 4);
});

test('without a quorum a downgrade is rejected, and a cancel responds as if it had succeeded', async () => {
  const { downgrades, setup, reads } = start('3.7.0');
  reads.rejection = 'ErrGRPCTimeout';
  assert.equal(await downgrades.validate('3.6'), 'ErrGRPCTimeout');
  assert.equal(await downgrades.enable('3.6'), 'ErrGRPCTimeout');
  await downgrades.cancel();
  reads.rejection = undefined;
  await downgrades.cancel();
  assert.deepEqual(setup.proposed, []);
  setup.rejection = 'ErrGRPCCorrupt';
  assert.equal(await downgrades.enable('3.6'), 'ErrGRPCCorrupt');
  assert.deepEqual(setup.warnings, [
    'reject downgrade request',
    'failed to cancel downgrade',
    'failed to cancel downgrade',
    'reject downgrade request',
  ]);
});
