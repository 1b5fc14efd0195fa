import { isIP, SocketAddress } from 'node:net';
import { unmapped } from '@quorate/base';
import { wordsOf } from './resolv-conf.ts';

/** The entries of `/etc/hosts`. */
export class HostsFile {
  private readonly addresses = new Map<string, string[]>();
  private readonly names = new Map<string, string[]>();

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const [first = '', ...names] = wordsOf(line.replace(/#.*/, ''));
      if (isIP(first) === 0) continue;
      const address = canonical(first);
      for (const name of names) {
        append(this.addresses, keyOf(name), address);
        append(this.names, address, name);
      }
    }
  }

  /** Returns the addresses of all lines with this name. `localhost` needs no line (RFC 6761). */
  addressesOf(name: string): readonly string[] {
    const key = keyOf(name);
    return [...new Set(this.addresses.get(key) ?? (key === 'localhost' ? ['127.0.0.1', '::1'] : []))];
  }

  /** Returns all names of all lines with this address, as Go does. */
  namesOf(address: string): readonly string[] {
    return this.names.get(canonical(address)) ?? [];
  }
}

/** Returns the name of the PTR records of an IP address. */
export function reverseName(address: string): string {
  const plain = canonical(address.replace(/%.*/, ''));
  if (isIP(plain) === 4) return `${plain.split('.').reverse().join('.')}.in-addr.arpa`;
  // A URL has only hexadecimal groups, also for an address that ends in the notation of IPv4.
  const halves = new URL(`http://[${plain}]`).hostname.slice(1, -1).split('::');
  const [head = '', tail = ''] = halves.map((half) => half.replace(/(\w+):?/g, (_, group) => group.padStart(4, '0')));
  return `${[...(head + tail.padStart(32 - head.length, '0'))].reverse().join('.')}.ip6.arpa`;
}

const keyOf = (name: string): string => name.toLowerCase().replace(/\.$/, '');

function canonical(address: string): string {
  if (isIP(address) !== 6 || address.includes('%')) return address;
  return unmapped(new SocketAddress({ address, family: 'ipv6' }).address);
}

function append(lists: Map<string, string[]>, key: string, value: string): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
