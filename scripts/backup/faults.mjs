// Each fault begins and ends with one job, one server and the load running.
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';

/** @typedef {import('./scenario.mjs').Scenario} Scenario */
/** @typedef {(scenario: Scenario) => Promise<void>} Fault */

/** @param {import('./stores.mjs').Store} store @returns {[string, Fault][]} */
export function faultsOf({ takeAway, fill }) {
  return Object.entries({
    'the job is killed': killJob,
    'the store is away': (scenario) => failStore(scenario, takeAway),
    ...(fill && { 'the store is full': (scenario) => failStore(scenario, fill) }),
    'the cluster compacts past the stopped job': compactPastJob,
    'the server is killed': killServer,
    'the cluster is restored while the job is stopped': restoreBehindStoppedJob,
    'the cluster is restored while the job is paused': restoreBehindPausedJob,
    'another cluster has the endpoint': replaceCluster,
    'two jobs run': runTwoJobs,
  });
}

/** @type {Fault} */
async function killJob(scenario) {
  await scenario.job.kill();
  await scenario.advance();
  await scenario.startJob();
}

/** @param {Scenario} scenario @param {import('./stores.mjs').StoreFault} begin */
async function failStore(scenario, begin) {
  const end = begin();
  await scenario.job.waitFor('reporting a problem', ({ healthy, problem }) => !healthy || problem !== undefined);
  await scenario.advance();
  end();
}

/** @type {Fault} */
async function compactPastJob(scenario) {
  await scenario.whenSaved();
  await scenario.job.stop();
  await scenario.history.catchUp();
  await scenario.advance();
  await scenario.history.compact(scenario.history.lastRevision - 1);
  scenario.isExcused = true;
  await scenario.startJob();
}

/** @type {Fault} */
async function killServer(scenario) {
  await scenario.deps.member.kill();
  await scenario.startServer();
}

/**
 * Returns to an earlier copy of the directory and writes past the old revision. Neither the cluster's id nor its
 * revision then tells the job that the history is another one.
 * @param {Scenario} scenario @param {() => Promise<void> | void} suspendJob
 */
async function restoreCluster(scenario, suspendJob) {
  const { member } = scenario.deps;
  const copy = `${member.dataDir}.copy`;
  await member.kill();
  cpSync(member.dataDir, copy, { recursive: true });
  await scenario.startServer();
  await scenario.history.catchUp();
  await scenario.advance();
  const oldRevision = await scenario.endHistory();
  await suspendJob();
  rmSync(member.dataDir, { recursive: true });
  renameSync(copy, member.dataDir);
  await scenario.beginHistory();
  assert.ok(scenario.history.firstRevision < oldRevision);
  await scenario.advanceTo(oldRevision + 1 + scenario.below(40));
}

/** @type {Fault} */
async function restoreBehindStoppedJob(scenario) {
  await restoreCluster(scenario, () => scenario.job.stop());
  await scenario.startJob();
}

/** @type {Fault} */
async function restoreBehindPausedJob(scenario) {
  await restoreCluster(scenario, () => scenario.job.signal('SIGSTOP'));
  scenario.job.signal('SIGCONT');
}

/** @type {Fault} */
async function replaceCluster(scenario) {
  const { member } = scenario.deps;
  await scenario.endHistory();
  rmSync(member.dataDir, { recursive: true });
  member.token = `cluster-${scenario.histories.length}`;
  await scenario.beginHistory();
}

/** @type {Fault} */
async function runTwoJobs(scenario) {
  const first = scenario.job;
  await scenario.startJob();
  await scenario.whenSaved();
  await scenario.advance(100);
  await first.whenSaved(await scenario.whenSaved());
  await (scenario.below(2) === 0 ? first.kill() : first.stop());
}
