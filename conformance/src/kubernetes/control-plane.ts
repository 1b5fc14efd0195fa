import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type Child, onPath, waitUntil } from '@quorate/harness';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { deployFile, firstOf, type PodSpec, readManifest, type Specs } from '../deploy/settings.ts';
import { kubernetesProgram, startApiServer } from './api-server.ts';
import type { ApiList, ApiObject, HttpsClient } from './https-client.ts';

type PodObject = ApiObject & { spec: PodSpec; status: { conditions?: { status: string }[] } };
type SetObject = { metadata: { generation: number }; status: { observedGeneration: number } };

const kubectlFlags = ['--kubeconfig=kubeconfig', '--cache-dir=cache', '--namespace=restricted'];
export const controllers =
  'statefulset,pvc-protection,disruption,serviceaccount,deployment,replicaset,job,endpointslice,garbagecollector';

export const until = (what: string, isTrue: () => boolean | Promise<boolean>) => waitUntil(what, 240_000, isTrue, 100);

/** Starts kube-controller-manager with these controllers, and writes the file `kubeconfig`. */
export function startControllers(site: DeploySite, api: HttpsClient, names: string): void {
  const config = `
    current-context: test
    clusters: [{ name: test, cluster: { server: "${api.url}", certificate-authority: ca.crt } }]
    users: [{ name: test, user: { client-certificate: tls.crt, client-key: tls.key } }]
    contexts: [{ name: test, context: { cluster: test, user: test } }]`;
  writeFileSync(site.path('kubeconfig'), config);
  const flags = ['--kubeconfig=kubeconfig', '--leader-elect=false', '--secure-port=0', `--controllers=${names}`];
  site.spawn(
    'kube-controller-manager',
    kubernetesProgram('kube-controller-manager'),
    ...flags,
    '--root-ca-file=ca.crt',
  );
}

/** Starts a real kube-apiserver and kube-controller-manager. No container runs: `report` stands in for the kubelet. */
export async function startControlPlane(site: DeploySite) {
  assert.ok(onPath('kubectl'), 'kubectl is not on the PATH');
  await site.makeCertificates();
  const { api } = await startApiServer(site, `http://${(await site.startSingle()).endpoint}`);
  startControllers(site, api, controllers);
  const labels = {
    'pod-security.kubernetes.io/enforce': 'restricted',
    'pod-security.kubernetes.io/warn': 'restricted',
  };
  await api.call('/api/v1/namespaces', { metadata: { name: 'restricted', labels } });

  const kubectl = (...args: string[]) => site.run('kubectl', ...kubectlFlags, ...args);
  const list = async <Item>(group: string, resource: string, selector = '') =>
    (await api.call<ApiList<Item>>(`${group}/namespaces/restricted/${resource}?labelSelector=${selector}`)).items;
  const members = () => list<PodObject>('/api/v1', 'pods', 'app%3Dquorate');

  function report(name: string, isReady: boolean): Promise<string> {
    const podIP = `10.244.0.1${name.at(-1)}`;
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    const patch = JSON.stringify({ status: { phase: 'Running', podIP, podIPs: [{ ip: podIP }], conditions } });
    return kubectl('patch', 'pod', name, '--subresource=status', '--type=merge', `--patch=${patch}`);
  }

  /** Applies quorate.yaml with a change, and waits until the controller has acted on it. */
  async function apply(change?: (spec: Specs['StatefulSet']) => unknown, ...args: string[]): Promise<void> {
    const items = readManifest('kubernetes/quorate.yaml');
    change?.(firstOf('StatefulSet', items).spec);
    writeFileSync(site.path('list.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await kubectl('apply', '--filename=list.json', ...args);
    await until('the controller', async () => {
      const [set] = await list<SetObject>('/apis/apps/v1', 'statefulsets');
      return set !== undefined && set.status.observedGeneration === set.metadata.generation;
    });
  }

  const applyImage = (image: string) => apply(({ template }) => Object.assign(template.spec.containers[0], { image }));
  const startUpdate = () => site.spawn('update', deployFile('kubernetes/update.sh'), ...kubectlFlags);

  /** Makes each pod with the image ready until update.sh ends. */
  async function finishUpdate(update: Child, image: string): Promise<void> {
    await until('the end of the update', async () => {
      const present = await members();
      const down = present.filter(({ status }) => status.conditions?.[0]?.status !== 'True');
      assert.ok(present.length - down.length >= 2, 'the update has taken the majority away');
      for (const { metadata, spec } of down) if (spec.containers[0].image === image) await report(metadata.name, true);
      return update.exit !== undefined;
    });
    const images = (await members()).map(({ spec }) => spec.containers[0].image);
    assert.deepEqual([update.exit, ...images], [0, image, image, image]);
  }

  return { kubectl, list, members, report, apply, applyImage, startUpdate, finishUpdate };
}
