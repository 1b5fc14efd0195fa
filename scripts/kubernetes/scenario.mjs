// Deletes volumes and changes `replicas` while kube-apiserver writes and compacts, and then starts etcd on the volumes.
// It fails if an object or an event is lost, a second cluster appears, or a container restarts by itself. main.mjs
// starts it in namespaces of its own.
import assert from 'node:assert/strict';
import { chmodSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { waitUntil } from '@quorate/testing/network';
import { deploy } from '../deploy/settings.mjs';
import { run } from '../package/commands.mjs';
import { startApiServer } from './api-server.mjs';
import { Dns, resolverSettings } from './dns.mjs';
import { HttpsClient } from './https-client.mjs';
import { Members } from './members.mjs';
import { Network } from './network.mjs';
import { startService } from './service.mjs';
import { initialReplicas, StatefulSet } from './stateful-set.mjs';
import { step } from './step.mjs';
import { Workload } from './workload.mjs';

assert.equal(process.pid, 1, 'this file changes the network and the mounts; start it with `npm run kubernetes`');
process.umask(0o022);
const [folder, program, dnsDelayMs] = process.argv.slice(2);

const secret = join(folder, 'secret');
await run(folder, [join(deploy, 'kubernetes', 'make-certificates.sh'), 'certificates']);
for (const name of ['tls.crt', 'tls.key', 'ca.crt']) {
  cpSync(join(folder, 'certificates', name), join(secret, name));
  chmodSync(join(secret, name), 0o644);
}
writeFileSync(join(folder, 'resolv.conf'), resolverSettings);
await run(folder, ['mount', '--bind', 'resolv.conf', '/etc/resolv.conf']);

const network = await Network.create();
const dns = await Dns.listen();
const secrets = { 'quorate-tls': secret };
const set = new StatefulSet({ network, dns }, { folder, secrets, dnsDelayMs: Number(dnsDelayMs) });
const etcdUrl = await startService(set, dns);
const client = new HttpsClient(secret);
const members = new Members(set, client);
const workload = new Workload(client);
void members.watchClusterId();

/** The scenario causes these restarts. Any other one ends it. @type {string[]} */
const wantedRestarts = [];
function checkRestarts() {
  const restarts = set.history.flatMap((pod) => pod.restarts.map((reason) => `${pod.name}: ${reason}`));
  assert.deepEqual(restarts, wantedRestarts.slice(0, restarts.length), 'a container has restarted by itself');
}
setInterval(checkRestarts, 1_000);

/** A cluster that forms again from the same settings has the same id, so only the logs show it. */
function countFormations() {
  const logs = readdirSync(folder).filter((name) => name.endsWith('.log'));
  return logs.flatMap((name) => readFileSync(join(folder, name), 'utf8').match(/forms a new cluster/g) ?? []).length;
}

/**
 * Makes a change, and waits until the cluster is whole and kube-apiserver works.
 * @param {string} name
 * @param {number[]} renewed the ordinals of the members that must get a new id; all others must keep theirs
 * @param {() => Promise<unknown>} change
 */
async function disturb(name, renewed, change) {
  const before = await members.whenWhole();
  const after = await step(name, () => change().then(() => members.whenWhole()));
  const changed = after.flatMap((id, ordinal) => (id === before[ordinal] ? [] : [ordinal]));
  assert.deepEqual(changed, renewed, 'other members than expected have a new id');
  assert.equal(countFormations(), formations, 'a member has formed a second cluster');
  await workload.whenProgressed();
}

/** @param {string} name @param {number} ordinal @param {'delete' | 'lose'} how */
function wipe(name, ordinal, how) {
  return disturb(`${set.pods[ordinal].name}, ${name}`, [ordinal], async () => {
    await set.pods[ordinal][how]();
    set.deleteVolumes(ordinal);
    await set.create(ordinal);
  });
}

/** Follows "Fewer members" of docs/deployment.md. */
async function shrinkByOne() {
  const ordinal = set.pods.length - 1;
  const { name } = set.pods[ordinal];
  await set.scale(ordinal);
  const lines = (await set.pods[0].exec('etcdctl', 'member', 'list')).split('\n');
  const [id] = lines.map((line) => line.split(', ')).find((fields) => fields[2] === name) ?? assert.fail(`${lines}`);
  await set.pods[0].exec('etcdctl', 'member', 'remove', id);
  set.deleteVolumes(ordinal);
}

await step('three pods form the cluster', () => set.scale(initialReplicas).then(() => members.whenWhole()));
const formations = countFormations();
assert.ok(formations > 0, 'no member has logged that it forms the cluster');
const stopApiServer = await step('kube-apiserver starts', () =>
  startApiServer(client, { program, etcdUrl, secret, folder }),
);
await workload.start();
await workload.whenProgressed();

await wipe('a follower, is deleted with its volume', (await members.leader()) === 1 ? 2 : 1, 'delete');
await wipe('the first pod, is deleted with its volume', 0, 'delete');
await wipe('the leader, is deleted with its volume', await members.leader(), 'delete');
await wipe('the leader, is lost with its node and its volume', await members.leader(), 'lose');
await disturb('replicas goes to 5', [3, 4], () => set.scale(5));
await wipe('which the initial cluster does not name, is deleted with its volume', 3, 'delete');
await disturb('a container is killed, and restarts', [], async () => {
  wantedRestarts.push(`${set.pods[4].name}: exit SIGKILL`);
  set.pods[4].child?.kill('SIGKILL');
  await waitUntil('the restart', 10_000, () => set.pods[4].restarts.length > 0, 50);
});
await disturb('replicas goes to 4, as documented', [], shrinkByOne);
await disturb('replicas goes to 3, as documented', [], shrinkByOne);

const lastChange = (await members.compactions()).revision;
await step('kube-apiserver compacts the history of all these steps', async () => {
  await waitUntil('a compaction', 60_000, async () => (await members.compactions()).compacted >= lastChange, 500);
  await workload.whenProgressed();
});
await workload.stop();
await stopApiServer();

// Leases of kube-apiserver still expire, so both programs are read at one revision.
const { revision, rounds } = await members.compactions();
const contents = await members.contents(revision);
assert.ok(contents.compacted >= lastChange, 'the members have not compacted');
const stored = contents.kvs.map(({ key, mod_revision }) => /** @type {const} */ ([basename(atob(key)), mod_revision]));
assert.deepEqual(workload.missingIn(new Map(stored)), [], 'acknowledged objects are lost');

await step('all pods stop, and etcd 3.7 has the same members and keys on their volumes', async () => {
  const ids = await members.whenWhole();
  await set.scale(0);
  set.program = 'etcd37';
  await set.scale(initialReplicas);
  assert.deepEqual(await members.whenWhole(), ids);
  assert.deepEqual(await members.contents(revision), contents);
  await set.pods[0].exec('etcdctl37', 'put', 'written-by', 'etcd');
});
checkRestarts();
await set.scale(0);

const pause = (workload.longestPauseMs / 1000).toFixed(1);
console.log(
  `All ${workload.acknowledged.size} acknowledged objects are on each member, and one watch reported them in order.`,
);
console.log(`${workload.failures} creations failed, and the longest pause between two objects took ${pause} s.`);
console.log(`kube-apiserver compacted in ${rounds} rounds, up to revision ${contents.compacted} of ${revision}.`);
console.log(`${set.history.length} pods had one cluster id, and ${dns.misses} lookups of their names failed.`);
process.exit(0);
