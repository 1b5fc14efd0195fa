import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import type { DeploySite } from '../deploy/deploy-site.ts';

export interface Pod {
  readonly name: string;
  readonly address: string;
  readonly containerId: string;
  readonly isReady: boolean;
  readonly restarts: number;
}

const fields = [
  ...['name', 'uid', 'deletionTimestamp'].map((field) => `metadata.${field}`),
  'status.podIP',
  ...['containerID', 'ready', 'restartCount'].map((field) => `status.containerStatuses[*].${field}`),
];

/** Follows the pods of the members in the current namespace. */
export function watchPods(site: DeploySite) {
  /** Has the last state of each name, also of a deleted pod. */
  const byName = new Map<string, Pod>();
  const byUid = new Map<string, Pod>();
  let stops: { name: string; down: string[] }[] = [];
  const output = `--output=jsonpath=${fields.map((field) => `{.${field}}`)}{"\\n"}`;
  const watch = site.spawn('pods', 'kubectl', 'get', 'pods', '--watch', '--selector=controller-revision-hash', output);
  void watch.exited.then(() => assert.fail(`the watch of the pods has ended: ${watch.stderr}`));
  createInterface({ input: watch.process.stdout }).on('line', (line) => {
    const [name = '', uid = '', deletion, address = '', container = '', ready, restarts] = line.split(',');
    const down = [...byName.values()].filter(({ isReady }) => !isReady).map((pod) => pod.name);
    if (deletion !== '' && byUid.get(uid)?.isReady) stops.push({ name, down });
    const isReady = ready === 'true' && deletion === '';
    const pod = {
      name,
      address,
      isReady,
      containerId: container.replace('containerd://', ''),
      restarts: Number(restarts),
    };
    byName.set(name, pod);
    byUid.set(uid, pod);
  });

  /** Returns the ready members that a change stops. Fails if one of the `wanted` pods was down at such a moment. */
  async function stopsOf(wanted: RegExp, change: () => Promise<unknown>): Promise<string[]> {
    stops = [];
    await change();
    for (const { name, down } of stops)
      assert.ok(!down.some((other) => wanted.test(other)), `${name} has stopped while ${down} was down`);
    return stops.map(({ name }) => name);
  }

  return {
    stopsOf,
    get: (name: string) => byName.get(name),
    /** Counts the restarts of containers in all pods that have ever existed. */
    restarts: () => [...byUid.values()].reduce((sum, { restarts }) => sum + restarts, 0),
    signal: (name: string, signal: NodeJS.Signals) =>
      site.run(
        'ctr',
        '--namespace=k8s.io',
        'tasks',
        'kill',
        `--signal=${signal}`,
        String(byName.get(name)?.containerId),
      ),
  };
}
