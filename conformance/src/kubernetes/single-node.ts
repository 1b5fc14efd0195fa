// Starts a Kubernetes of one node with the real programs, in a machine of the lab. Only cert-manager is imitated.
import { mkdirSync, writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { sleep } from '@quorate/harness';
import { stringify } from 'yaml';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { startApiServer } from './api-server.ts';
import { issue, issueCertificates } from './cert-manager.ts';
import { controllers, startControllers, until } from './control-plane.ts';
import { type HttpsClient, patientMs } from './https-client.ts';

export type Network = typeof usualNetwork;

export const usualNetwork = {
  node: '10.0.0.8',
  pods: '10.244.0.0/24',
  services: '10.96.0.0/24',
  apiService: '10.96.0.1',
  domain: 'cluster.local',
  reverseZones: 'in-addr.arpa',
};
/** Has only IPv6, another domain, and no reverse DNS. */
export const unusualNetwork: Network = {
  node: 'fd00::8',
  pods: 'fd00:244::/64',
  services: 'fd00:96::/112',
  apiService: 'fd00:96::1',
  domain: 'corp.example',
  reverseZones: '',
};

const volumesMax = 60;

/** Plain files cover three settings of the shared kernel, so that the kubelet does not try to change them. */
const runtimeScript = `
mkdir -p /etc/containerd /etc/cni/net.d
mv pods.conflist /etc/cni/net.d
cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/pause:1"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  cni.bin_dir = "/usr/lib/cni"
END
for setting in kernel/panic_on_oops=1 vm/overcommit_memory=1 kernel/panic=10; do
  file=$(mktemp); echo \${setting#*=} >$file; mount --bind $file /proc/sys/\${setting%=*}
done
ln -sf /dev/null /dev/kmsg
systemctl start containerd
ctr --namespace=k8s.io images import /image.tar
ctr --namespace=k8s.io images tag docker.io/library/quorate:{latest,1,2,3}`;

const kubeletSettings = ({ node, domain }: Network) => ({
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  featureGates: { KubeletInUserNamespace: true },
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  failSwapOn: false,
  localStorageCapacityIsolation: false,
  oomScoreAdj: 500,
  evictionHard: { 'nodefs.available': '0%' },
  imageGCHighThresholdPercent: 100,
  clusterDNS: [node],
  clusterDomain: domain,
});

const corefile = ({ node, domain, reverseZones }: Network, seconds: number) => `${domain} ${reverseZones} {
  bind ${node}
  kubernetes {
    kubeconfig /root/kubeconfig test
    ttl ${seconds}
  }
  ${seconds > 0 ? `cache ${seconds}` : ''}
}
. {
  bind ${node}
  template ANY ANY {
    rcode NXDOMAIN
  }
}`;

/** A volume is never used again, and has `lost+found` as a new file system does. */
async function createVolumes(api: HttpsClient): Promise<void> {
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/os', operator: 'Exists' }] };
  for (let i = 0; i < volumesMax; i++) {
    const path = `/var/lib/docker/volume-${i}`;
    mkdirSync(`${path}/lost+found`, { recursive: true });
    const nodeAffinity = { required: { nodeSelectorTerms: [anyNode] } };
    const spec = { capacity: { storage: '100Gi' }, accessModes: ['ReadWriteOnce'], local: { path }, nodeAffinity };
    await api.call('/api/v1/persistentvolumes', { metadata: { name: `volume-${i}` }, spec }, patientMs);
  }
}

/** Starts containerd, and returns the flags of the kubelet. The directory of the site must be /root. */
export async function prepareKubelet(site: DeploySite, network: Network, settings = {}): Promise<string[]> {
  const ipam = { type: 'host-local', subnet: network.pods };
  const plugins = [{ type: 'bridge', bridge: 'pods', isDefaultGateway: true, hairpinMode: true, ipam }];
  writeFileSync(site.path('pods.conflist'), JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins }));
  writeFileSync(site.path('kubelet.yaml'), stringify({ ...kubeletSettings(network), ...settings }));
  await site.run('bash', '-ec', runtimeScript);
  return ['--config=kubelet.yaml', `--node-ip=${network.node}`];
}

export async function startSingleNode(site: DeploySite, network: Network, dnsSeconds: number): Promise<void> {
  const { node, services, apiService } = network;
  const kubeletFlags = await prepareKubelet(site, network);
  writeFileSync(site.path('Corefile'), corefile(network, dnsSeconds));
  // The programs of the node reach services too.
  await site.run('ip', 'route', 'add', services, 'dev', 'host0');

  await issue(site, 'tls', '/O=system:masters/CN=admin', [
    `subjectAltName=DNS:localhost,IP:127.0.0.1,IP:${apiService}`,
  ]);
  await site.run('cp', 'tls.crt', 'ca.crt');
  const { api } = await startApiServer(site, `http://${(await site.startSingle()).endpoint}`, [
    ...[
      `--advertise-address=${node}`,
      `--bind-address=${isIPv6(node) ? '::' : '0.0.0.0'}`,
      '--authorization-mode=RBAC',
    ],
    ...[`--service-cluster-ip-range=${services}`, '--kubelet-preferred-address-types=InternalIP'],
  ]);
  startControllers(site, api, `${controllers},persistentvolume-binder,root-ca-cert-publisher,nodelifecycle,namespace`);
  const config = '--kubeconfig=kubeconfig';
  const start = (program: string, ...args: string[]) => site.spawn(program, program, ...args);
  start('kube-scheduler', config, '--leader-elect=false', '--secure-port=0');
  start('kubelet', config, ...kubeletFlags);
  // The zeros leave the settings of the kernel alone.
  const zeros = ['max-per-core', 'tcp-timeout-established', 'tcp-timeout-close-wait'].map(
    (name) => `--conntrack-${name}=0`,
  );
  start('kube-proxy', config, `--bind-address=${node}`, '--oom-score-adj=500', ...zeros);
  start('coredns');
  await createVolumes(api);

  const kubectl = (...args: string[]) => site.run('kubectl', config, ...args);
  await kubectl('create', '--filename=/share/definitions');
  await kubectl('wait', '--for=condition=Established', 'customresourcedefinitions', '--all');
  // kube-apiserver refuses the first list of a new resource, and kubectl retries it.
  await kubectl('get', 'issuers,certificates');
  await until('the node', async () => / Ready /.test(await kubectl('get', 'nodes')));
  void (async () => {
    for (; ; await sleep(3000)) await issueCertificates(site, api);
  })();
}
