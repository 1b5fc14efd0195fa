import { sharedResolver } from '@quorate/base/node';
import type { SrvResolver } from '../membership/discovery/srv-cluster.ts';

const noSuchHost = 'no such host';

/** Resolves names and SRV records with the settings of the machine. */
export const srvResolver = {
  async records(name: string) {
    try {
      const records = await sharedResolver.services(name);
      if (records.length === 0) throw new Error(noSuchHost);
      return records
        .map(({ name: target, port, priority, weight }) => ({ target, port, priority, weight }))
        .sort((a, b) => a.priority - b.priority || b.weight - a.weight);
    } catch (error) {
      throw new Error(`lookup ${name}: ${reasonOf(error)}`);
    }
  },
  async address(host: string) {
    try {
      return await sharedResolver.resolve(host.replace(/\.$/, ''));
    } catch (error) {
      throw new Error(`lookup ${host}: ${reasonOf(error)}`);
    }
  },
} satisfies SrvResolver;

function reasonOf(error: unknown): string {
  const { code, message } = error as { code?: string; message: string };
  return code === 'ENOTFOUND' ? noSuchHost : message;
}
