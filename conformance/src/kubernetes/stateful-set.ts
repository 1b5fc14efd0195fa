import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { allOf, firstOf, type VolumeMount } from '../deploy/settings.ts';
import { type Mount, prepareClaim, preparePod } from './container.ts';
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
    return [mode, await prepareClaim(site, `${volumesOf(ordinal)}/${name}`, spec), mountPath];
  }

  async function create(ordinal: number, entryPoint = 'quorate'): Promise<void> {
    const name = `${metadata.name}-${ordinal}`;
    const fullName = `${name}.${setSpec.serviceName}.${domain}`;
    const volumes = await Promise.all(spec.containers[0].volumeMounts.map((mount) => prepareMount(mount, ordinal)));
    pods[ordinal] = new Pod(await preparePod(site, network, { name, fullName, spec, volumes, entryPoint }));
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
