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
const watchStreamsMetric = 'etcd_debugging_mvcc_watch_stream_total';
const SHORT_WATCH_MS = 20;
const eventsPath = '/api/v1/namespaces/default/events';
const path = '/api/v1/namespaces/default/configmaps';

export async function checkLeaderKills(site: DeploySite, { serverUnderTest }: Options): Promise<void> {
  await site.makeCertificates();
  site.kind = serverUnderTest;
  const machines = await site.addThree([]);
  await startAll(machines);
  const { api, child } = await startApiServer(site, machines.map(({ endpoint }) => `http://${endpoint}`).join());
  const list = await api.call<ApiList>(path);
  const watch = await api.watch(path, list);
  /** Watches stay where they are, so a leader that has restarted has none. */
  const leadMostWatched = async () => {
    const streams = await Promise.all(machines.map((machine) => machine.metric(watchStreamsMetric)));
    const target = machines[streams.indexOf(Math.max(...streams.map(Number)))];
    const status = await target?.status();
    if (status === undefined) return undefined;
    if (status.leaderId === status.memberId) return target;
    await Promise.all(machines.map((machine) => machine.call('Maintenance.MoveLeader', { targetID: status.memberId })));
    return undefined;
  };
  const writeAndWatch = async (prefix: string): Promise<void> => {
    const create = () => api.call(path, { metadata: { generateName: prefix } }, 2000).catch(() => undefined);
    const { metadata } = await waitFor('a new object', TIMEOUT_MS, create);
    const isWatched = () => watch.hasEnded || watch.events.some(({ object }) => object.metadata.uid === metadata.uid);
    await waitUntil('the event of the object', TIMEOUT_MS, isWatched);
  };
  /** kube-apiserver has no cache of events, so each of these watches opens a stream to a member. */
  const openWatches = async (goesOn: () => boolean): Promise<void> => {
    while (goesOn()) {
      const signal = AbortSignal.timeout(SHORT_WATCH_MS);
      const events = api.open(`${eventsPath}?watch=true&resourceVersion=${list.metadata.resourceVersion}`, { signal });
      await events.then((response) => response.toArray()).catch(() => undefined);
    }
  };
  const linesWith = (text: string) => child.stderr.split('\n').filter((line) => line.includes(text));

  for (let kill = 1; kill <= KILLS; kill++) {
    await step(`kill ${kill} of the leader`, async () => {
      const leader = await waitFor('the most watched member to lead', TIMEOUT_MS, leadMostWatched);
      let isElecting = true;
      const opening = openWatches(() => isElecting);
      await leader.kill();
      await writeAndWatch('without-').finally(() => {
        isElecting = false;
      });
      await opening;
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
