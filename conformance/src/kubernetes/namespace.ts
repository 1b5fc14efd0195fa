import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir, waitUntil } from '@quorate/harness';
import { valuesFlag } from '../deploy/chart.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { Page } from '../lab/page.ts';
import { watchPods } from './pods.ts';

export type Namespace = Awaited<ReturnType<typeof openNamespace>>;

/** The folder `deploy` as users have installed it before. */
export const formerDeploy = '/share/former/deploy';
/** The folder `deploy` of the preview build whose chart has judged a request for a recovery by its time. */
export const recordingDeploy = '/share/recording/deploy';
/** All members must fit on a node with two processors. */
export const smallRequests = 'resources.requests.cpu=10m';
export const imageOf = (tag: string) => ({ repository: 'quorate', tag, pullPolicy: 'Never' });

export const manual = new Page('kubernetes');

/** Makes a namespace the current one of this process, with the Pod Security level "restricted". */
export async function openNamespace(site: DeploySite, name: string) {
  process.env.KUBECONFIG = site.path('kubeconfig');
  process.env.PATH += `:${join(repositoryDir, 'bin')}`;
  const kubectl = (...args: string[]) => site.run('kubectl', ...args);
  const shell = (script: string) => site.run('bash', '-eo', 'pipefail', '-c', script);
  await kubectl('config', 'set-context', '--current', `--namespace=${name}`);
  const levels = ['enforce', 'warn'].map((mode) => `pod-security.kubernetes.io/${mode}=restricted`);
  await kubectl('label', 'namespace', name, ...levels);

  /** Puts a folder `deploy` into the site, and sets the image in its manifests, as the manual says. */
  const copyDeploy = (from = join(repositoryDir, 'deploy')) =>
    shell(
      `rm -rf deploy; cp -rL ${from} deploy; sed -i 's/image: quorate$/&:1/; s/cpu: 500m/cpu: 10m/' deploy/kubernetes/*.yaml`,
    );
  await copyDeploy();

  const startHelm = (command: string, ...args: string[]) =>
    site.spawn('helm', 'helm', command, '--timeout=10m', ...args);
  const startUpgrade = (release: string, values: object, ...args: string[]) =>
    startHelm(
      'upgrade',
      '--install',
      release,
      'deploy/helm/quorate',
      valuesFlag(site, values),
      `--set=${smallRequests}`,
      ...args,
    );

  /** Returns the notes of the release. */
  async function upgrade(...args: Parameters<typeof startUpgrade>): Promise<string> {
    const helm = startUpgrade(...args);
    assert.equal(await helm.exited, 0, helm.log);
    return helm.stdout;
  }

  async function apply(...items: object[]): Promise<void> {
    writeFileSync(site.path('list.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await kubectl('apply', '--filename=list.json');
  }

  const setSecret = (secret: string, stringData: Record<string, string>) =>
    apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: secret }, stringData });

  async function whenJobLogs(job: string, pattern: RegExp): Promise<void> {
    const hasLogged = async () => pattern.test(await kubectl('logs', `job/${job}`).catch(() => ''));
    await waitUntil(`${job} to log ${pattern}`, 300_000, hasLogged, 2000);
  }

  /** Runs etcdctl in the pod of a member. */
  const etcdctlIn = (pod: string, ...args: string[]) =>
    kubectl('exec', pod, '--', 'etcdctl', '--dial-timeout=1m', '--command-timeout=1m', ...args);

  /** Returns when the old pods are gone. */
  const loseVolumes = (...members: string[]) =>
    kubectl(
      'delete',
      ...members.map((pod) => `persistentvolumeclaim/data-${pod}`),
      ...members.map((pod) => `pod/${pod}`),
    );

  const describe = () =>
    shell(
      'kubectl get pods; for pod in $(kubectl get pods -o name); do echo "-- $pod"; kubectl logs --tail=20 $pod || :; done',
    );

  const helm = { startHelm, startUpgrade, upgrade, whenJobLogs };
  return {
    ...helm,
    name,
    site,
    pods: watchPods(site),
    kubectl,
    shell,
    copyDeploy,
    apply,
    setSecret,
    etcdctlIn,
    loseVolumes,
    describe,
  };
}
