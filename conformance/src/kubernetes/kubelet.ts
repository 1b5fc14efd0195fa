// Stands in for the scheduler, the storage and the kubelet: it runs each pod of the namespace `default`, and reports
// its state.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Child, sleep } from '@quorate/harness';
import type { DeploySite } from '../deploy/deploy-site.ts';
import type { PodSpec, Volume } from '../deploy/settings.ts';
import { type Mount, prepareClaim, preparePod } from './container.ts';
import { dnsAddress, domain } from './dns.ts';
import { type ApiList, type ApiObject, type HttpsClient, patientMs } from './https-client.ts';
import type { Network } from './network.ts';
import { Pod } from './pod.ts';

type PodObject = ApiObject & {
  metadata: { deletionTimestamp?: string };
  spec: PodSpec & { subdomain?: string; serviceAccountName: string };
};
type Claim = ApiObject & { status: { phase: string } };
type WithData = { data: Record<string, string> };

const base = '/api/v1/namespaces/default';
const pollMs = 1000;

export function startKubelet(site: DeploySite, network: Network, api: HttpsClient) {
  /** All pods of members that have existed. */
  const members: Pod[] = [];
  /** All containers of jobs that have existed. */
  const jobs: Child[] = [];
  /** The members that were ready when their pod was deleted, and the members that were down at that moment. */
  const stops: { name: string; down: string[] }[] = [];
  const [known, deleted] = [new Set<string>(), new Set<string>()];
  const present = () => members.filter((pod) => !pod.isDeleted);

  const send = async (method: string, path: string, body: object, type = 'application/json') =>
    (
      await api.open(
        `${base}/${path}`,
        { method, headers: { 'content-type': type, 'transfer-encoding': 'chunked' } },
        body,
      )
    ).resume();

  const patchStatus = (path: string, status: object) =>
    send('PATCH', `${path}/status`, { status }, 'application/merge-patch+json');

  async function filesOf({ secret, configMap }: Volume, { spec }: PodObject): Promise<Record<string, string>> {
    if (configMap !== undefined) return (await api.call<WithData>(`${base}/configmaps/${configMap.name}`)).data;
    if (secret === undefined) {
      const path = `${base}/serviceaccounts/${spec.serviceAccountName}/token`;
      const { token } = (await api.call<{ status: { token: string } }>(path, { spec: {} })).status;
      return { token, namespace: 'default', 'ca.crt': readFileSync(site.path('ca.crt'), 'utf8') };
    }
    const { data } = await api.call<WithData>(`${base}/secrets/${secret.secretName}`).catch((error) => {
      if (!secret.optional) throw error;
      return { data: {} as WithData['data'] };
    });
    const items = secret.items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return Object.fromEntries(
      items.map(({ key, path }) => [path, Buffer.from(data[key] ?? assert.fail(key), 'base64').toString()]),
    );
  }

  /** Fails while a secret is missing. */
  async function prepareVolume(volume: Volume, pod: PodObject): Promise<string> {
    if (volume.persistentVolumeClaim !== undefined) {
      const { metadata } = await api.call(`${base}/persistentvolumeclaims/${volume.persistentVolumeClaim.claimName}`);
      return prepareClaim(site, site.path('volumes', metadata.uid), pod.spec);
    }
    const files = await filesOf(volume, pod);
    const folder = join(mkdtempSync(site.path('volume-')), 'files');
    mkdirSync(folder);
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    return folder;
  }

  const mountsOf = (pod: PodObject) =>
    Promise.all(
      pod.spec.containers[0].volumeMounts.map(async ({ name, mountPath, readOnly }): Promise<Mount> => {
        const volume = pod.spec.volumes.find((candidate) => candidate.name === name) ?? assert.fail(name);
        return [readOnly ? 'ro' : 'rw', await prepareVolume(volume, pod), mountPath];
      }),
    );

  /** Runs the container until it ends or the pod is deleted. */
  async function runContainer({ metadata: { name, uid }, spec }: PodObject, volumes: Mount[]): Promise<void> {
    const fullName = `${name}.${spec.subdomain ?? 'pods'}.${domain}`;
    const settings = await preparePod(site, network, { name, fullName, spec, volumes });
    const report = (status: object) => patchStatus(`pods/${name}`, { podIP: settings.address, ...status });
    if (spec.restartPolicy !== 'Always') {
      const child = settings.start();
      jobs.push(child);
      await report({ phase: 'Running' });
      while (child.exit === undefined && !deleted.has(uid)) await sleep(pollMs);
      const exitCode = Number(await child.stop());
      const containerStatuses = [{ name: spec.containers[0].name, state: { terminated: { exitCode } } }];
      await report({ phase: exitCode === 0 ? 'Succeeded' : 'Failed', containerStatuses });
      return settings.detach();
    }
    const pod = new Pod(settings);
    if (spec.subdomain !== undefined) members.push(pod);
    for (let reported: boolean | undefined; !deleted.has(uid); await sleep(pollMs)) {
      if (reported === pod.isReady) continue;
      reported = pod.isReady;
      await report({ phase: 'Running', conditions: [{ type: 'Ready', status: reported ? 'True' : 'False' }] });
    }
    if (spec.subdomain !== undefined && pod.isReady) {
      const latest = new Map(members.map((member) => [member.settings.name, member]));
      const down = [...latest].flatMap(([other, { isReady, isDeleted }]) => (isReady && !isDeleted ? [] : other));
      stops.push({ name, down });
    }
    await pod.delete();
  }

  async function runPod(listed: PodObject): Promise<void> {
    // The folder /usr of a container belongs to this machine, so the image has its package in another folder.
    const pod: PodObject = JSON.parse(JSON.stringify(listed).replaceAll('/usr/lib/quorate/', '/image/'));
    const [{ name, uid }, [container]] = [pod.metadata, pod.spec.containers];
    container.env = [
      ...(container.env ?? []),
      { name: 'KUBERNETES_SERVICE_HOST', value: dnsAddress },
      { name: 'KUBERNETES_SERVICE_PORT', value: new URL(api.url).port },
    ];
    // Kubernetes waits for the end of a container only if its pod has a node.
    const binding = { metadata: { name, uid }, target: { name: 'node' } };
    if (!(await send('POST', `pods/${name}/binding`, binding).catch(() => false))) return;
    for (let volumes: Mount[] | undefined; !deleted.has(uid); await sleep(pollMs)) {
      if (volumes !== undefined) continue;
      volumes = await mountsOf(pod).catch(() => undefined);
      if (volumes !== undefined) await runContainer(pod, volumes);
    }
    // Kubernetes deletes a pod that has ended without the kubelet.
    await send('DELETE', `pods/${name}`, { gracePeriodSeconds: 0, preconditions: { uid } }).catch(() => {});
  }

  /** `helm --wait` waits until the claims are bound. */
  async function bindClaims(): Promise<void> {
    const { items } = await api.call<ApiList<Claim>>(`${base}/persistentvolumeclaims`, undefined, patientMs);
    for (const { metadata, status } of items)
      if (status.phase === 'Pending') await patchStatus(`persistentvolumeclaims/${metadata.name}`, { phase: 'Bound' });
  }

  void (async () => {
    for (; ; await sleep(pollMs)) {
      const { items } = await api.call<ApiList<PodObject>>(`${base}/pods`, undefined, patientMs);
      await bindClaims();
      const living = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
      for (const uid of known) if (!living.some(({ metadata }) => metadata.uid === uid)) deleted.add(uid);
      for (const pod of living.filter(({ metadata }) => !known.has(metadata.uid))) {
        known.add(pod.metadata.uid);
        void runPod(pod);
      }
    }
  })();

  const member = (name: string) => present().find(({ settings }) => settings.name === name) ?? assert.fail(name);
  return { members, present, member, jobs, stops };
}
