// Restores the cluster of a real kube-apiserver while that server runs.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { sleep, waitUntil } from '@quorate/harness';
import type { Machine } from '../autopilot/machine.ts';
import { startAll, timingFlags } from '../autopilot/site.ts';
import { restoreCluster } from '../backup/new-history.ts';
import { revisionOf } from '../backup/requests.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { restoreFile, restoreWithoutLoss, saveSnapshot } from '../gaps/restore-file.ts';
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

async function startMember(site: DeploySite, { programs: { server = 'quorate' } }: Options): Promise<Machine> {
  const member = await site.add();
  member.flags = [...timingFlags, initialCluster([member])];
  if (server !== 'quorate') member.command = server;
  await Promise.all([startAll([member]), site.makeCertificates()]);
  return member;
}

/** Starts kube-apiserver, creates the objects, and watches them. */
async function startShop(site: DeploySite, member: Machine) {
  const { api } = await startApiServer(site, `http://${member.endpoint}`);
  const list = () => api.call<ApiList>(configMaps);
  const create = (name: string) => api.call(configMaps, { metadata: { name }, data: { content: crypto.randomUUID() } });
  await api.call('/api/v1/namespaces', { metadata: { name: 'shop' } });
  for (let i = 0; i < objectCount; i++) await create(`settings-${i}`);
  const before = await list();
  assert.equal(before.items.length, objectCount);
  const areBack = async () => isDeepStrictEqual((await list().catch(() => undefined))?.items, before.items);
  const whenBack = () => waitUntil('the objects with their uid and resourceVersion', timeoutMs, areBack, 200);
  return { api, list, create, before, whenBack, oldWatch: await api.watch(configMaps, before) };
}

type Shop = Awaited<ReturnType<typeof startShop>>;

/** @returns the empty list */
async function deleteAll({ api, list, oldWatch }: Shop): Promise<ApiList> {
  assert.equal((await api.open(configMaps, { method: 'DELETE' })).resume().statusCode, 200);
  await waitUntil('the events of the deletion', timeoutMs, () => oldWatch.events.length === objectCount);
  const emptied = await list();
  assert.deepEqual(emptied.items, []);
  assert.ok(!oldWatch.hasEnded, 'the watch has ended before the restore');
  return emptied;
}

/** A controller resumes its watch, learns that its version has expired, and begins with a new list. */
async function checkNewList({ api, list, create, oldWatch }: Shop, emptied: ApiList): Promise<void> {
  await waitUntil('the end of the old watch', timeoutMs, () => oldWatch.hasEnded);
  const resumed = await api.watch(configMaps, emptied);
  await waitUntil('the end of the resumed watch', timeoutMs, () => resumed.hasEnded);
  const errors = resumed.events.map(({ type, object }) => [type, object.code, object.reason]);
  assert.deepEqual(errors, [['ERROR', 410, 'Expired']]);
  const watch = await api.watch(configMaps, await list());
  const created = await create('after-the-restore');
  await waitUntil('the event of the new watch', timeoutMs, () => watch.events.length > 0);
  assert.deepEqual(watch.events, [{ type: 'ADDED', object: created }]);
}

/** Deletes the objects, and restores the backup to the second before. */
export async function checkRestore(site: DeploySite, options: Options): Promise<void> {
  const member = await startMember(site, options);
  const job = await site.startJob(member);
  await job.whenSaved(1);
  const shop = await startShop(site, member);

  // The objects must be older than the time of the restore.
  await sleep(precisionMs + 1_000);
  const time = new Date(Date.now() - 1_000).toISOString();
  const emptied = await deleteAll(shop);
  const { timeline } = await job.whenSaved(await revisionOf(member));

  await step(`the member stops, and ${objectCount} deleted objects are back unchanged`, async () => {
    await restoreCluster(site, [member], `--time=${time}`);
    await shop.whenBack();
  });
  await checkNewList(shop, emptied);
  assert.notEqual((await job.whenSaved(await revisionOf(member))).timeline, timeline, 'the job keeps its timeline');
  await job.stop();
}

/** Makes two restores that leave a gap and compact nothing. Only the second one loses writes. */
export async function checkGaps(site: DeploySite): Promise<void> {
  const [member] = await Promise.all([site.startSingle(), site.makeCertificates()]);
  const shop = await startShop(site, member);
  await step('a watch goes on after a restore that has lost no write', async () => {
    const restored = await restoreWithoutLoss(member);
    await shop.whenBack();
    const created = await shop.create('after-the-first-restore');
    assert.ok(Number(created.metadata.resourceVersion) > restored);
    await waitUntil('an event', timeoutMs, () => shop.oldWatch.events.length > 0 || shop.oldWatch.hasEnded);
    assert.deepEqual(shop.oldWatch, { events: [{ type: 'ADDED', object: created }], hasEnded: false });
    const exact = `${configMaps}?resourceVersion=${shop.before.metadata.resourceVersion}&resourceVersionMatch=Exact`;
    assert.deepEqual((await shop.api.call<ApiList>(exact)).items, shop.before.items);
    await shop.api.open(`${configMaps}/${created.metadata.name}`, { method: 'DELETE' }).then((one) => one.resume());
    await waitUntil('the event of its deletion', timeoutMs, () => shop.oldWatch.events.length === 2);
    shop.oldWatch.events.length = 0;
  });
  await step('deleted objects are back after a restore that has lost their deletion', async () => {
    const snapshot = await saveSnapshot(member);
    const emptied = await deleteAll(shop);
    await restoreFile(member, snapshot);
    await shop.whenBack();
    await checkNewList(shop, emptied);
  });
}
