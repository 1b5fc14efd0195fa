// Backs up a real server under random load and every fault, then restores random revisions and compares them with a
// record of its own. The faults repeat until the seconds are over; each happens at least once.
//
//     npm run backup:processes -- [--server quorate|PATH_OF_ETCD] [--revisions 100] [--seconds 30] [--seed N] [--seaweedfs PROGRAM]
//       [--encrypt] [--verbose]
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { SeededRandom } from '@quorate/base';
import { serverProgram } from '@quorate/harness';
import { encryptionFlag, quorateCommand } from '../../bench/dist/backup-job.js';
import { openFiles } from '../../bench/dist/backup-target.js';
import { Checker } from './checker.mjs';
import { listPeriods, runBackup, tryBackup } from './command.mjs';
import { damageSegment, deleteSegment, firstRevisionAfter, writeVerifiedSegment } from './damage.mjs';
import { faultsOf } from './faults.mjs';
import { Load } from './load.mjs';
import { Member } from './member.mjs';
import { runInFolder } from './run-in-folder.mjs';
import { Scenario } from './scenario.mjs';
import { createDirectoryStore, createS3Store } from './stores.mjs';

/** @typedef {import('./command.mjs').Period} Period */
/** @typedef {import('./checker.mjs').Moment} Moment */

const { values } = parseArgs({
  options: {
    server: { type: 'string', default: 'quorate' },
    revisions: { type: 'string', default: '100' },
    seconds: { type: 'string', default: '30' },
    seed: { type: 'string', default: String(randomInt(2 ** 32)) },
    seaweedfs: { type: 'string' },
    encrypt: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
/** @param {'revisions' | 'seconds' | 'seed'} name */
function setting(name) {
  if (!/^\d+$/.test(values[name])) throw new Error(`--${name} takes a whole number`);
  return Number(values[name]);
}
const [revisionCount, seconds, seed] = [setting('revisions'), setting('seconds'), setting('seed')];
const etcd37 = serverProgram('etcd37');
if (!etcd37.found) throw new Error(etcd37.reason);
const readers = [quorateCommand, etcd37.command];

/** @param {Scenario} scenario @param {string} text */
function report(scenario, text) {
  const line = `${new Date().toISOString()} revision ${scenario.history.lastRevision}: ${text}`;
  appendFileSync(join(scenario.options.folder, 'scenario.log'), `${line}\n`);
  if (values.verbose) console.log(line);
}

/** @param {Scenario} scenario @returns the number of faults */
async function runFaults(scenario) {
  const endMs = performance.now() + 1000 * seconds;
  const faults = faultsOf(scenario.deps.store);
  let remaining = [...faults];
  let count = 0;
  await scenario.runNormally();
  for (; count < faults.length || performance.now() < endMs; count++) {
    if (remaining.length === 0) remaining = [...faults];
    const [[name, fault]] = remaining.splice(scenario.below(remaining.length), 1);
    report(scenario, name);
    await fault(scenario);
    await scenario.runNormally();
  }
  return count;
}

/**
 * Checks that the periods have all required revisions, and no others than the cluster had.
 * @param {import('./history.mjs').History} history @param {Period[]} all
 * @returns {Moment[]} the first revision of each gap between two periods
 */
function checkCoverage(history, all) {
  const periods = all.filter(({ timeline }) => history.timelines.has(timeline));
  const isCovered = (/** @type {number} */ revision) =>
    periods.some(({ firstRevision, lastRevision }) => firstRevision <= revision && revision <= lastRevision);
  const listed = JSON.stringify(periods);
  for (const { first, last } of history.required)
    for (let revision = first; revision <= last; revision++)
      assert.ok(isCovered(revision), `no fault excuses that revision ${revision} is missing in ${listed}`);
  for (const { firstRevision, lastRevision } of periods) {
    const isKnown = firstRevision >= history.firstRevision && lastRevision <= history.lastRevision;
    assert.ok(isKnown, `the cluster had revisions ${history.firstRevision} to ${history.lastRevision}, not ${listed}`);
  }
  return periods
    .filter(({ lastRevision }) => lastRevision < history.lastRevision && !isCovered(lastRevision + 1))
    .map(({ timeline, lastRevision }) => ({ timeline, revision: lastRevision + 1, mayFail: true }));
}

/**
 * Draws from all periods in turn. Some moments are the ends of a period.
 * @param {Scenario} scenario
 * @param {Period[]} periods
 */
function drawMoments(scenario, periods) {
  return Array.from({ length: revisionCount }, (_, index) => {
    const { timeline, firstRevision, lastRevision } = periods[index % periods.length];
    const inside = firstRevision + scenario.below(lastRevision - firstRevision + 1);
    return { timeline, revision: [firstRevision, lastRevision][scenario.below(12)] ?? inside };
  });
}

/** @param {Scenario} scenario @param {import('./damage.mjs').Segment} damaged @param {string[]} flags */
async function checkBackup(scenario, damaged, flags) {
  const { target } = scenario.deps.store;
  const periods = await listPeriods(target);
  const gaps = scenario.histories.flatMap((history) => checkCoverage(history, periods));
  assert.ok(gaps.length > 0, 'the compaction past the job has left no gap');
  const verifications = [[], ['--all']].map((more) => ['verify', ...flags, ...more]);
  for (const args of verifications) await runBackup(target, args);
  await damageSegment(scenario, damaged);
  for (const args of verifications)
    assert.equal((await tryBackup(target, args)).code, 1, `${args.join(' ')} must find the damage in ${damaged.name}`);
  const deleted = await deleteSegment(scenario, periods, damaged);
  report(scenario, `${damaged.name} is damaged, and ${deleted.name} is deleted`);

  const losses = await Promise.all(
    [damaged, deleted].map(async (segment) => ({ ...segment, end: await firstRevisionAfter(scenario, segment) })),
  );
  const isLost = (/** @type {Moment} */ { timeline, revision }) =>
    losses.some((loss) => loss.timeline === timeline && revision > loss.low && revision < loss.end);
  const nearLosses = losses.flatMap(({ timeline, low, high }) =>
    [low + 1, high + 1].map((revision) => ({ timeline, revision })),
  );
  const checker = new Checker(scenario, { programs: readers, flags });
  const moments = [...drawMoments(scenario, periods), ...nearLosses];
  await checker.checkAll([...moments.map((moment) => ({ ...moment, mayFail: isLost(moment) })), ...gaps]);
  return { ...checker.counts, periods: periods.length };
}

const storeName = `${values.encrypt ? 'encrypted ' : ''}${values.seaweedfs === undefined ? 'directory' : 'S3'}`;
await runInFolder(`${basename(values.server)}, ${storeName}, seed ${seed}`, async (folder, cleanup) => {
  const startMs = performance.now();
  const store =
    values.seaweedfs === undefined
      ? createDirectoryStore(folder, cleanup)
      : await createS3Store(values.seaweedfs, cleanup);
  const files = cleanup.add(await openFiles(store.target));
  const member = cleanup.add(await Member.create(join(folder, 'data')), (one) => one.kill());
  const identityFile = join(folder, 'identity');
  const scenario = new Scenario(
    { member, store, files, cleanup, load: new Load(new SeededRandom(seed + 1)), random: new SeededRandom(seed) },
    {
      folder,
      program: values.server === 'quorate' ? quorateCommand : values.server,
      jobFlags: values.encrypt ? [encryptionFlag(identityFile)] : [],
    },
  );
  await scenario.beginHistory();
  await scenario.startJob();
  const faultCount = await runFaults(scenario);
  const segment = await writeVerifiedSegment(scenario);
  await scenario.endHistory();
  await scenario.job.stop();
  report(scenario, 'the load has ended');
  const counts = await checkBackup(scenario, segment, values.encrypt ? [`--identity-file=${identityFile}`] : []);
  const written = scenario.histories.reduce((sum, one) => sum + one.lastRevision - one.firstRevision, 0);
  return [
    `${written} revisions, ${faultCount} faults${store.fill ? '' : ' (no full store: it needs a directory on a tmpfs)'}, ${counts.periods} periods`,
    `${counts.exact} restores are exact (${counts.bumped} bumped; ${counts.leases} leases, ${counts.unknownTtls} with the default TTL)`,
    `${counts.refused} name a nearest revision that restores`,
    'verify finds the damage',
    `${((performance.now() - startMs) / 1000).toFixed(0)} s`,
  ].join('; ');
});
