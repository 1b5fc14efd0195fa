// Runs clients of the release `quorate` in another namespace.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { waitUntil } from '@quorate/harness';
import type { Namespace } from './namespace.ts';

export type Writer = Awaited<ReturnType<typeof startWriter>>;

async function startClient({ name, site, kubectl, apply }: Namespace, role: string, ca = '', password = '') {
  const metadata = { name: role, namespace: `${name}-clients` };
  const program = readFileSync(new URL('client-main.ts', import.meta.url), 'utf8').replace('@quorate/', 'quorate/');
  const container = {
    name: role,
    image: 'quorate:1',
    command: ['node', '/usr/lib/quorate/client/main.ts', role, `${name}.svc`],
    env: [{ name: 'PASSWORD', value: password }],
    volumeMounts: ['/usr/lib/quorate/client', '/client'].map((mountPath) => ({ name: 'files', mountPath })),
  };
  const volumes = [{ name: 'files', configMap: { name: role } }];
  const spec = {
    containers: [container],
    volumes,
    serviceAccountName: role,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 0,
  };
  const objects = [
    { kind: 'Namespace', metadata: { name: metadata.namespace } },
    { kind: 'ServiceAccount' },
    { kind: 'ConfigMap', data: { 'main.ts': program, 'ca.crt': ca } },
    { kind: 'Pod', spec },
  ];
  await apply(...objects.map((object) => ({ apiVersion: 'v1', metadata, ...object })));
  const pod = [`--namespace=${metadata.namespace}`, `pod/${role}`];
  await kubectl('wait', ...pod, '--for=condition=Ready', '--timeout=5m');
  const follower = site.spawn(role, 'kubectl', 'logs', '--follow', ...pod);
  function lines(): string[] {
    assert.equal(follower.exit, undefined, `the ${role} has ended: ${follower.log.slice(-2000)}`);
    return follower.stdout.split('\n').slice(0, -1);
  }
  return { lines, exec: (...words: string[]) => kubectl('exec', ...pod, '--', ...words) };
}

/** Starts a client without a user. The returned function fails if that client has ever got in. */
export async function startStranger(namespace: Namespace): Promise<() => void> {
  const { lines } = await startClient(namespace, 'stranger');
  return () => {
    assert.deepEqual(
      lines().filter((line) => line.startsWith('200')),
      [],
    );
    const refusals = lines().filter((line) => line.includes('user name is empty')).length;
    assert.ok(refusals > 0, `the stranger has reached no member: ${lines().at(-1)}`);
    console.log(`The members refused ${refusals} writes without a user, and accepted none.`);
  };
}

/** Starts a client that writes as root without a break. */
export async function startWriter(namespace: Namespace, tlsSecret: string, rootSecret: string) {
  const read = async (secret: string, key: string) =>
    atob(JSON.parse(await namespace.kubectl('get', 'secret', secret, '--output=json')).data[key]).trim();
  const password = await read(rootSecret, 'password');
  const { lines, exec } = await startClient(namespace, 'writer', await read(tlsSecret, 'ca.crt'), password);
  const flags = ['--cacert=/client/ca.crt', `--user=root:${password}`, '--dial-timeout=1m', '--command-timeout=1m'];
  const etcdctl = (...args: string[]) =>
    exec('etcdctl', `--endpoints=https://quorate.${namespace.name}.svc:2379`, ...flags, ...args);
  const writes = () =>
    lines()
      .map((line) => line.split(' '))
      .flatMap(([key = '', revision, time]) =>
        key.startsWith('written/') ? [{ key, revision: Number(revision), timeMs: Number(time) }] : [],
      );
  const failures = () => lines().length - writes().length;
  const reported = new Set<string>();

  async function whenProgressed(): Promise<void> {
    const wanted = writes().length + 4;
    await waitUntil('new writes', 300_000, () => writes().length >= wanted, 250);
  }

  /** Makes a change, and returns the acknowledged writes that it has lost, and the longest pause between two writes. */
  async function during(change: () => Promise<unknown>) {
    await whenProgressed();
    const [first, failed] = [writes().length, failures()];
    await change();
    await whenProgressed();
    const all = writes();
    assert.ok(
      all.every(({ revision }, i) => revision > (all[i - 1]?.revision ?? 0)),
      'the revision has gone back',
    );
    const stored = new Set((await etcdctl('get', 'written/', '--prefix', '--keys-only')).split('\n'));
    const lost = all.filter(({ key }) => !stored.has(key) && !reported.has(key));
    for (const { key } of lost) reported.add(key);
    const pauseMs = Math.max(...all.map(({ timeMs }, i) => timeMs - (all[i - 1]?.timeMs ?? 0)).slice(first));
    const counts = `${all.length - first} writes, ${failures() - failed} failed, ${lost.length} lost`;
    console.log(`             ${counts}; the longest pause took ${(pauseMs / 1000).toFixed(1)} s`);
    return { lost, pauseMs };
  }

  /** A lost majority takes at least as long as the stop and the start of a pod. */
  async function withoutOutage(change: () => Promise<unknown>): Promise<void> {
    const { lost, pauseMs } = await during(change);
    assert.deepEqual(lost, []);
    assert.ok(pauseMs < 15_000, 'the cluster had an outage');
  }

  return { etcdctl, writes, whenProgressed, during, withoutOutage };
}
