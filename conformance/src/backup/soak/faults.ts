import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { mount } from '../../autopilot/files.ts';
import { startAll } from '../../autopilot/site.ts';
import type { Soak } from './soak.ts';
import type { StoreFault } from './stores.ts';
import { UserHistory } from './users.ts';

/** Each fault begins and ends with one job, one server and the load running. */
export function faultsOf(soak: Soak): [string, () => Promise<void>][] {
  const { machine, store } = soak.deps;
  const { takeAway, fill } = store;
  return Object.entries({
    async 'the job is killed'() {
      await soak.job.kill();
      await soak.advance();
      await soak.startJob();
    },
    'the store is away': () => failStore(soak, takeAway),
    ...(fill && { 'the store is full': () => failStore(soak, fill) }),
    async 'the cluster compacts past the stopped job'() {
      await soak.whenSaved();
      await soak.job.stop();
      await soak.history.verify();
      await soak.advance();
      await soak.history.compact(soak.history.lastRevision - 1);
      soak.isExcused = true;
      await soak.startJob();
    },
    'the server is killed': () => machine.kill().then(() => startAll([machine])),
    async 'the cluster is restored while the job is stopped'() {
      await restoreCluster(soak, () => soak.job.stop(1));
      await soak.startJob();
    },
    async 'the cluster is restored while the job is paused'() {
      await restoreCluster(soak, () => soak.job.signal('SIGSTOP'));
      soak.job.signal('SIGCONT');
    },
    async 'another cluster has the endpoint'() {
      await soak.endHistory();
      machine.removeData();
      machine.flags = [...machine.flags, `--initial-cluster-token=cluster-${soak.histories.length}`];
      await soak.beginHistory();
    },
    async 'two jobs run'() {
      const first = soak.job;
      await soak.startJob();
      await soak.whenSaved();
      await soak.advance(100);
      await first.whenSaved(await soak.whenSaved());
      await (soak.below(2) === 0 ? first.kill() : first.stop());
    },
  });
}

async function failStore(soak: Soak, begin: StoreFault): Promise<void> {
  const end = begin();
  await soak.job.waitFor('reporting a problem', ({ healthy, problem }) => !healthy || problem !== undefined);
  await soak.advance();
  end();
}

/**
 * Returns to an earlier copy of the directory and writes past the old revision. Neither the cluster's id nor its
 * revision then tells the job that the history has changed.
 */
async function restoreCluster(soak: Soak, suspendJob: () => unknown): Promise<void> {
  const { machine } = soak.deps;
  const users = new UserHistory(soak.history.users.current);
  await machine.kill();
  cpSync(machine.dataDir, `${machine.dataDir}.volume`, { recursive: true });
  await startAll([machine]);
  await soak.history.verify();
  await soak.advance();
  const oldRevision = await soak.endHistory();
  await suspendJob();
  mount(machine);
  await soak.beginHistory(users);
  assert.ok(soak.history.firstRevision < oldRevision);
  await soak.advance(1, oldRevision + soak.below(40));
}
