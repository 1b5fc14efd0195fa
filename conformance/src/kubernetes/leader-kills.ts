// kube-apiserver drops all watchers of a cache if the watch of that cache ends, and then lists all objects again.
import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/harness';
import { startAll, whenWhole } from '../autopilot/site.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import type { Options } from '../options.ts';
import { waitFor } from '../support/wait-for.ts';
import { startApiServer } from './api-server.ts';
import type { ApiList } from './https-client.ts';
import { step } from './step.ts';

const KILLS = 5;
const TIMEOUT_MS = 60_000;
const path = '/api/v1/namespaces/default/configmaps';

export async function checkLeaderKills(site: DeploySite, { serverUnderTest }: Options): Promise<void> {
  await site.makeCertificates();
  site.kind = serverUnderTest;
  const machines = await site.addThree([]);
  await startAll(machines);
  const { api, child } = await startApiServer(site, machines.map(({ endpoint }) => `http://${endpoint}`).join());
  const watch = await api.watch(path, await api.call<ApiList>(path));
  const findLeader = async () => {
    const statuses = await Promise.all(machines.map((machine) => machine.status()));
    return machines.find((_, at) => statuses[at] !== undefined && statuses[at].leaderId === statuses[at].memberId);
  };
  const writeAndWatch = async (prefix: string): Promise<void> => {
    const create = () => api.call(path, { metadata: { generateName: prefix } }, 2000).catch(() => undefined);
    const { metadata } = await waitFor('a new object', TIMEOUT_MS, create);
    const isWatched = () => watch.hasEnded || watch.events.some(({ object }) => object.metadata.uid === metadata.uid);
    await waitUntil('the event of the object', TIMEOUT_MS, isWatched);
  };
  const linesWith = (text: string) => child.stderr.split('\n').filter((line) => line.includes(text));

  for (let kill = 1; kill <= KILLS; kill++) {
    await step(`kill ${kill} of the leader`, async () => {
      const leader = await waitFor('a leader', TIMEOUT_MS, findLeader);
      await leader.kill();
      await writeAndWatch('without-');
      leader.start();
      await whenWhole(machines);
      await writeAndWatch('with-');
    });
  }
  const found = {
    watchErrors: linesWith('no leader').filter((line) => line.includes('watch')).length,
    droppedCaches: linesWith('Terminating all watchers').length,
    hasWatchEnded: watch.hasEnded,
  };
  assert.deepEqual(found, { watchErrors: 0, droppedCaches: 0, hasWatchEnded: false });
}
