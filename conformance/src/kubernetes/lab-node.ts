// Prepares a machine of the lab for lab-main.ts. The machine has no network, so all that it needs goes into /share.
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { commandOf, onPath, repositoryDir, serverProgram } from '@quorate/harness';
import { runOnHost } from '../lab/host.ts';
import { imageArchive } from '../lab/image.ts';
import type { Lab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { kubernetesProgram } from './api-server.ts';
import { labParts, nodeName } from './lab-parts.ts';

/** Users have installed the image, the chart, the manifests and the certificates of this commit. */
const formerCommit = '5795fa68';
/** Users have records of recoveries from the chart of this commit. */
const recordingCommit = '928fac0a';

const shareScript = `
mkdir former recording definitions
git -C "$1" archive ${formerCommit} deploy | tar -x -C former
git -C "$1" archive ${recordingCommit} deploy | tar -x -C recording
folder() { go mod download -json "$1" | sed -n 's/.*"Dir": "\\(.*\\)",/\\1/p'; }
cp "$(folder github.com/cert-manager/cert-manager@v1.21.3)"/deploy/crds/cert-manager.io_{certificates,issuers}.yaml definitions
cp "$(folder github.com/prometheus-operator/prometheus-operator@v0.92.1)"/example/prometheus-operator-crd/*_{servicemonitors,prometheusrules}.yaml definitions`;

async function bootNode(lab: Lab, part: string): Promise<Machine> {
  const servers = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
  const others = ['kubelet', 'kubeadm', 'kube-proxy', 'coredns', 'kubectl', 'helm', 'weed'];
  const bind = (name: string, path: string) => `--bind-ro=${realpathSync(path)}:/usr/local/bin/${name}`;
  const flags = [
    ...servers.map((name) => bind(name, kubernetesProgram(name))),
    ...others.map((name) => bind(name, onPath(name) ?? assert.fail(`${name} is not on the PATH`))),
    bind('etcd37', commandOf(serverProgram('etcd37'))),
    // kubeadm 1.34 installs etcd 3.6.
    bind('etcd', commandOf(serverProgram('etcd36'))),
    `--bind-ro=${await imageArchive()}:/image.tar`,
  ];
  if (labParts[part]?.needsFormerImage) flags.push(`--bind-ro=${await imageArchive(formerCommit)}:/former-image.tar`);
  await runOnHost(lab.share(), shareScript, repositoryDir);
  return lab.boot(nodeName, 8, { node: 26, hasContainers: true, flags });
}

export async function runInLab(lab: Lab, part: string, dnsSeconds: number): Promise<void> {
  const machine = await bootNode(lab, part);
  const child = machine.spawn(`node /repository/conformance/src/kubernetes/lab-main.ts '${part}' ${dnsSeconds}`);
  child.process.stdout.pipe(process.stdout);
  assert.ok((await child.exited) === 0, child.stderr);
}
