import { lookup, reverse } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { canonicalAddress } from '@quorate/text-formats';
import type { Resolver } from './client-certificate.ts';

interface NameSources {
  /** Returns the present content of the hosts file. Container runtimes change it while a member runs. */
  readHosts(): Promise<string>;
  reverse: Resolver['reverse'];
}

/**
 * Returns the names of an address as Go does: all those in the hosts file, or those from DNS if the file has none.
 * Node's functions are not enough: `reverse` omits the first name in the file, and `lookupService` returns only that
 * one.
 */
export async function namesOfAddress(sources: NameSources, address: string): Promise<readonly string[]> {
  const wanted = canonicalAddress(address);
  // A minimal container may have no hosts file.
  const hosts = await sources.readHosts().catch(() => '');
  const names = hosts.split('\n').flatMap((line) => {
    const [first = '', ...others] = line.replace(/#.*/, '').trim().split(/\s+/);
    return canonicalAddress(first) === wanted ? others : [];
  });
  return names.length > 0 ? names : sources.reverse(address);
}

function readHosts(): Promise<string> {
  const root =
    process.platform === 'win32' ? join(process.env.SystemRoot ?? 'C:\\Windows', 'System32', 'drivers') : '/';
  return readFile(join(root, 'etc', 'hosts'), 'utf8');
}

export const systemResolver: Resolver = {
  forward: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  reverse: (address) => namesOfAddress({ readHosts, reverse }, address),
};
