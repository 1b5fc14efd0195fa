// Deletes volumes and changes `replicas` of the manifests while a second kube-apiserver writes to the members and
// compacts, and then starts etcd on the volumes. It fails if an object or an event is lost, a second cluster appears,
// or a container restarts by itself.
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { waitUntil } from '@quorate/harness';
import { DeploySite } from '../deploy/deploy-site.ts';
import { loopbackFlags, startApiServer } from './api-server.ts';
import { until } from './control-plane.ts';
import { observeMembers } from './members.ts';
import { manual, type Namespace } from './namespace.ts';
import { step } from './step.ts';
import { startWorkload } from './workload.ts';

type Members = ReturnType<typeof observeMembers>;
type Workload = Awaited<ReturnType<typeof startWorkload>>;

export async function checkUnderApiServer(namespace: Namespace): Promise<void> {
  const { site, shell, pods } = namespace;
  await step('the manifests form a cluster', () => shell(manual.take('Without Helm')));
  const members = observeMembers(site.path('certificates'), (ordinal) => pods.get(`quorate-${ordinal}`));
  await members.whenWhole(3);
  const apiServer = await step('kube-apiserver starts', async () => {
    await shell(manual.take('Without Helm', 1));
    await shell(`echo "$(kubectl get service quorate --output=jsonpath={.spec.clusterIP}) quorate" >hosts
      cat /etc/hosts >>hosts; mount --bind hosts /etc/hosts`);
    const flags = ['cafile=ca.crt', 'certfile=app.crt', 'keyfile=app.key', 'compaction-interval=15s'];
    const allFlags = [...loopbackFlags, ...flags.map((flag) => `--etcd-${flag}`)];
    return startApiServer(new DeploySite(site.path('certificates')), 'https://quorate:2379', allFlags);
  });
  const workload = await startWorkload(apiServer.api);
  await workload.whenProgressed();
  await disturbMembers(namespace, members, workload);

  const lastChange = (await members.compactions()).revision;
  await step('kube-apiserver compacts the history of all these steps', async () => {
    await waitUntil('a compaction', 60_000, async () => (await members.compactions()).compacted >= lastChange, 500);
    await workload.whenProgressed();
  });
  console.log(await workload.stop());
  apiServer.child.signal('SIGKILL');
  assert.equal(await apiServer.child.exited, 'signal SIGKILL', 'kube-apiserver has ended by itself');
  assert.equal(pods.restarts(), 1, 'a container has restarted by itself');

  // Leases of kube-apiserver still expire, so both programs are read at one revision.
  const { revision } = await members.compactions();
  const contents = await members.contents(revision);
  assert.ok(contents.compacted >= lastChange, 'the members have not compacted');
  const stored = new Map(contents.kvs.map(({ key, mod_revision }) => [basename(atob(key)), mod_revision]));
  assert.deepEqual(workload.missingIn(stored), [], 'acknowledged objects are lost');

  await step('all pods stop, and etcd 3.7 has the same members and keys on their volumes', async () => {
    const ids = await members.whenWhole(3);
    await switchToEtcd(namespace);
    assert.deepEqual(await members.whenWhole(3), ids);
    assert.deepEqual(await members.contents(revision), contents);
    await namespace.etcdctlIn('quorate-0', 'put', 'written-by', 'etcd');
  });
}

async function disturbMembers(namespace: Namespace, members: Members, workload: Workload): Promise<void> {
  const { shell, kubectl, pods, loseVolumes } = namespace;
  let ids = await members.whenWhole(3);

  /** Exactly the ordinals in `renewed` must get a new member id. */
  async function disturb(name: string, renewed: number[], change: () => Promise<unknown>, replicas = ids.length) {
    const before = ids;
    ids = await step(name, () => change().then(() => members.whenWhole(replicas)));
    const changed = ids.flatMap((id, ordinal) => (id === before[ordinal] ? [] : [ordinal]));
    assert.deepEqual(changed, renewed, 'other members than expected have a new id');
    // A cluster that forms again from the same settings has the same id, so only the logs show it.
    for (const ordinal of renewed)
      assert.doesNotMatch(await kubectl('logs', `quorate-${ordinal}`), /forms a new cluster/);
    await workload.whenProgressed();
  }
  const wipe = (name: string, ordinal: number) =>
    disturb(`${name} is deleted with its volume`, [ordinal], () => loseVolumes(`quorate-${ordinal}`));

  assert.match(await kubectl('logs', '--selector=app=quorate', '--tail=-1'), /forms a new cluster/);
  await wipe('a follower', (await members.leader()) === 1 ? 2 : 1);
  await wipe('the first pod', 0);
  await wipe('the leader', await members.leader());
  const leader = await members.leader();
  await disturb('the leader is lost with its volume, and hands nothing over', [leader], async () => {
    await pods.signal(`quorate-${leader}`, 'SIGSTOP');
    await kubectl('delete', `persistentvolumeclaim/data-quorate-${leader}`, `pod/quorate-${leader}`, '--now');
  });
  await disturb('replicas goes to 5', [3, 4], () => kubectl('scale', 'statefulset', 'quorate', '--replicas=5'), 5);
  await wipe('a pod that the initial cluster does not name', 3);
  await disturb('a container is killed, and restarts', [], async () => {
    await pods.signal('quorate-4', 'SIGKILL');
    await until('the restart', () => pods.restarts() > 0);
  });
  for (const replicas of [4, 3]) {
    const id = BigInt(String(ids[replicas])).toString(16);
    const commands = manual.take('Without Helm', 2).replaceAll('4', String(replicas)).replaceAll('ID', id);
    await disturb(`replicas goes to ${replicas}, as documented`, [], () => shell(commands), replicas);
  }
}

async function switchToEtcd({ name, kubectl }: Namespace): Promise<void> {
  const spec = {
    containers: [{ name: 'quorate', command: ['/etcd'], volumeMounts: [{ name: 'etcd', mountPath: '/etcd' }] }],
    volumes: [{ name: 'etcd', hostPath: { path: '/usr/local/bin/etcd37' } }],
  };
  await kubectl('label', 'namespace', name, 'pod-security.kubernetes.io/enforce-');
  await kubectl('patch', 'statefulset', 'quorate', `--patch=${JSON.stringify({ spec: { template: { spec } } })}`);
  await kubectl('delete', 'pods', '--selector=app=quorate');
}
