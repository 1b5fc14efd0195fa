// Passes each connection to the service for clients on to a ready pod, as kube-proxy does.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { domain } from './dns.mjs';
import { serviceAddress } from './network.mjs';
import { clientService } from './stateful-set.mjs';

/**
 * @param {import('./stateful-set.mjs').StatefulSet} set
 * @param {import('./dns.mjs').Dns} dns
 * @returns the URL of the service
 */
export async function startService(set, dns) {
  const { name } = clientService.metadata;
  const [{ port }] = clientService.spec.ports;
  let turn = 0;
  const server = createServer({ noDelay: true }, (client) => {
    const ready = set.pods.filter((pod) => pod.isReady && !pod.isDeleted);
    const pod = ready[turn++ % ready.length];
    if (pod === undefined) return void client.destroy();
    pipeline(client, connect({ host: pod.address, port, noDelay: true }), client, () => {});
    // Unlike kube-proxy, this ends the connections to a lost pod. The keepalive of kube-apiserver needs 40 seconds for
    // that, in which its frequent compactions would end its own watches.
    void pod.exited.then(() => client.destroy());
  });
  await once(server.listen(port, serviceAddress), 'listening');
  dns.records.add({ name: `${name}.${domain}`, address: serviceAddress });
  return `https://${name}:${port}`;
}
