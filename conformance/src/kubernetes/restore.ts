// Deletes objects of a real kube-apiserver, and restores the cluster to the second before while that server runs.
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { sleep, waitUntil } from '@quorate/harness';
import { startAll, timingFlags } from '../autopilot/site.ts';
import { restoreCluster } from '../backup/new-history.ts';
import { revisionOf } from '../backup/requests.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import type { Options } from '../options.ts';
import { initialCluster } from '../support/member-group.ts';
import { startApiServer } from './api-server.ts';
import type { ApiList } from './https-client.ts';
import { step } from './step.ts';

const configMaps = '/api/v1/namespaces/shop/configmaps';
const objectCount = 50;
/** A restore to a time has all changes that are at least this much older. */
const precisionMs = 2_000;
const timeoutMs = 180_000;

export async function checkRestore(site: DeploySite, { programs: { server = 'quorate' } }: Options): Promise<void> {
  const member = await site.add();
  member.flags = [...timingFlags, initialCluster([member])];
  if (server !== 'quorate') member.command = server;
  await Promise.all([startAll([member]), site.makeCertificates()]);
  const job = await site.startJob(member);
  await job.whenSaved(1);
  const { api } = await startApiServer(site, `http://${member.endpoint}`);
  const list = () => api.call<ApiList>(configMaps);
  const create = (name: string) => api.call(configMaps, { metadata: { name }, data: { content: crypto.randomUUID() } });
  await api.call('/api/v1/namespaces', { metadata: { name: 'shop' } });
  for (let i = 0; i < objectCount; i++) await create(`settings-${i}`);
  const before = await list();
  assert.equal(before.items.length, objectCount);
  const oldWatch = await api.watch(configMaps, before);

  // The objects must be older than the time of the restore.
  await sleep(precisionMs + 1_000);
  const time = new Date(Date.now() - 1_000).toISOString();
  assert.equal((await api.open(configMaps, { method: 'DELETE' })).resume().statusCode, 200);
  await waitUntil('the events of the deletion', timeoutMs, () => oldWatch.events.length === objectCount);
  const emptied = await list();
  assert.deepEqual(emptied.items, []);
  const { timeline } = await job.whenSaved(await revisionOf(member));
  assert.ok(!oldWatch.hasEnded, 'the watch has ended before the restore');

  await step(`the member stops, and ${objectCount} deleted objects are back unchanged`, async () => {
    await restoreCluster(site, [member], `--time=${time}`);
    const areBack = async () => isDeepStrictEqual((await list().catch(() => undefined))?.items, before.items);
    await waitUntil('the objects with their uid and resourceVersion', timeoutMs, areBack, 200);
  });

  // A controller resumes its watch, learns that its version has expired, and begins with a new list.
  await waitUntil('the end of the old watch', timeoutMs, () => oldWatch.hasEnded);
  const resumed = await api.watch(configMaps, emptied);
  await waitUntil('the end of the resumed watch', timeoutMs, () => resumed.hasEnded);
  const errors = resumed.events.map(({ type, object }) => [type, object.code, object.reason]);
  assert.deepEqual(errors, [['ERROR', 410, 'Expired']]);
  const watch = await api.watch(configMaps, await list());
  const created = await create('after-the-restore');
  await waitUntil('the event of the new watch', timeoutMs, () => watch.events.length > 0);
  assert.deepEqual(watch.events, [{ type: 'ADDED', object: created }]);

  assert.notEqual((await job.whenSaved(await revisionOf(member))).timeline, timeline, 'the job keeps its timeline');
  await job.stop();
}
