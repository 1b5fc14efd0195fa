import assert from 'node:assert/strict';
import type { Machine } from '../autopilot/machine.ts';
import type { BackupSite } from './backup-site.ts';
import { oldestSnapshot, oneRetention, whenExpired } from './expiry.ts';
import { restoreCluster, startEmpty } from './new-history.ts';
import { frequentSnapshots, logEntries, moreSnapshots, nextTimeline, type Saved, save, saveThree } from './progress.ts';
import { request, write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';
import { dayMs, yearMs } from './wall-clock.ts';

const shortRetention = [frequentSnapshots, '--retention=2s'];
/** This retention is long enough to tell an early removal from a slow machine. */
const retentionMs = 16_000;
const measuredRetention = [frequentSnapshots, `--retention=${retentionMs}ms`];

/** Ends the history of a member, whose job has stopped. */
type Loss = (site: BackupSite, machine: Machine, first: Saved) => Promise<void>;

const losses: Readonly<Record<string, Loss>> = {
  wiped: (_, machine) => startEmpty(machine),
  restored: (site, machine, { revision }) => restoreCluster(site, [machine], `--revision=${revision}`),
  replaced: (_, machine) => startEmpty(machine, '--initial-cluster-token=another'),
};

async function keepLastState(site: BackupSite, lose: Loss): Promise<void> {
  const { target } = site;
  const machine = await site.startSingle();
  const before = await site.startJob(machine);
  const first = await save(before, machine, 'first');
  const { timeline } = await save(before, machine, 'last');
  await before.stop();
  await lose(site, machine, first);
  site.clock.jump(30 * dayMs);
  const job = await site.startJob(machine, shortRetention);
  const successor = await nextTimeline(job, timeline);
  for (let round = 0; round < 2; round++) {
    await oneRetention(target, successor);
    assert.deepEqual(await target.export(`--timeline=${timeline}`), { key: 'last' });
  }
}

async function keepWholeTimeline(site: BackupSite): Promise<void> {
  const { target } = site;
  const machine = await site.startSingle();
  const before = await site.startJob(machine, [frequentSnapshots]);
  const [first] = await saveThree(target, before, machine);
  await before.stop();
  await write(machine, 'compacted');
  await request(machine, 'KV.Compact', { revision: await write(machine, 'after the gap'), physical: true });
  site.clock.jump(30 * dayMs);
  const oldest = oldestSnapshot(target, first.timeline);
  const startMs = performance.now();
  const job = await site.startJob(machine, measuredRetention);
  await nextTimeline(job, first.timeline);
  const exported = await target.export(`--timeline=${first.timeline}`, `--revision=${first.revision}`);
  assert.deepEqual(exported, { key: first.value });
  await whenExpired(oldest);
  const keptMs = Math.round(performance.now() - startMs);
  assert.ok(keptMs > 0.75 * retentionMs, `the timeline stays whole for only ${keptMs} ms of ${retentionMs} ms`);
}

/** Lets the retention remove the oldest snapshot, and then restores a moment that is well within the retention. */
async function surviveJumps(site: BackupSite, isBetweenRuns: boolean): Promise<void> {
  const { target, clock } = site;
  const machine = await site.startSingle();
  let job = await site.startJob(machine, measuredRetention);
  const { timeline } = await save(job, machine, 'start');
  const oldest = oldestSnapshot(target, timeline);
  const moments: (Saved & { readonly atMs: number })[] = [];
  const step = async () => {
    moments.push({ atMs: performance.now(), ...(await save(job, machine, `value ${moments.length}`)) });
    // The clock jumps at each step, so that a jump comes shortly before each listing of the target.
    if (!isBetweenRuns) clock.jump(yearMs);
    await moreSnapshots(target, timeline);
  };
  await step();
  await step();
  if (isBetweenRuns) {
    await job.stop();
    clock.jump(yearMs);
    job = await site.startJob(machine, measuredRetention);
  }
  await whenExpired(oldest, step);
  // A stop at once could interrupt the removal.
  await step();
  await job.stop();
  const recent = moments.find(({ atMs }) => performance.now() - atMs < 0.75 * retentionMs);
  assert.ok(recent !== undefined);
  assert.deepEqual(await target.export(`--revision=${recent.revision}`), { key: recent.value });
}

async function logRetention(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine, shortRetention);
  const { timeline } = await save(job, machine, 'value');
  await oneRetention(site.target, timeline);
  await job.stop();
  assert.deepEqual(
    {
      retentions: logEntries(job, 'the retention is').map(({ retention }) => /^2 ?s/.test(String(retention))),
      logsRemoval: logEntries(job, 'removing expired files').length > 0,
    },
    { retentions: [true], logsRemoval: true },
  );
  assert.deepEqual(await site.target.export(), { key: 'value' });
}

export const retentionScenarios: readonly BackupScenario[] = [
  ...Object.entries(losses).map(
    ([loss, lose]): BackupScenario => ({
      name: `retention: the last state of a ${loss} cluster stays`,
      run: (site) => keepLastState(site, lose),
    }),
  ),
  { name: 'retention: a timeline stays whole until its successor has run for a retention', run: keepWholeTimeline },
  { name: 'retention: jumps of a year during a run delete nothing', run: (site) => surviveJumps(site, false) },
  { name: 'retention: a jump of a year between two runs deletes nothing', run: (site) => surviveJumps(site, true) },
  { name: 'retention: the job logs its length and the removals', run: logRetention },
];
