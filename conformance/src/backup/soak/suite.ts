import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { CleanupStack, SeededRandom } from '@quorate/base';
import { encryptionFlag } from '@quorate/bench/backup-job';
import { openFiles } from '@quorate/bench/backup-target';
import { scratchDir } from '@quorate/harness';
import { runScenarios } from '../../autopilot/run-scenarios.ts';
import type { Options } from '../../options.ts';
import type { Report } from '../../support/report.ts';
import { BackupSite } from '../backup-site.ts';
import type { Period } from '../target.ts';
import { damageSegment, deleteSegment, withEnd, writeVerifiedSegment } from './damage.ts';
import { faultsOf } from './faults.ts';
import type { History } from './history.ts';
import { Load } from './load.ts';
import { checkRestores, type Moment } from './restores.ts';
import { addSingle, Soak } from './soak.ts';
import { createDirectoryStore, createS3Store } from './stores.ts';

/** Checks that the periods have all required revisions and no unknown revision. Returns the start of each gap. */
function checkCoverage({ timelines, required, firstRevision, lastRevision }: History, all: Period[]): Moment[] {
  const periods = all.filter(({ timeline }) => timelines.has(timeline));
  const isCovered = (revision: number) =>
    periods.some((p) => p.firstRevision <= revision && revision <= p.lastRevision);
  const listed = JSON.stringify(periods);
  for (const { first, last } of required)
    for (let revision = first; revision <= last; revision++)
      assert.ok(isCovered(revision), `no fault excuses that revision ${revision} is missing in ${listed}`);
  const areKnown = periods.every((p) => p.firstRevision >= firstRevision && p.lastRevision <= lastRevision);
  assert.ok(areKnown, `the cluster had revisions ${firstRevision} to ${lastRevision}, not ${listed}`);
  return periods
    .map((period) => ({ timeline: period.timeline, revision: period.lastRevision + 1, mayFail: true }))
    .filter(({ revision }) => revision <= lastRevision && !isCovered(revision));
}

async function runAndCheck(soak: Soak, options: Options, readFlags: string[], log: (text: string) => void) {
  await soak.beginHistory();
  await soak.startJob();
  const endMs = performance.now() + 1000 * options.backupSoak.seconds;
  const faults = faultsOf(soak);
  let count = 0;
  await soak.runNormally();
  for (const remaining: typeof faults = []; count < faults.length || performance.now() < endMs; count++) {
    if (remaining.length === 0) remaining.push(...faults);
    const [name, fault] = remaining.splice(soak.below(remaining.length), 1)[0] ?? assert.fail();
    log(name);
    await fault();
    await soak.runNormally();
  }
  const damaged = await writeVerifiedSegment(soak);
  await soak.endHistory();
  await soak.job.stop(1);
  log('the load has ended');

  const periods = await soak.deps.store.target.periods();
  const gaps = soak.histories.flatMap((history) => checkCoverage(history, periods));
  assert.ok(gaps.length > 0, 'the compaction past the job has left no gap');
  await damageSegment(soak, damaged, readFlags);
  const deleted = await deleteSegment(soak, periods, damaged);
  log(`${damaged.name} is damaged, and ${deleted.name} is deleted`);

  const losses = [await withEnd(soak, damaged), await withEnd(soak, deleted)];
  const isLost = ({ timeline, revision }: Moment) =>
    losses.some((loss) => loss.timeline === timeline && revision > loss.low && revision < loss.end);
  // The random moments come from all periods in turn. Some moments are the ends of a period.
  const moments = Array.from({ length: options.backupSoak.revisions }, (_, index): Moment => {
    const { timeline, firstRevision, lastRevision } = periods[index % periods.length] as Period;
    const inside = firstRevision + soak.below(lastRevision - firstRevision + 1);
    return { timeline, revision: [firstRevision, lastRevision][soak.below(12)] ?? inside };
  });
  for (const { timeline, low, high } of losses)
    moments.push({ timeline, revision: low + 1 }, { timeline, revision: high + 1 });
  const all = [...moments.map((moment) => ({ ...moment, mayFail: isLost(moment) })), ...gaps];
  const restores = await checkRestores(soak, all, readFlags);
  const written = soak.histories.reduce((sum, one) => sum + one.lastRevision - one.firstRevision, 0);
  return `${written} revisions, ${count} faults, ${periods.length} periods; ${restores}; verify finds the damage`;
}

/** Backs up a server under random load and every fault, restores random revisions, and compares them with a record. */
export function runBackupSoak(options: Options, report: Report): Promise<void> {
  const { seed, serverUnderTest: kind, backupSoak, programs } = options;
  const [command, weed] = [programs.server === 'quorate' ? undefined : programs.server, programs.seaweedfs];
  const storeName = `${backupSoak.encrypt ? 'encrypted ' : ''}${weed === undefined ? 'directory' : 'S3'}`;
  const name = `backup-soak: ${command ?? kind}, ${storeName}, seed ${seed}`;
  const start = async (site: BackupSite, cleanup: CleanupStack, fail: (error: unknown) => void) => {
    const store =
      weed === undefined ? createDirectoryStore(site.directory, cleanup) : await createS3Store(weed, cleanup);
    if (store.fill === undefined) report.note('the fault "the store is full" needs a directory on a tmpfs');
    const files = cleanup.add(await openFiles(store.target));
    // The jobs must end before their store.
    cleanup.add(site);
    const machine = Object.assign(await addSingle(site), { kind, command });
    const load = cleanup.add(new Load(machine, new SeededRandom(seed + 1)));
    const identity = `${site.directory}/identity`;
    const deps = { site, machine, store, files, load, cleanup, fail, random: new SeededRandom(seed) };
    const soak = new Soak(deps, backupSoak.encrypt ? [encryptionFlag(identity)] : []);
    return runAndCheck(soak, options, backupSoak.encrypt ? [`--identity-file=${identity}`] : [], (text) => {
      const line = `${new Date().toISOString()} revision ${soak.history.lastRevision}: ${text}`;
      appendFileSync(`${site.directory}/scenario.log`, `${line}\n`);
      if (options.verbose) report.note(line);
    });
  };
  const run = async (site: BackupSite) => {
    const cleanup = new CleanupStack();
    const summary = new Promise((resolve, reject) => start(site, cleanup, reject).then(resolve, reject));
    report.note(`${name}: ${await summary.finally(() => cleanup.closeAll(console.error))}`);
  };
  const scenario = { name, isQuick: true, keepsFailure: true, needs: ['etcd37'] as const, run };
  const newSite = () => new BackupSite(scratchDir('soak'));
  return runScenarios([scenario], { options, report, concurrency: 1, newSite });
}
