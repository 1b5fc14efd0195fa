// Applies the manifests with kubectl to a real kube-apiserver and kube-controller-manager. No container runs: this file
// reports the status of the pods in place of a kubelet. main.mjs starts it in namespaces of its own.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { openSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { waitUntil } from '@quorate/testing/network';
import { root } from '../bundling.mjs';
import { waitFor } from '../deploy/members.mjs';
import { deploy, manifestFiles, manifests } from '../deploy/settings.mjs';
import { run } from '../package/commands.mjs';
import { apiUrl, startApiServer } from './api-server.mjs';
import { HttpsClient } from './https-client.mjs';
import { Network } from './network.mjs';
import { step } from './step.mjs';

assert.equal(process.pid, 1, 'this file changes the network; start it with `npm run kubernetes`');
const [folder, program] = process.argv.slice(2);
const namespace = 'restricted';
const pods = `${apiUrl}/api/v1/namespaces/${namespace}/pods`;
const statefulSet = `${apiUrl}/apis/apps/v1/namespaces/${namespace}/statefulsets/quorate`;

await Network.create();
await run(folder, [join(deploy, 'kubernetes', 'make-certificates.sh'), 'controllers']);
const secret = join(folder, 'controllers');
const client = new HttpsClient(secret);
const flags = [`--kubeconfig=${join(secret, 'kubeconfig')}`];

/** @param {string} name @param {string} command @param {string[]} args */
function start(name, command, args) {
  const log = openSync(join(secret, `${name}.log`), 'a');
  spawn(command, args, { cwd: secret, stdio: ['ignore', log, log] });
}

/** @param {string[]} args */
const kubectl = (...args) =>
  run(secret, ['kubectl', ...flags, '--cache-dir=cache', `--namespace=${namespace}`, ...args]);

/** @param {string} what @param {() => boolean | Promise<boolean>} isTrue */
const until = (what, isTrue) => waitUntil(what, 120_000, isTrue, 100);

/** @param {string} selector @returns {Promise<any[]>} */
const podsOf = async (selector) => (await client.call(`${pods}?labelSelector=${selector}`)).items;
const members = () => podsOf('app%3Dquorate');
const memberIds = async () => (await members()).map(({ metadata }) => metadata.uid);
const isReady = (/** @type {any} */ pod) => pod.status.conditions?.[0]?.status === 'True';

/** @param {any} pod @param {boolean} ready */
function report({ metadata: { name } }, ready) {
  const podIP = `10.244.0.1${name.at(-1)}`;
  const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False' }];
  const patch = JSON.stringify({ status: { phase: 'Running', podIP, podIPs: [{ ip: podIP }], conditions } });
  return kubectl('patch', 'pod', name, '--subresource=status', '--type=merge', `--patch=${patch}`);
}

/**
 * Applies quorate.yaml with a change, and waits until the controller has acted on it.
 * @param {(spec: any) => void} change
 * @param {string[]} args
 */
async function apply(change, ...args) {
  const items = manifests('quorate.yaml');
  change(items.find(({ kind }) => kind === 'StatefulSet').spec);
  writeFileSync(join(secret, 'list.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await kubectl('apply', '--filename=list.json', ...args);
  await until('the controller', async () => {
    const { metadata, status } = await client.call(statefulSet);
    return status.observedGeneration === metadata.generation;
  });
}

/** @param {string} image */
const applyImage = (image) =>
  apply((spec) => {
    spec.template.spec.containers[0].image = image;
  });

/** No member is ready before the others run, so all pods must exist first. */
async function startMembers() {
  await until('three pods', async () => (await members()).length === 3);
  for (const pod of await members()) await report(pod, true);
}

function startUpdate() {
  const args = [...flags, `--cache-dir=${join(secret, 'cache')}`, `--namespace=${namespace}`];
  const child = spawn(join(deploy, 'kubernetes', 'update.sh'), args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.on('data', (text) => {
    output += text;
  });
  return { child, prints: (/** @type {RegExp} */ line) => until(`the line ${line}`, () => line.test(output)) };
}

/**
 * Makes each new pod ready until the script ends.
 * @param {import('node:child_process').ChildProcess} child
 * @param {string} image
 */
async function finishUpdate(child, image) {
  await until('the end of the update', async () => {
    const present = await members();
    assert.ok(present.filter(isReady).length >= 2, 'the update has taken the majority away');
    for (const pod of present) if (!isReady(pod) && pod.spec.containers[0].image === image) await report(pod, true);
    return child.exitCode !== null;
  });
  assert.equal(child.exitCode, 0);
  const images = (await members()).map(({ spec }) => spec.containers[0].image);
  assert.deepEqual(images, [image, image, image]);
}

await step('kube-apiserver and kube-controller-manager start', async () => {
  const etcdUrl = 'http://127.0.0.1:2379';
  start('store', join(root, 'bin', 'quorate'), []);
  await waitFor(`${etcdUrl}/readyz`);
  await startApiServer(client, { program, etcdUrl, secret, folder: secret });
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server: apiUrl, 'certificate-authority': 'ca.crt' } }],
    users: [{ name: 'test', user: { 'client-certificate': 'tls.crt', 'client-key': 'tls.key' } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  };
  writeFileSync(join(secret, 'kubeconfig'), JSON.stringify(config));
  start('controllers', join(dirname(program), 'kube-controller-manager'), [
    ...[...flags, '--leader-elect=false', '--secure-port=0'],
    '--controllers=statefulset,disruption,serviceaccount,deployment,replicaset,job,endpointslice,garbagecollector',
  ]);
  const labels = {
    'pod-security.kubernetes.io/enforce': 'restricted',
    'pod-security.kubernetes.io/warn': 'restricted',
  };
  await client.call(`${apiUrl}/api/v1/namespaces`, { metadata: { name: namespace, labels } });
});

await step('the pods of all manifests start together at the Pod Security level "restricted"', async () => {
  const files = manifestFiles.map((name) => `--filename=${join(deploy, 'kubernetes', name)}`);
  await kubectl('apply', '--warnings-as-errors', ...files);
  await kubectl('create', 'job', 'snapshot', '--from=cronjob/quorate-backup');
  await startMembers();
  await until('the pods of both backups', async () => (await podsOf('')).length === 5);
});

await step(
  'a server-side apply creates the StatefulSet, and changes the strategy after the documented patch',
  async () => {
    await kubectl('delete', 'statefulset', 'quorate', '--cascade=orphan');
    await apply(() => {}, '--server-side');
    await kubectl('delete', 'statefulset', 'quorate', '--cascade=orphan');
    await apply((spec) => delete spec.updateStrategy, '--server-side');
    await kubectl(
      'patch',
      'statefulset',
      'quorate',
      '--patch={"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}',
    );
    await apply(() => {}, '--server-side');
  },
);

await step('kubectl apply changes a StatefulSet that has rolling updates, and no pod restarts', async () => {
  const before = await memberIds();
  await kubectl('delete', 'statefulset', 'quorate', '--cascade=orphan');
  await apply((spec) => delete spec.updateStrategy);
  await apply(() => {});
  assert.deepEqual(await memberIds(), before);
});

await step('a new image takes no second member away while one is down', async () => {
  const [first, ...others] = await memberIds();
  await report((await members())[0], false);
  await applyImage('quorate:2');
  assert.deepEqual(await memberIds(), [first, ...others], 'the controller has deleted a member');
  const { child, prints } = startUpdate();
  await prints(/Replacing quorate-0.*Waiting to replace quorate-1/s);
  assert.deepEqual((await memberIds()).slice(-2), others);
  await finishUpdate(child, 'quorate:2');
});

await step('an image that does not start stops at one member, which the metrics service keeps', async () => {
  await applyImage('quorate:broken');
  const { child, prints } = startUpdate();
  await prints(/Replacing quorate-0.*Waiting to replace quorate-1/s);
  child.kill();
  await until('three pods', async () => (await members()).length === 3);
  await report((await members())[0], false);
  const slices = `${apiUrl}/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`;
  await until('three targets, one of which is down', async () => {
    const { items } = await client.call(`${slices}?labelSelector=kubernetes.io/service-name%3Dquorate-etcd`);
    const targets = items
      .flatMap((/** @type {any} */ { endpoints }) => endpoints ?? [])
      .map((/** @type {any} */ { conditions }) => `${conditions.ready} ${conditions.serving}`);
    return String(targets.sort()) === 'true false,true true,true true';
  });
});

await step('the earlier image replaces only that member', async () => {
  const others = (await memberIds()).slice(1);
  await applyImage('quorate:2');
  await finishUpdate(startUpdate().child, 'quorate:2');
  assert.deepEqual((await memberIds()).slice(1), others);
});

await step('all pods are deleted, and start together again', async () => {
  await kubectl('delete', 'pods', '--selector=app=quorate', '--wait=false');
  await startMembers();
});
process.exit(0);
