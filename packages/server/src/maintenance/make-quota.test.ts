import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Backend } from '@quorate/storage';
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

test('with the autopilot a large request raises no alarm that would end at once', () => {
  const allows = (bytes: number, autopilot: object | undefined) => {
    const deps = { ...new MaintenanceSetup(), metrics: new MetricsRegistry() };
    const backend = { size: () => bytes, sizeInUse: () => bytes } as Backend;
    return makeQuotas(deps, { quotaBytes: 1000, autopilot } as MemberConfig, () => backend, undefined).quota.allows(
      100,
    );
  };
  assert.deepEqual([allows(979, {}), allows(980, {}), allows(979, undefined)], [true, false, false]);
});
