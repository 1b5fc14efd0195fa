// Runs the commands of docs/upgrades.md on the etcd of kubeadm, while kubeadm's kube-apiserver writes to that member.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import { parse } from 'yaml';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { Page } from '../lab/page.ts';
import { until } from './control-plane.ts';
import { HttpsClient } from './https-client.ts';
import { prepareKubelet, usualNetwork } from './single-node.ts';
import { step } from './step.ts';
import { startWorkload } from './workload.ts';

const heading = 'Under kubeadm';
const manifest = '/etc/kubernetes/manifests/etcd.yaml';

/** The lab reaches no registry, so each image that a manifest names gets the real program and the C library. */
const initScript = `
cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: ${usualNetwork.node} }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version --output=short)
END
for phase in 'certs all' 'kubeconfig all' 'etcd local' 'control-plane apiserver'; do
  kubeadm init phase $phase --config=kubeadm.yaml
done
# The kubelet needs a minute to replace the only etcd. A restart of kube-apiserver would end the watch of the workload.
sed -i 's/failureThreshold: 8$/failureThreshold: 80/' /etc/kubernetes/manifests/kube-apiserver.yaml
systemctl start docker
for name in etcd kube-apiserver; do
  image=$(sed -n 's/^ *image: //p' /etc/kubernetes/manifests/$name.yaml)
  tar -ch /usr/local/bin/$name $(ldd /bin/sh | grep -o '/lib[^ :]*' | sort -u) |
    docker import --change 'ENV PATH=/usr/local/bin' - $image
  docker save $image | ctr --namespace=k8s.io images import -
done
user() { kubectl config view --raw --output="jsonpath={.users[0].user.client-$1-data}" | base64 -d; }
user certificate >tls.crt; user key >tls.key; cp /etc/kubernetes/pki/ca.crt .`;

export const checkKubeadm = (site: DeploySite): Promise<void> =>
  moveAndReturn(site).catch(async (error) => {
    console.log(await site.run('bash', '-c', 'tail -n 30 kubelet.log /var/log/pods/*/*/*.log; true'));
    throw error;
  });

async function moveAndReturn(site: DeploySite): Promise<void> {
  process.env.KUBECONFIG = '/etc/kubernetes/super-admin.conf';
  process.env.PATH += `:${join(repositoryDir, 'bin')}`;
  const page = new Page('upgrades');
  const shell = (script: string) => site.run('bash', '-ec', script);
  const asClient = (script: string) => shell(`${page.take(heading).replace(/\nquorate .*/gs, '')}\n${script}`);
  const move = page.take(heading, 1).replace('IMAGE', 'quorate:1');
  const api = await step('kubeadm starts etcd and kube-apiserver under the kubelet', () => startKubeadm(site));
  const workload = await startWorkload(api);

  /** Waits until the kubelet runs the image and its probes succeed, and until kube-apiserver writes again. */
  async function whenServing(image: string): Promise<void> {
    const fields = '{.items[*].spec.containers[0].image} {.items[*].status.containerStatuses[0].ready}';
    const get = `kubectl get pods --namespace=kube-system --selector=component=etcd --output='jsonpath=${fields}'`;
    await until(`a ready pod of ${image}`, async () => (await shell(get).catch(String)) === `${image} true`);
    await workload.whenProgressed();
  }

  const etcdImage = parse(readFileSync(manifest, 'utf8')).spec.containers[0].image;
  await whenServing(etcdImage);
  const members = await asClient('quorate ctl member list');
  await step('the doctor finds no obstacle', () => shell(page.take(heading)));
  await step('Quorate takes the place of etcd', async () => {
    await shell(move);
    await whenServing('quorate:1');
    console.log(await asClient('quorate ctl doctor --move'));
  });
  await step('etcd returns after a downgrade', async () => {
    const status = () => asClient('quorate ctl endpoint status --write-out=json');
    const whenStorageIs = (version: string) =>
      until(`the storage version ${version}`, async () => (await status()).includes(`"storageVersion":"${version}"`));
    await whenStorageIs('3.7.0');
    await asClient(page.inline('downgrade enable 3.6').replace('etcdctl', 'quorate ctl'));
    await whenStorageIs('3.6.0');
    await shell(page.inline('cp ~/etcd.yaml'));
    await whenServing(etcdImage);
    assert.match(await status(), /"version":"3\.6\./);
  });
  console.log(await workload.stop());
  assert.equal(await asClient('quorate ctl member list'), members);
  const { kvs } = JSON.parse(await asClient('quorate ctl get /registry/configmaps/ --prefix --keys-only -w json'));
  const stored = new Map<string, string>();
  for (const { key, mod_revision } of kvs) stored.set(atob(key).replace(/.*\//, ''), String(mod_revision));
  assert.deepEqual(workload.missingIn(stored), [], 'acknowledged objects are lost');
  await step('as the user of the image, the member fails with advice for a hostPath', async () => {
    await shell(move.replace('"runAsUser":0', ''));
    const log = () => shell('cat /var/log/pods/kube-system_etcd-*/etcd/*.log').catch(String);
    const advice = /cannot write the directory.*hostPath.*runAsUser to 0.*\n.*cannot read the keys/;
    await until('the advice', async () => advice.test(await log()));
  });
}

async function startKubeadm(site: DeploySite): Promise<HttpsClient> {
  const flags = await prepareKubelet(site, usualNetwork, { staticPodPath: '/etc/kubernetes/manifests' });
  await site.run('bash', '-ec', initScript);
  site.spawn('kubelet', 'kubelet', '--kubeconfig=/etc/kubernetes/kubelet.conf', ...flags);
  const api = new HttpsClient(site.directory, `https://${usualNetwork.node}:6443`, 'kubernetes');
  await until('kube-apiserver', () => api.call('/api/v1/namespaces/default').then(Boolean, () => false));
  return api;
}
