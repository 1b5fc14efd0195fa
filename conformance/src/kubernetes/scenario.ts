// Deletes volumes and changes `replicas` while kube-apiserver writes and compacts, and then starts etcd on the volumes.
// This program fails if an object or an event is lost, a second cluster appears, or a container restarts by itself.
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { waitUntil } from '@quorate/harness';
import { DeploySite } from '../deploy/deploy-site.ts';
import { startApiServer } from './api-server.ts';
import { dnsAddress } from './dns.ts';
import { observeMembers } from './members.ts';
import { createNetwork } from './network.ts';
import { createStatefulSet } from './stateful-set.ts';
import { step } from './step.ts';
import { startWorkload } from './workload.ts';

assert.equal(process.pid, 1, 'this program changes the network and the mounts; the suite kubernetes starts it');
process.umask(0o022);
const site = new DeploySite(process.cwd());
process.on('uncaughtExceptionMonitor', () => console.log(site.logTails().join('\n')));
await site.makeCertificates();
await site.run('install', '-D', '--mode=644', '-t', 'secrets/quorate-tls', 'tls.crt', 'tls.key', 'ca.crt');
const network = await createNetwork(site, 1000 * Number(process.argv[2]));
const set = createStatefulSet(site, network);
const etcdUrl = await network.startService(set.pods);
const members = observeMembers(site.directory, set.pods);

/** The scenario causes these restarts. Any other restart ends it. */
const wantedRestarts: string[] = [];
function checkRestarts(): void {
  const restarts = set.history.flatMap((pod) => pod.restarts);
  assert.deepEqual(restarts, wantedRestarts.slice(0, restarts.length), `a container has restarted: ${restarts}`);
}
setInterval(checkRestarts, 1_000);

/** A cluster that forms again from the same settings has the same id, so only the logs show it. */
const countFormations = () =>
  [...site.children.keys()].flatMap(({ stderr }) => stderr.match(/forms a new cluster/g) ?? []).length;

/** Makes a change, and waits until kube-apiserver works. Exactly the ordinals in `renewed` must get a new member id. */
async function disturb(name: string, renewed: number[], change: () => Promise<void>): Promise<void> {
  const before = await members.whenWhole();
  const after = await step(name, () => change().then(members.whenWhole));
  const changed = after.flatMap((id, ordinal) => (id === before[ordinal] ? [] : [ordinal]));
  assert.deepEqual(changed, renewed, 'other members than expected have a new id');
  assert.equal(countFormations(), formations, 'a member has formed a second cluster');
  await workload.whenProgressed();
}

const wipe = (name: string, ordinal: number, how: 'delete' | 'lose') =>
  disturb(`${set.pod(ordinal).settings.name}, ${name}`, [ordinal], async () => {
    await set.pod(ordinal)[how]();
    set.deleteVolumes(ordinal);
    await set.create(ordinal);
  });

/** Follows "Without Helm" of docs/deployment.md. */
async function shrinkTo(replicas: number): Promise<void> {
  const [{ name }, { exec }] = [set.pod(replicas).settings, set.pod(0).settings];
  await set.scale(replicas);
  const list = await exec('etcdctl', 'member', 'list');
  const id = new RegExp(`^(\\w+), \\w+, ${name},`, 'm').exec(list)?.[1] ?? assert.fail(list);
  await exec('etcdctl', 'member', 'remove', id);
  set.deleteVolumes(replicas);
}

await step('three pods form the cluster', () => set.scale().then(members.whenWhole));
const formations = countFormations();
assert.ok(formations > 0, 'no member has logged that it forms the cluster');
const tlsFlags = ['--etcd-cafile=ca.crt', '--etcd-certfile=tls.crt', '--etcd-keyfile=tls.key'];
const flags = [...tlsFlags, '--etcd-compaction-interval=15s', `--advertise-address=${dnsAddress}`];
const apiServer = await step('kube-apiserver starts', () => startApiServer(site, etcdUrl, flags));
const workload = await startWorkload(apiServer.api);
await workload.whenProgressed();

await wipe('a follower, is deleted with its volume', (await members.leader()) === 1 ? 2 : 1, 'delete');
await wipe('the first pod, is deleted with its volume', 0, 'delete');
await wipe('the leader, is deleted with its volume', await members.leader(), 'delete');
await wipe('the leader, is lost with its node and its volume', await members.leader(), 'lose');
await disturb('replicas goes to 5', [3, 4], () => set.scale(5));
await wipe('which the initial cluster does not name, is deleted with its volume', 3, 'delete');
await disturb('a container is killed, and restarts', [], async () => {
  wantedRestarts.push(`${set.pod(4).settings.name}: exit signal SIGKILL`);
  set.pod(4).child.signal('SIGKILL');
  await waitUntil('the restart', 10_000, () => set.pod(4).restarts.length > 0);
});
for (const replicas of [4, 3])
  await disturb(`replicas goes to ${replicas}, as documented`, [], () => shrinkTo(replicas));

const lastChange = (await members.compactions()).revision;
await step('kube-apiserver compacts the history of all these steps', async () => {
  await waitUntil('a compaction', 60_000, async () => (await members.compactions()).compacted >= lastChange, 500);
  await workload.whenProgressed();
});
console.log(await workload.stop());
apiServer.child.signal('SIGKILL');
assert.equal(await apiServer.child.exited, 'signal SIGKILL', 'kube-apiserver has ended by itself');

// Leases of kube-apiserver still expire, so both programs are read at one revision.
const { revision, rounds } = await members.compactions();
const contents = await members.contents(revision);
assert.ok(contents.compacted >= lastChange, 'the members have not compacted');
const stored = new Map(contents.kvs.map(({ key, mod_revision }) => [basename(atob(key)), mod_revision]));
assert.deepEqual(workload.missingIn(stored), [], 'acknowledged objects are lost');

await step('all pods stop, and etcd 3.7 has the same members and keys on their volumes', async () => {
  const ids = await members.whenWhole();
  await set.scale(0);
  await set.scale(ids.length, 'etcd37');
  assert.deepEqual(await members.whenWhole(), ids);
  assert.deepEqual(await members.contents(revision), contents);
  await set.pod(0).settings.exec('etcdctl37', 'put', 'written-by', 'etcd');
});
checkRestarts();
await set.scale(0);
console.log(`kube-apiserver compacted in ${rounds} rounds, up to revision ${contents.compacted} of ${revision}.`);
console.log(`${set.history.length} pods had one cluster id, and ${network.dns.misses} lookups of their names failed.`);
process.exit(0);
