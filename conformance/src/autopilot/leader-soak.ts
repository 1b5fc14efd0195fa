import assert from 'node:assert/strict';
import { parseMetrics } from '@quorate/base';
import { scratchDir, waitUntil } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import type { Machine } from './machine.ts';
import { runScenarios } from './run-scenarios.ts';
import { Site, startAll } from './site.ts';
import { SoakLoad } from './soak-load.ts';

const valueBytes = 1000;
const writers = 300;
/** On a small machine under full load, compactions can be slower than the writes. So the quota grows with the time. */
const quotaBytesPerMinute = 266e6;
const pollMs = 1000;
const changesMetric = 'etcd_server_leader_changes_seen_total';
const delayMetric = 'quorate_member_delay_seconds';

/** Raises the highest delays by cause. Returns the number of leader changes that each member has seen. */
function readMetrics(machines: readonly Machine[], highestMs: Map<string, number>): Promise<number[]> {
  const read = async ({ name, endpoint }: Machine) => {
    const text = await (await fetch(`http://${endpoint}/metrics`)).text();
    const metrics = parseMetrics(text, new Set([changesMetric, delayMetric]));
    for (const { labels, value } of metrics.get(delayMetric) ?? []) {
      const { cause = '' } = labels;
      highestMs.set(cause, Math.max(highestMs.get(cause) ?? 0, 1000 * value));
    }
    return metrics.get(changesMetric)?.[0]?.value ?? assert.fail(`${name} lacks ${changesMetric}`);
  };
  return Promise.all(machines.map(read));
}

async function soak(site: Site, { minutes, autopilotSoak: { liveBytes } }: Options, report: Report) {
  const quotaBytes = Math.ceil(quotaBytesPerMinute * (minutes || 30));
  const machines = await site.addThree(['--autopilot', `--quota-backend-bytes=${quotaBytes}`]);
  await startAll(machines);
  const highestMs = new Map<string, number>();
  const changesBefore = `${await readMetrics(machines, highestMs)}`;
  const hasLeaderChanged = async () => `${await readMetrics(machines, highestMs)}` !== changesBefore;
  const load = new SoakLoad(machines, liveBytes, { valueBytes, writers });
  try {
    await load.fill();
    const startMs = performance.now();
    const seconds = () => (performance.now() - startMs) / 1000;
    const watch = async () => {
      const isOver = async () => load.isOver || (await hasLeaderChanged()) || seconds() >= 60 * (minutes || 30);
      await waitUntil('the end of the load', Infinity, isOver, pollMs);
      load.isOver = true;
    };
    await Promise.all([watch(), load.run(Infinity)]);
    const rate = `${Math.round(load.writtenBytes / valueBytes / seconds())} puts a second for ${seconds().toFixed(0)} s`;
    const delays = [...highestMs].map(([cause, ms]) => `${cause} ${ms.toFixed(1)} ms`);
    report.note(`leader-soak: ${rate}; highest delays: ${delays.join(', ')}`);
    const transfers = machines.flatMap(({ log }) => log.split('\n').filter((line) => /transfer/i.test(line)));
    assert.ok(transfers.length === 0, `a member has started a transfer:\n${transfers.join('\n')}`);
    assert.ok(!(await hasLeaderChanged()), 'the leader has changed');
    for (const machine of machines) await load.verify(machine);
    report.note(
      `leader-soak: ${(load.writtenBytes / quotaBytes).toFixed(1)} times the quota written; ${load.describe()}`,
    );
  } finally {
    load.isOver = true;
    await load.client.close();
  }
}

/** Writes as fast as three healthy members can. The autopilot must not mistake the busy leader for a slow one. */
export function runLeaderSoak(options: Options, report: Report): Promise<void> {
  const name = 'leader-soak: a healthy cluster keeps its leader under full load';
  const scenario = { name, isQuick: true, keepsFailure: true, run: (site: Site) => soak(site, options, report) };
  return runScenarios([scenario], { options, report, concurrency: 1, newSite: () => new Site(scratchDir('soak')) });
}
