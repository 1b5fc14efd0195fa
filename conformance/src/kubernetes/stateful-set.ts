import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { allOf, expandContainer, firstOf, type VolumeMount } from '../deploy/settings.ts';
import { createContainer, type Mount } from './container.ts';
import { domain } from './dns.ts';
import type { Network } from './network.ts';
import { Pod } from './pod.ts';

/** Creates and deletes the pods and volumes of the StatefulSet in quorate.yaml, as Kubernetes does. */
export function createStatefulSet(site: DeploySite, network: Network) {
  const { metadata, spec: setSpec } = firstOf('StatefulSet');
  const { spec } = setSpec.template;
  const headless = allOf('Service').find((service) => service.metadata.name === setSpec.serviceName);
  assert.equal(setSpec.podManagementPolicy, 'Parallel', 'no member is ready before the others have started');
  assert.ok(headless?.spec.publishNotReadyAddresses, 'no member is ready before the others find its name');
  /** The present pods by their ordinal. */
  const pods: Pod[] = [];
  /** All pods that have ever existed. */
  const history: Pod[] = [];
  const volumesOf = (ordinal: number) => site.path('volumes', String(ordinal));

  async function prepareMount({ name, mountPath, readOnly }: VolumeMount, ordinal: number): Promise<Mount> {
    const mode = readOnly ? 'ro' : 'rw';
    const secret = spec.volumes.find((volume) => volume.name === name)?.secret?.secretName;
    if (secret !== undefined) return [mode, site.path('secrets', secret), mountPath];
    const isClaimed = setSpec.volumeClaimTemplates.some((claim) => claim.metadata.name === name);
    assert.ok(isClaimed, `the volume ${name} has no claim`);
    // The kubelet gives all files of a volume to the group each time that it mounts the volume.
    const script = `mkdir -p "$0"; chgrp -R ${spec.securityContext.fsGroup} "$0"; chmod -R g+rwX "$0"`;
    await site.run('sh', '-ec', script, `${volumesOf(ordinal)}/${name}`);
    return [mode, `${volumesOf(ordinal)}/${name}`, mountPath];
  }

  async function create(ordinal: number, entryPoint = 'quorate'): Promise<void> {
    const name = `${metadata.name}-${ordinal}`;
    const fullName = `${name}.${setSpec.serviceName}.${domain}`;
    const { namespace, address, detach } = await network.attach(fullName);
    const { environment, command } = expandContainer(spec.containers[0], name, entryPoint);
    const volumes = await Promise.all(spec.containers[0].volumeMounts.map((mount) => prepareMount(mount, ordinal)));
    const hosts = `127.0.0.1 localhost\n${address} ${fullName} ${name}\n`;
    const enter = createContainer(`${namespace}-root`, { hosts, volumes, environment, user: spec.securityContext });
    const start = () => site.spawn(name, 'nsenter', `--net=${namespace}`, ...enter, ...command);
    const exec = (...words: string[]) => site.run('nsenter', `--net=${namespace}`, ...enter, ...words);
    pods[ordinal] = new Pod({ name, address, spec, start, exec, detach });
    history.push(pods[ordinal]);
  }

  async function scale(replicas = setSpec.replicas, entryPoint?: string): Promise<void> {
    await Promise.all(pods.splice(replicas).map((pod) => pod.delete()));
    while (pods.length < replicas) await create(pods.length, entryPoint);
  }

  const pod = (ordinal: number) => pods[ordinal] ?? assert.fail(`there is no pod ${ordinal}`);
  const deleteVolumes = (ordinal: number) => rmSync(volumesOf(ordinal), { recursive: true });
  return { pods, history, pod, create, scale, deleteVolumes };
}
