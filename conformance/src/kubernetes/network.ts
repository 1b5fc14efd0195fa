import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { allOf } from '../deploy/settings.ts';
import { Dns, dnsAddress, domain, resolverSettings } from './dns.ts';
import type { Pod } from './pod.ts';

const serviceAddress = '10.244.0.2';

export type Network = Awaited<ReturnType<typeof createNetwork>>;

/** Creates the bridge of the pods, with the DNS and the service for clients. */
export async function createNetwork(site: DeploySite, dnsDelayMs: number) {
  const shell = (script: string) => site.run('sh', '-ec', script);
  writeFileSync(site.path('resolv.conf'), resolverSettings);
  await shell(`mount --bind resolv.conf /etc/resolv.conf
    ip link set lo up
    ip link add name pods address 02:00:00:00:00:01 up type bridge
    for address in ${dnsAddress} ${serviceAddress}; do ip address add $address/24 dev pods; done`);
  const dns = new Dns();
  await dns.listen();
  let lastHost = 9;

  /** Creates a network namespace with a new address. The name first has its old address, then none, then the new. */
  async function attach(name: string) {
    const host = ++lastHost;
    const [namespace, record] = [site.path(`network-${host}`), { name, address: `10.244.0.${host}` }];
    await shell(`touch "${namespace}"; unshare --net="${namespace}" ip link set lo up
      ip link add name pod${host} master pods up type veth peer name eth0 netns "${namespace}"
      nsenter --net="${namespace}" sh -ec 'ip address add ${record.address}/24 dev eth0; ip link set eth0 up'`);
    const timer = setTimeout(() => dns.records.add(record), dnsDelayMs);
    async function detach(): Promise<void> {
      await shell(`ip link delete pod${host}`);
      clearTimeout(timer);
      setTimeout(() => dns.records.delete(record), dnsDelayMs / 2);
    }
    return { namespace, address: record.address, detach };
  }

  /** Passes each connection on to a ready pod, as kube-proxy does. Returns the URL of the service. */
  async function startService(pods: readonly Pod[], ...moreNames: string[]): Promise<string> {
    const { metadata, spec } = allOf('Service').find(({ spec }) => spec.clusterIP !== 'None') ?? assert.fail();
    const [{ port }] = spec.ports;
    let turn = 0;
    const server = createServer({ noDelay: true }, (client) => {
      const ready = pods.filter((pod) => pod.isReady && !pod.isDeleted);
      const pod = ready[turn++ % ready.length];
      if (pod === undefined) return void client.destroy();
      pipeline(client, connect({ host: pod.settings.address, port, noDelay: true }), client, () => {});
      // Unlike kube-proxy, this ends the connections to a lost pod. The keepalive of kube-apiserver needs 40 seconds
      // for that, in which its frequent compactions would end its own watches.
      void pod.child.exited.then(() => client.destroy());
    });
    await once(server.listen(port, serviceAddress), 'listening');
    for (const name of [metadata.name, ...moreNames])
      dns.records.add({ name: `${name}.${domain}`, address: serviceAddress });
    return `https://${metadata.name}:${port}`;
  }

  return { dns, attach, startService };
}
