// Connects a network namespace for each pod to one bridge.
import { writeFileSync } from 'node:fs';
import { run } from '../package/commands.mjs';

/** The node has these addresses, on which it serves DNS and the service for clients. */
export const dnsAddress = '10.244.0.1';
export const serviceAddress = '10.244.0.2';

/** @param {string} script @param {string[]} args */
const shell = (script, ...args) => run('/', ['sh', '-ec', script, 'sh', ...args]);

export class Network {
  /** No address is used twice. */
  lastHost = 9;

  static async create() {
    await shell(`
      ip link set lo up
      ip link add name pods address 02:00:00:00:00:01 type bridge
      ip address add ${dnsAddress}/24 dev pods
      ip address add ${serviceAddress}/24 dev pods
      ip link set pods up`);
    return new Network();
  }

  /** @param {string} file gets the new namespace */
  async attach(file) {
    const host = ++this.lastHost;
    const address = `10.244.0.${host}`;
    writeFileSync(file, '');
    const script = `
      unshare --net="$1" ip link set lo up
      ip link add name pod${host} master pods up type veth peer name eth0 netns "$1"
      nsenter --net="$1" sh -ec 'ip address add ${address}/24 dev eth0; ip link set eth0 up'`;
    await shell(script, file);
    return { address, detach: () => shell(`ip link delete pod${host}`) };
  }
}
