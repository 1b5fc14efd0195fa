import assert from 'node:assert/strict';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { deployFile, manifestFiles } from '../deploy/settings.ts';
import { startControlPlane, until } from './control-plane.ts';
import { step } from './step.ts';

type EndpointSlice = { endpoints?: { conditions: { ready: boolean; serving: boolean } }[] };

const documentedPatch = '--patch={"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}';
const waitsAtSecondPod = /Replacing quorate-0.*Waiting to replace quorate-1/s;

/** Applies and updates the manifests with kubectl. */
export async function checkControllers(site: DeploySite): Promise<void> {
  const plane = await step('kube-apiserver and kube-controller-manager start', () => startControlPlane(site));
  const { kubectl, list, members, report, apply, applyImage, startUpdate, finishUpdate } = plane;
  const memberIds = async () => (await members()).map(({ metadata }) => metadata.uid);
  const whenThreePods = () => until('three pods', async () => (await members()).length === 3);
  const deleteSet = () => kubectl('delete', 'statefulset', 'quorate', '--cascade=orphan');

  /** No member is ready before the others run, so all pods must exist first. */
  async function startMembers(): Promise<void> {
    await whenThreePods();
    for (const { metadata } of await members()) await report(metadata.name, true);
  }

  await step('the pods of all manifests start together at the Pod Security level "restricted"', async () => {
    await kubectl('apply', '--warnings-as-errors', ...manifestFiles.map((name) => `--filename=${deployFile(name)}`));
    await kubectl('create', 'job', 'snapshot', '--from=cronjob/quorate-backup');
    await startMembers();
    await until('the pods of both backups', async () => (await list('/api/v1', 'pods')).length === 5);
  });
  await step('a server-side apply creates the StatefulSet, and changes it after the documented patch', async () => {
    await deleteSet();
    await apply(undefined, '--server-side');
    await deleteSet();
    await apply((spec) => delete spec.updateStrategy, '--server-side');
    await kubectl('patch', 'statefulset', 'quorate', documentedPatch);
    await apply(undefined, '--server-side');
  });
  await step('kubectl apply changes a StatefulSet that has rolling updates, and no pod restarts', async () => {
    const before = await memberIds();
    await deleteSet();
    await apply((spec) => delete spec.updateStrategy);
    await apply();
    assert.deepEqual(await memberIds(), before);
  });
  await step('a new image takes no second member away while one is down', async () => {
    const before = await memberIds();
    await report('quorate-0', false);
    await applyImage('quorate:2');
    assert.deepEqual(await memberIds(), before, 'the controller has deleted a member');
    const update = startUpdate();
    await until('the update to wait', () => waitsAtSecondPod.test(update.stdout));
    assert.deepEqual((await memberIds()).slice(-2), before.slice(1));
    await finishUpdate(update, 'quorate:2');
  });
  await step('an image that does not start stops at one member, which the metrics service keeps', async () => {
    await applyImage('quorate:broken');
    const update = startUpdate();
    await until('the update to wait', () => waitsAtSecondPod.test(update.stdout));
    update.signal('SIGTERM');
    await whenThreePods();
    await report('quorate-0', false);
    await until('three targets, one of which is down', async () => {
      const service = 'kubernetes.io/service-name%3Dquorate-etcd';
      const slices = await list<EndpointSlice>('/apis/discovery.k8s.io/v1', 'endpointslices', service);
      const targets = slices.flatMap(({ endpoints }) => endpoints ?? []).map(({ conditions }) => conditions);
      return (
        `${targets.map(({ ready, serving }) => `${ready} ${serving}`).sort()}` === 'true false,true true,true true'
      );
    });
  });
  await step('the earlier image replaces only that member', async () => {
    const others = (await memberIds()).slice(1);
    await applyImage('quorate:2');
    await finishUpdate(startUpdate(), 'quorate:2');
    assert.deepEqual((await memberIds()).slice(1), others);
  });
  await step('update.sh stops no member while a former replica may still be a member', async () => {
    await apply((spec) => Object.assign(spec, { replicas: 4 }));
    await until('a fourth pod', async () => (await members()).length === 4);
    await applyImage('quorate:3');
    await whenThreePods();
    const [before, update] = [await memberIds(), startUpdate()];
    assert.equal(await update.exited, 1);
    assert.match(update.stderr, /delete the claim data-quorate-3/);
    assert.deepEqual(await memberIds(), before);
    await kubectl('delete', 'persistentvolumeclaim', 'data-quorate-3');
    await finishUpdate(startUpdate(), 'quorate:3');
  });
  await step('all pods are deleted, and start together again', async () => {
    await kubectl('delete', 'pods', '--selector=app=quorate', '--wait=false');
    await startMembers();
  });
}
