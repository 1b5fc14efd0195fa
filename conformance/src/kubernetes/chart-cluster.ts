import assert from 'node:assert/strict';
import { sleep, waitUntil } from '@quorate/harness';
import { valuesFlag } from '../deploy/chart.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { chartFolder } from '../deploy/settings.ts';
import { startApiServer } from './api-server.ts';
import { issue, issueCertificates } from './cert-manager.ts';
import { controllers, startControllers } from './control-plane.ts';
import { dnsAddress } from './dns.ts';
import { startKubelet } from './kubelet.ts';
import { createNetwork } from './network.ts';

export type ChartCluster = Awaited<ReturnType<typeof startChartCluster>>;

/** Starts a Kubernetes that checks permissions and the Pod Security level "restricted", and runs its pods. */
export async function startChartCluster(site: DeploySite, definitions: string[]) {
  const network = await createNetwork(site, 0);
  await issue(site, 'tls', '/O=system:masters/CN=admin', [
    `subjectAltName=DNS:localhost,IP:127.0.0.1,IP:${dnsAddress}`,
  ]);
  await site.run('cp', 'tls.crt', 'ca.crt');
  const flags = [`--advertise-address=${dnsAddress}`, '--bind-address=0.0.0.0', '--authorization-mode=RBAC'];
  const { api } = await startApiServer(site, `http://${(await site.startSingle()).endpoint}`, flags);
  startControllers(site, api, controllers.replace('endpointslice,', ''));
  Object.assign(process.env, { KUBECONFIG: site.path('kubeconfig'), KUBECACHEDIR: site.path('cache') });
  const kubectl = (...args: string[]) => site.run('kubectl', ...args);
  const levels = ['enforce', 'warn'].map((mode) => `pod-security.kubernetes.io/${mode}=restricted`);
  await kubectl('label', 'namespace', 'default', ...levels);
  await kubectl('create', ...definitions.map((file) => `--filename=${file}`));
  await kubectl('wait', '--for=condition=Established', 'customresourcedefinitions', '--all');
  // kube-apiserver refuses the first list of a new resource, and kubectl retries it.
  await kubectl('get', 'issuers,certificates');
  const kubelet = startKubelet(site, network, api);
  await network.startService(kubelet.members, 'etcd-quorate');
  void (async () => {
    for (; ; await sleep(3000)) await issueCertificates(site, api);
  })();

  const startHelm = (...args: string[]) => site.spawn('helm', 'helm', ...args, '--timeout=10m');
  const startUpgrade = (release: string, values: object, ...args: string[]) =>
    startHelm('upgrade', '--install', release, chartFolder, valuesFlag(site, values), ...args);

  /** Returns the notes of the release. */
  async function upgrade(...args: Parameters<typeof startUpgrade>): Promise<string> {
    const helm = startUpgrade(...args);
    assert.equal(await helm.exited, 0, helm.log);
    return helm.stdout;
  }

  async function setSecret(name: string, stringData: Record<string, string>): Promise<void> {
    await kubectl('delete', 'secret', name, '--ignore-not-found');
    await api.call('/api/v1/namespaces/default/secrets', { metadata: { name }, stringData });
  }

  /** Returns the output of a job that starts after this call, as soon as it matches. */
  async function whenJobLogs(pattern: RegExp): Promise<void> {
    const first = kubelet.jobs.length;
    const hasLogged = () => kubelet.jobs.slice(first).some(({ log }) => pattern.test(log));
    await waitUntil(`a job to log ${pattern}`, 300_000, hasLogged, 100);
  }

  /** Returns the ready members that a change stops. Fails if one of the `wanted` pods was down at such a moment. */
  async function stopsOf(wanted: RegExp, change: () => Promise<unknown>): Promise<string[]> {
    kubelet.stops.length = 0;
    await change();
    for (const { name, down } of kubelet.stops)
      assert.ok(!down.some((other) => wanted.test(other)), `${name} has stopped while ${down} was down`);
    return kubelet.stops.map(({ name }) => name);
  }

  /** Runs etcdctl in the pod of a member. */
  const etcdctlIn = (pod: string, ...args: string[]) =>
    kubelet.member(pod).settings.exec('etcdctl', '--dial-timeout=1m', '--command-timeout=1m', ...args);

  return { site, etcdctlIn, kubelet, kubectl, startHelm, startUpgrade, upgrade, setSecret, whenJobLogs, stopsOf };
}
