// A real kube-apiserver fills a limit of bytes, and then deletes pods and a namespace to get below the limit.
import assert from 'node:assert/strict';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { startApiServer } from './api-server.ts';
import { startControllers, until } from './control-plane.ts';
import type { ApiList, ApiObject } from './https-client.ts';
import { step } from './step.ts';

type Pod = ApiObject & { metadata: { deletionTimestamp?: string } };

const limits = [
  'name=pods prefix=/registry/pods/tenant/ bytes=20kB mode=enforce',
  'name=namespace prefix=/registry/namespaces/tenant bytes=2kB mode=enforce',
];
const namespacePath = '/api/v1/namespaces/tenant';
const podsPath = `${namespacePath}/pods`;

/** Returns false if a write limit has rejected the request. kube-apiserver passes on only the text of the error. */
function isAccepted(request: Promise<unknown>): Promise<boolean> {
  return request.then(
    () => true,
    (error: Error) => {
      assert.match(error.message, /write limit \S+ exceeded/);
      return false;
    },
  );
}

export async function checkWriteLimit(site: DeploySite): Promise<void> {
  await site.makeCertificates();
  const { endpoint } = await site.startSingle(`--write-limits=${limits.join(',')}`);
  const { api } = await startApiServer(site, `http://${endpoint}`);
  startControllers(site, api, 'namespace,serviceaccount');
  const remove = async (path: string) => void (await api.open(path, { method: 'DELETE' })).resume();
  const listPods = async () => (await api.call<ApiList<Pod>>(podsPath)).items;
  const createPod = (name: string) =>
    api.call(podsPath, { metadata: { name }, spec: { nodeName: 'node', containers: [{ name: 'c', image: 'i' }] } });
  /** Enlarges an object by more than the room that is left for it, and so uses a part of its allowance. */
  const enlarge = async (path: string) => {
    const options = { method: 'PATCH', headers: { 'content-type': 'application/merge-patch+json' } };
    (await api.open(path, options, { metadata: { annotations: { text: 'x'.repeat(2_000) } } })).resume();
  };

  await step('pods and their namespace exceed their limits', async () => {
    await api.call('/api/v1/namespaces', { metadata: { name: 'tenant' } });
    const accounts = `${namespacePath}/serviceaccounts`;
    await until('the service account', async () => (await api.call<ApiList>(accounts)).items.length > 0);
    for (let i = 0; await isAccepted(createPod(`p${i}`)); i++) assert.ok(i < 100, 'the limit rejects no pod');
    for (const path of [`${podsPath}/p0`, namespacePath]) await enlarge(path);
  });
  await step('kube-apiserver marks all pods and the namespace for deletion', async () => {
    for (const { metadata } of await listPods()) await remove(`${podsPath}/${metadata.name}`);
    const pods = await listPods();
    assert.ok(pods.length > 5 && pods.every(({ metadata }) => metadata.deletionTimestamp !== undefined));
    await remove(namespacePath);
    await until('the namespace controller to report the remaining pods', async () => {
      const { status } = await api.call<{ status: { conditions?: unknown[] } }>(namespacePath);
      return status.conditions !== undefined;
    });
  });
  await step('the pods and the namespace disappear', async () => {
    // A kubelet sends this request when the containers have stopped.
    for (const { metadata } of await listPods()) await remove(`${podsPath}/${metadata.name}?gracePeriodSeconds=0`);
    await until('the end of the namespace', async () => {
      const { items } = await api.call<ApiList>('/api/v1/namespaces');
      return items.every(({ metadata }) => metadata.name !== 'tenant');
    });
  });
}
