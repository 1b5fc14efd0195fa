import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import { MetricsRegistry } from '@quorate/telemetry';
import type { MemberConfig } from '../config/config.ts';
import { makeQuota, makeQuotas } from './make-quota.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

const gibibyte = 2 ** 30;
const quotas: readonly [configured: number, bytes: number, gauge: number, lines: string[]][] = [
  [0, 2 * gibibyte, 2 * gibibyte, ['enabled backend quota with default value']],
  [-1, Number.POSITIVE_INFINITY, -1, ['disabled backend quota']],
  [1000, 1000, 1000, ['enabled backend quota']],
  [
    8 * gibibyte + 1,
    8 * gibibyte + 1,
    8 * gibibyte + 1,
    ['warn: quota exceeds the maximum value', 'enabled backend quota'],
  ],
];
for (const [configured, bytes, gauge, lines] of quotas) {
  test(`--quota-backend-bytes=${configured} sets a quota of ${bytes} bytes`, () => {
    const setup = new MaintenanceSetup();
    const metrics = new MetricsRegistry();
    const quota = makeQuota({ ...setup, metrics }, () => 0, configured);
    assert.equal(quota.bytes, bytes);
    assert.deepEqual(setup.lines, lines);
    assert.equal(Number(/^etcd_server_quota_backend_bytes (.*)$/m.exec(metrics.expose())?.[1]), gauge);
  });
}

/** Returns whether a request, and whether an entry, of 100 bytes fit into a quota of 1,000 bytes. */
function allows(
  fileBytes: number,
  { inUseBytes = fileBytes, freedBytes = 0, pendingBytes = 0, ...rest },
  autopilot?: object,
) {
  const deps = { ...new MaintenanceSetup(), metrics: new MetricsRegistry() };
  const backend = { size: () => fileBytes, sizeInUse: () => inUseBytes, freedBytes: () => freedBytes };
  const store = { backend, compactor: { pendingBytes }, compactRevision: 5, ...rest } as MvccStore;
  const { quota, applyQuota } = makeQuotas(
    deps,
    { quotaBytes: 1000, autopilot } as MemberConfig,
    () => store,
    undefined,
  );
  return [quota.allows(100), applyQuota.allows(100)];
}

test('with the autopilot a large request raises no alarm that would end at once', () => {
  assert.deepEqual([allows(979, {}, {})[0], allows(980, {}, {})[0], allows(979, {})[0]], [true, false, false]);
});

test('compacted history does not count for the quota, whether it is deleted already or not', () => {
  for (const [name, compacted] of [
    ['free pages', { inUseBytes: 800 }],
    ['freed pages that are still in use', { freedBytes: 200 }],
    ['history that waits for its deletion', { pendingBytes: 100 }],
  ] as const)
    assert.deepEqual(allows(1000, compacted), [true, true], name);
  assert.deepEqual(allows(1000, { inUseBytes: 950, pendingBytes: 25 }), [false, false]);
});

test('the size of the file counts only before the first compaction', () => {
  assert.deepEqual(allows(900, { inUseBytes: 100, compactRevision: -1 } as object), [false, false]);
  assert.deepEqual(allows(6000, { inUseBytes: 100 }), [true, true]);
});

test('if the autopilot compacts, only live data counts, but requests fail at a file of twice the quota', () => {
  const fits = (inUseBytes: number, liveBytes: number) => {
    const deps = { ...new MaintenanceSetup(), metrics: new MetricsRegistry() };
    const store = { backend: { sizeInUse: () => inUseBytes } } as MvccStore;
    const config = { quotaBytes: 1000, autopilot: {} } as MemberConfig;
    const { quota, applyQuota } = makeQuotas(deps, config, () => store, double({ liveBytes: () => liveBytes }));
    return [quota.allows(1), applyQuota.allows(1)];
  };
  assert.deepEqual(
    [fits(1900, 900), fits(2000, 900), fits(1100, 1000)],
    [
      [true, true],
      [false, true],
      [false, false],
    ],
  );
});
