// Does the steps of docs/recovery.md on the volumes of the members.
import { podNames } from './cluster.mjs';
import { create, getClaim, getPod, getStatefulSet, listPods, scale } from './kubernetes.mjs';
import { isReady } from './members.mjs';
import { PermanentError, retry, retryCall } from './retry.mjs';
import { patienceMs, Workers, whenGone } from './workers.mjs';

const recover = ['quorate', 'recover', '--summary-file=/dev/termination-log'];
const transfer = ['node', '/recovery/job/transfer-backup.mjs'];
const transferPort = 2380;
/** A new pod may be missing in the DNS for half a minute, and each attempt waits for 15 seconds. */
const joinAttemptsMax = 6;

/** Creates the claim of a lost volume, as the StatefulSet would. */
async function provideClaim({ spec }, name) {
  const claim = await getClaim(name);
  if (claim?.metadata.deletionTimestamp !== undefined) return `Waiting for the deletion of the claim ${name}.`;
  const metadata = { name, labels: spec.selector.matchLabels };
  if (claim === undefined)
    await create('persistentvolumeclaims', { metadata, spec: spec.volumeClaimTemplates[0].spec });
  return undefined;
}

/** Returns a pod with the settings, the labels, the DNS name and the volume of a member. */
async function memberPod(name, ordinal) {
  const set = await retryCall(() => getStatefulSet(name));
  const { metadata, spec } = set.spec.template;
  const hostname = `${name}-${ordinal}`;
  const claimName = `data-${hostname}`;
  await retry(() => provideClaim(set, claimName), patienceMs);
  const member = spec.containers.find((container) => container.name === 'quorate');
  const env = member.env.map((one) => (one.name === 'ETCD_NAME' ? { name: one.name, value: hostname } : one));
  const volumes = [...spec.volumes, { name: 'data', persistentVolumeClaim: { claimName } }];
  return {
    metadata,
    spec: { ...spec, hostname, subdomain: set.spec.serviceName, volumes, containers: [{ ...member, env }] },
  };
}

const settingOf = ({ spec }, name) => spec.containers[0].env.find((one) => one.name === name)?.value;

/** @param {Workers} workers */
async function joinMember(workers, pod, peerUrl) {
  // The command replaces a former learner as a client.
  const password = settingOf(pod, 'ETCD_INITIAL_ROOT_PASSWORD_FILE');
  const user = password === undefined ? [] : ['--user=root', `--password-file=${password}`];
  for (let attempt = 0; attempt < joinAttemptsMax; attempt++)
    if ((await workers.run('join', pod, [...recover, '--yes', `--keep=${peerUrl}`, ...user])).exitCode === 0) return;
  throw new PermanentError(`${pod.spec.hostname} cannot join the recovered cluster.`);
}

/** Waits for all calls even if one fails, so that no worker starts after the cleanup. */
async function forEachMember(replicas, call) {
  const calls = Array.from({ length: replicas }, (_, ordinal) => call(ordinal));
  await Promise.allSettled(calls);
  return Promise.all(calls);
}

const hasBackupVolume = (reader) => reader.spec.volumes.some((one) => one.name === 'backup');

/** Gives the pod of a member the secret keys of the backup, and for S3 also the credentials. */
function withAccess({ metadata, spec }, reader) {
  const [[member], [own]] = [spec.containers, reader.spec.containers];
  const identity = (list) => list.filter((one) => one.name === 'identity');
  const container = { ...member, volumeMounts: [...member.volumeMounts, ...identity(own.volumeMounts)] };
  const withKeys = { ...spec, containers: [container], volumes: [...spec.volumes, ...identity(reader.spec.volumes)] };
  if (hasBackupVolume(reader)) return { metadata, spec: withKeys };
  const merged = (key) => ({ ...metadata[key], ...reader.metadata[key] });
  const envFrom = [...(member.envFrom ?? []), ...(own.envFrom ?? [])];
  return {
    metadata: { ...metadata, labels: { ...merged('labels'), ...metadata.labels }, annotations: merged('annotations') },
    spec: {
      ...withKeys,
      serviceAccountName: reader.spec.serviceAccountName || spec.serviceAccountName,
      containers: [{ ...container, env: [...member.env, ...(own.env ?? [])], envFrom }],
    },
  };
}

/**
 * @typedef {object} Options
 * @property {import('./recovery-request.mjs').Request} request
 * @property {{ location: string, isEncrypted: boolean } | undefined} [backup] is missing if the recovery uses no backup
 * @property {any} [reader] the pod that can read the backup
 */

/**
 * Returns the pod and the command that make a member the only one of a new cluster.
 * @param {any} pod
 * @param {Options} options
 * @param {string} readerAddress
 */
export function founder(pod, options, readerAddress) {
  const { request, backup, reader } = options;
  const through = (role) => [...transfer, role, `${transferPort}`, readerAddress];
  if (request.from === 'backup') return { pod, command: [...through('receive'), ...recover, '--yes'] };
  const command = [...recover, '--yes', '--keep=$(ETCD_DATA_DIR)'];
  if (backup === undefined) return { pod, command: [...command, '--without-backup'] };
  if (request.timeline) command.push(`--timeline=${request.timeline}`);
  if (request.usersFrom) command.push(`--users-from=${request.usersFrom}`);
  if (backup.isEncrypted) command.push('--identity-file=/identity/identity');
  return {
    pod: withAccess(pod, reader),
    command: hasBackupVolume(reader) ? [...through('use'), ...command] : [...command, `--backup=${backup.location}`],
  };
}

const flagsText =
  'In Helm, the flags for the backup are the values recovery.timeline, recovery.usersFrom, recovery.identitySecretName and recovery.withoutBackup=true. To restore the backup, set recovery.from=backup.';

/**
 * @param {string} name
 * @param {Options} options
 */
export function recoverySteps(name, options) {
  const { request, reader } = options;
  const workers = new Workers(name);
  let readerAddress = '';
  return {
    removeWorkers: () => workers.removeAll(),
    startMembers: (replicas) => retryCall(() => scale(name, replicas)),

    /** Returns the generation of the StatefulSet, which rises if somebody starts the members. */
    stopMembers() {
      console.log('The job now stops the members. It does the steps that `quorate recover` advises below by itself.');
      return retryCall(() => scale(name, 0), patienceMs);
    },
    whenStopped: () => whenGone(`app=${name},controller-revision-hash`, patienceMs),

    async hasMajority(replicas) {
      const pods = await retryCall(() => Promise.all(podNames({ name, replicas }).map(getPod)));
      return (await Promise.all(pods.map(isReady))).includes(true);
    },

    async readBackup() {
      const restores = request.from === 'backup';
      if (reader === undefined || !(restores || hasBackupVolume(reader))) return;
      // Only one node can mount the volume of the backup.
      const [writer] = await retryCall(() => listPods(`app=${name}-continuous-backup`));
      const nodeName = hasBackupVolume(reader) ? writer?.spec.nodeName : undefined;
      const pod = { ...reader, spec: { ...reader.spec, nodeName, hostname: `${name}-backup` } };
      const probe = { tcpSocket: { port: transferPort } };
      readerAddress = await workers.serve(
        'read',
        pod,
        [...transfer, restores ? 'send' : 'share', `${transferPort}`],
        probe,
      );
    },

    /** @returns {Promise<import('./choose-member.mjs').Volume[]>} */
    examine: (replicas) =>
      forEachMember(replicas, async (ordinal) => {
        const { message } = await workers.run('examine', await memberPod(name, ordinal), [
          ...recover,
          '--dry-run',
          '--without-backup',
        ]);
        if (!message?.startsWith('{')) throw new PermanentError(`The volume of ${name}-${ordinal} cannot be read.`);
        return { ...JSON.parse(message), pod: `${name}-${ordinal}` };
      }),

    /** Makes a member the only one of a new cluster. Returns false if that has failed before any change. */
    async found(ordinal) {
      const { pod, command } = founder(await memberPod(name, ordinal), options, readerAddress);
      const { exitCode, message = '' } = await workers.run('found', pod, command);
      if (exitCode === 1 && reader !== undefined) console.log(flagsText);
      // A container that was killed may have lost its message.
      if (exitCode === 0 || (exitCode === 1 && !message.includes('"hasBegun":true'))) return exitCode === 0;
      throw new PermanentError(`\`quorate recover\` has failed on the volume of ${name}-${ordinal}.`);
    },

    /** Runs the first member, while the others set their files aside and record which cluster they will join. */
    async join(first, replicas) {
      if (replicas === 1) return;
      const pod = await memberPod(name, first);
      await workers.serve('serve', pod, ['quorate'], pod.spec.containers[0].readinessProbe);
      const peerUrl = settingOf(pod, 'ETCD_INITIAL_ADVERTISE_PEER_URLS').replace('$(ETCD_NAME)', pod.spec.hostname);
      await forEachMember(replicas, async (ordinal) => {
        if (ordinal !== first) await joinMember(workers, await memberPod(name, ordinal), peerUrl);
      });
    },
  };
}
