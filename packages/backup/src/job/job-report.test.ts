import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { JobReport } from './job-report.ts';

function reporting() {
  const [clock, metrics] = [new ManualClock(), new MetricsRegistry()];
  const lines: string[] = [];
  const log = (message: string) => void lines.push(`${clock.nowMs()} ${message}`);
  const report = new JobReport({ clock, metrics, logger: { ...silentLogger, info: log, warn: log } }, 100);
  const metric = (name: string) => Number(metrics.expose().split(`\nquorate_backup_${name} `)[1]?.split('\n')[0]);
  return { clock, lines, report, metric };
}

test('a lasting problem is logged once a minute and when it ends, and each failure is counted', () => {
  const { clock, lines, report, metric } = reporting();
  for (const pauseMs of [0, 59_999, 1, 1]) {
    clock.advance(pauseMs);
    report.failed('hash', new Error(`after ${pauseMs}`));
  }
  assert.equal(report.problems.get('hash')?.text, 'cannot save a hash: after 1');
  report.succeeded('hash');
  report.succeeded('hash');
  const warning = 'cannot save a hash, and keeps trying';
  assert.deepEqual(lines, [`0 ${warning}`, `60000 ${warning}`, '60001 a problem has ended']);
  assert.deepEqual([report.problems.size, metric('failures_total{step="hash"}')], [0, 4]);
});

test('the metrics begin at zero, and show what the job has saved', () => {
  const { clock, report, metric } = reporting();
  assert.deepEqual(['failures_total{step="merge"}', 'timelines_total', 'losses'].map(metric), [0, 0, 0]);
  clock.advance(2000);
  report.savedChanges(10, true);
  clock.advance(2000);
  report.savedChanges(5, false);
  report.savedSnapshot(3000, 70);
  report.beganTimeline();
  report.showStatus(true, 8, 0.5);
  for (const [name, value] of [
    ['written_bytes_total{kind="changes"}', 15],
    ['written_bytes_total{kind="snapshots"}', 70],
    ['last_change_timestamp_seconds', 2],
    ['last_snapshot_timestamp_seconds', 3],
    ['timelines_total', 1],
    ['healthy', 1],
    ['saved_revision', 8],
    ['lag_seconds', 0.5],
  ] as const) {
    assert.equal(metric(name), value, name);
  }
});
