// Keeps a server under load and a backup job running, and notes which revisions the backup must have.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { nextBelow } from '@quorate/base';
import { connect } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import { BackupJob } from '../../bench/dist/backup-job.js';
import { History } from './history.mjs';

/**
 * @typedef {object} ScenarioDeps
 * @property {import('./member.mjs').Member} member
 * @property {import('./stores.mjs').Store} store
 * @property {import('@quorate/backup/parts').BackupStore} files
 * @property {import('./load.mjs').Load} load
 * @property {import('@quorate/base').Random} random
 * @property {import('@quorate/base').CleanupStack} cleanup
 */

export class Scenario {
  /** @type {History[]} */
  histories = [];
  /** @type {BackupJob | undefined} */
  latestJob;
  jobCount = 0;
  /** A fault excuses the revisions until the job has caught up again. */
  isExcused = true;

  /** @param {ScenarioDeps} deps @param {{ program: string, folder: string, jobFlags: string[] }} options */
  constructor(deps, options) {
    this.deps = deps;
    this.options = options;
  }

  get history() {
    return this.histories.at(-1) ?? assert.fail('no cluster runs');
  }

  get job() {
    return this.latestJob ?? assert.fail('no job runs');
  }

  /** @param {number} bound */
  below(bound) {
    return nextBelow(this.deps.random, bound);
  }

  async startJob(snapshotInterval = '4s') {
    const { member, store, cleanup } = this.deps;
    const job = await BackupJob.start(store.target, {
      endpoint: member.url,
      logFile: join(this.options.folder, `job-${++this.jobCount}.log`),
      flags: [`--snapshot-interval=${snapshotInterval}`, '--hash-interval=1s', ...this.options.jobFlags],
    });
    this.latestJob = cleanup.add(job, () => job.kill());
  }

  startServer() {
    return this.deps.member.start(this.options.program);
  }

  /** Starts the server on whatever its directory holds, and the load. */
  async beginHistory() {
    const { member, load, cleanup } = this.deps;
    await this.startServer();
    const client = cleanup.add(connect(member.url, { timeoutMs: 60_000, onWarning: () => {} }));
    this.histories.push(await History.begin(client));
    this.isExcused = true;
    load.start(client);
  }

  /** Stops the load, waits until the job has saved everything, and kills the server. @returns the last revision */
  async endHistory() {
    const { member, load, files } = this.deps;
    const { history } = this;
    await load.stop(history.client);
    await this.whenSaved();
    for (const timeline of (await files.list('')).folders)
      if (!this.isEarlierTimeline(timeline)) history.timelines.add(timeline);
    await history.client.close();
    await member.kill();
    return history.lastRevision;
  }

  /** @param {string} timeline */
  isEarlierTimeline(timeline) {
    return this.histories.some((history) => history !== this.history && history.timelines.has(timeline));
  }

  /** Waits until the job has saved the current revision. From then on the backup must have it. */
  async whenSaved() {
    const { history } = this;
    const revision = await history.catchUp();
    const { savedRevision } = await this.job.waitFor(
      `saving revision ${revision} in a timeline of the current cluster`,
      (health) => health.healthy && health.savedRevision >= revision && !this.isEarlierTimeline(health.timeline),
    );
    if (this.isExcused) history.required.push({ first: savedRevision, last: savedRevision });
    else history.required[history.required.length - 1].last = savedRevision;
    this.isExcused = false;
    return savedRevision;
  }

  /** Waits until the load has written between `count` and twice as many revisions. */
  advance(count = 40) {
    return this.advanceTo(this.history.lastRevision + count + this.below(count));
  }

  /** @param {number} revision */
  advanceTo(revision) {
    return waitUntil(`revision ${revision}`, 300_000, () => this.history.lastRevision >= revision);
  }

  /** Runs without a fault. The compaction stays before the job, so it excuses nothing. */
  async runNormally() {
    await this.advance();
    const savedRevision = await this.whenSaved();
    await this.history.catchUp();
    await this.history.compact(savedRevision - 1 - this.below(40));
    await this.advance(20);
  }
}
