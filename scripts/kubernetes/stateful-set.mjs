// Creates and deletes the pods, volumes and DNS records of the StatefulSet in quorate.yaml, as the controllers of
// Kubernetes do.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { environmentOf, imageSettings, manifests } from '../deploy/settings.mjs';
import { run } from '../package/commands.mjs';
import { createContainer } from './container.mjs';
import { domain } from './dns.mjs';
import { Pod } from './pod.mjs';

const documents = manifests('quorate.yaml');
const { metadata, spec } = documents.find(({ kind }) => kind === 'StatefulSet');
const services = documents.filter(({ kind }) => kind === 'Service');
const headless = services.find((service) => service.metadata.name === spec.serviceName);
const podSpec = spec.template.spec;
const [container] = podSpec.containers;

export const initialReplicas = spec.replicas;
export const clientService = services.find((service) => service.spec.clusterIP !== 'None');

export class StatefulSet {
  /** The present pods by their ordinal. @type {Pod[]} */
  pods = [];
  /** All pods that have ever existed. @type {Pod[]} */
  history = [];
  /** The entry point of the image. */
  program = 'quorate';

  /**
   * @param {{ network: import('./network.mjs').Network, dns: import('./dns.mjs').Dns }} deps
   * @param {{ folder: string, secrets: Record<string, string>, dnsDelayMs: number }} options
   */
  constructor(deps, options) {
    assert.equal(spec.podManagementPolicy, 'Parallel', 'no member is ready before the others have started');
    assert.ok(headless.spec.publishNotReadyAddresses, 'no member is ready before the others find its name');
    this.deps = deps;
    this.options = options;
  }

  /** @param {number} replicas */
  async scale(replicas) {
    await Promise.all(this.pods.slice(replicas).map((pod) => pod.delete()));
    this.pods = this.pods.slice(0, replicas);
    while (this.pods.length < replicas) await this.create(this.pods.length);
  }

  /** @param {number} ordinal */
  deleteVolumes(ordinal) {
    for (const claim of spec.volumeClaimTemplates)
      rmSync(this.volumeOf(claim.metadata.name, ordinal), { recursive: true });
  }

  /** @param {string} claim @param {number} ordinal */
  volumeOf(claim, ordinal) {
    return join(this.options.folder, 'volumes', `${claim}-${metadata.name}-${ordinal}`);
  }

  /** @param {number} ordinal */
  async create(ordinal) {
    const name = `${metadata.name}-${ordinal}`;
    const fullName = `${name}.${spec.serviceName}.${domain}`;
    const folder = mkdtempSync(join(this.options.folder, `${name}-`));
    const network = join(folder, 'network');
    const { address, detach } = await this.deps.network.attach(network);
    const { environment, expand } = environmentOf(container, name);
    const enter = createContainer({
      root: join(folder, 'root'),
      network,
      hosts: `127.0.0.1 localhost\n${address} ${fullName} ${name}\n`,
      mounts: await Promise.all(container.volumeMounts.map((mount) => this.prepareMount(mount, ordinal))),
      environment: { ...imageSettings().environment, ...environment },
      user: podSpec.securityContext,
    });
    const withdraw = this.publish({ name: fullName, address });
    const pod = new Pod({
      name,
      address,
      enter,
      spec: podSpec,
      log: join(this.options.folder, `${name}.log`),
      command: [...(container.command ?? [this.program]), ...(container.args ?? [])].map(expand),
      detach: () => detach().then(withdraw),
    });
    this.pods[ordinal] = pod;
    this.history.push(pod);
  }

  /**
   * After a pod is created again, its name first has the old address, then none, and then the new one.
   * @param {{ name: string, address: string }} record
   * @returns a function that withdraws the record
   */
  publish(record) {
    const { records } = this.deps.dns;
    const { dnsDelayMs } = this.options;
    const timer = setTimeout(() => records.add(record), dnsDelayMs);
    return () => {
      clearTimeout(timer);
      setTimeout(() => records.delete(record), dnsDelayMs / 2);
    };
  }

  /** @param {{ name: string, mountPath: string, readOnly?: boolean }} mount @param {number} ordinal */
  async prepareMount({ name, mountPath, readOnly = false }, ordinal) {
    const secret = podSpec.volumes.find((volume) => volume.name === name)?.secret.secretName;
    if (secret !== undefined)
      return {
        source: this.options.secrets[secret] ?? assert.fail(`no secret ${secret}`),
        target: mountPath,
        readOnly,
      };
    const source = this.volumeOf(name, ordinal);
    mkdirSync(source, { recursive: true });
    // The kubelet gives all files of a volume to the group each time that it mounts the volume.
    await run(source, ['chgrp', '-R', String(podSpec.securityContext.fsGroup), '.']);
    await run(source, ['chmod', '-R', 'g+rwX', '.']);
    return { source, target: mountPath, readOnly };
  }
}
