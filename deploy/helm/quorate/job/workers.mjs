// A worker is a pod in which a recovery runs one command.
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { create, deletePod, getLog, getPod, listPods, statusOf } from './kubernetes.mjs';
import { PermanentError, retry, retryCall } from './retry.mjs';

/** A pod must start or stop within this time. Kubernetes needs six minutes to detach a volume from a lost node. */
export const patienceMs = 10 * 60_000;
const label = 'quorate-recovery';

/** Waits until no pod has these labels. Only that proves that the processes have ended. */
export const whenGone = (selector, timeoutMs = Infinity) =>
  retry(async () => {
    const names = (await listPods(selector)).map(({ metadata }) => metadata.name);
    if (names.length === 0) return undefined;
    return `Waiting for ${names.join(', ')} to stop. If a node is lost, turn it off and run \`kubectl delete node\`.`;
  }, timeoutMs);

/**
 * Completes a pod. It gets the image of the job, because the image of the members may lack the flags of the command.
 */
function workerPod({ metadata, spec }, job, fields) {
  const [{ startupProbe, livenessProbe, ...container }] = spec.containers;
  const { image, imagePullPolicy } = job.spec.containers.find(({ name }) => name === 'recover');
  const env = [...(container.env ?? []), { name: 'TMPDIR', value: '/recovery/tmp' }];
  const volumeMounts = [
    ...container.volumeMounts,
    { name: 'recovery-job', mountPath: '/recovery/job', readOnly: true },
    { name: 'recovery-tmp', mountPath: '/recovery/tmp' },
  ];
  const { configMap } = job.spec.volumes.find(({ name }) => name === 'job');
  const owner = { apiVersion: 'v1', kind: 'Pod', name: job.metadata.name, uid: job.metadata.uid };
  return {
    metadata: { ...metadata, ownerReferences: [owner] },
    spec: {
      ...spec,
      restartPolicy: 'Never',
      imagePullSecrets: job.spec.imagePullSecrets,
      // Nobody sets this condition, so the service sends no client to a worker.
      readinessGates: [{ conditionType: label }],
      containers: [{ ...container, image, imagePullPolicy, env, volumeMounts, ...fields }],
      volumes: [...spec.volumes, { name: 'recovery-job', configMap }, { name: 'recovery-tmp', emptyDir: {} }],
    },
  };
}

/** Waits until the command has ended or passes its probe, and returns the pod. */
async function watch(name, hasProbe) {
  let pod;
  const refresh = async () => {
    pod = await getPod(name);
    if (pod === undefined || (pod.status.phase === 'Failed' && statusOf(pod)?.state.terminated === undefined))
      throw new PermanentError(`The pod ${name} was deleted or evicted. ${pod?.status.message ?? ''}`);
    return statusOf(pod);
  };
  await retry(async () => {
    const status = await refresh();
    if (status !== undefined && status.state.waiting === undefined) return undefined;
    const unscheduled = pod.status.conditions?.find(({ reason }) => reason === 'Unschedulable');
    const advice = unscheduled && ` ${unscheduled.message} If its volume is lost, delete the claim and this pod.`;
    return `Waiting for ${name} to start.${advice ?? ''}`;
  }, patienceMs);
  await retry(async () => {
    const { state, ready } = await refresh();
    return state.terminated !== undefined || (hasProbe && ready) ? undefined : `${name} runs.`;
  });
  return pod;
}

const printLog = async (name) => console.log(`\n== ${name}\n${await getLog(name, 'quorate').catch(String)}`);

export class Workers {
  #setName;

  /** @param {string} setName */
  constructor(setName) {
    this.#setName = setName;
  }

  async #start(task, template, command, readinessProbe) {
    const pod = workerPod(template, await retryCall(() => getPod(hostname())), { command, readinessProbe });
    const name = `${pod.spec.hostname}-${task}-${randomBytes(3).toString('hex')}`;
    const metadata = { ...pod.metadata, name, labels: { ...pod.metadata.labels, [label]: this.#setName } };
    await retryCall(() => create('pods', { ...pod, metadata }), patienceMs);
    return watch(name, readinessProbe !== undefined);
  }

  /**
   * Runs a command to its end, and logs its output.
   * @returns {Promise<{ exitCode: number, message?: string }>}
   */
  async run(task, template, command) {
    const pod = await this.#start(task, template, command, undefined);
    await printLog(pod.metadata.name);
    await retryCall(() => deletePod(pod));
    return statusOf(pod).state.terminated;
  }

  /**
   * Starts a server, and returns its address when it passes the probe.
   * @returns {Promise<string>}
   */
  async serve(task, template, command, probe) {
    const pod = await this.#start(task, template, command, { ...probe, periodSeconds: 1 });
    const { ready } = statusOf(pod);
    // The log of a member is long.
    if (!ready || task !== 'serve') await printLog(pod.metadata.name);
    if (!ready) throw new PermanentError(`${pod.metadata.name} has failed.`);
    return pod.status.podIP;
  }

  /** Also removes the workers of an earlier job. */
  async removeAll() {
    const selector = `${label}=${this.#setName}`;
    await retryCall(async () => Promise.all((await listPods(selector)).map(deletePod)));
    await whenGone(selector);
  }
}
