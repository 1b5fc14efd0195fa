import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { canonicalAddress } from '@quorate/text-formats';
import { badArguments } from '../command-line/arguments.ts';
import type { Address, Port } from './cluster-record.ts';

export const memberSyntax = 'NAME=HOST[:CLIENT_PORT[:PEER_PORT]][,HOST]...';

/** A name becomes the name of a folder, and that of a user also a common name, which has at most 64 characters. */
export function checkName(name: string): string {
  if (/^[\p{L}\p{N}_][\p{L}\p{N}_.@+-]{0,63}$/u.test(name)) return name;
  const rule = 'use up to 64 letters, digits and the signs _ . @ + -, and begin with a letter or a digit';
  throw badArguments(`${JSON.stringify(name)} is not a valid name: ${rule}`);
}

/** Reads a text of the form {@link memberSyntax}. */
export function parseMember(text: string): Address & { readonly name: string } {
  const fail = (cause: string): never => {
    throw badArguments(`${JSON.stringify(text)} is not a member such as m1=10.0.0.1: ${cause}`);
  };
  const [, name, list] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  if (name === undefined || list === undefined) return fail(`write ${memberSyntax}`);
  if (list.includes('=')) fail('separate members with spaces');
  if (list.includes('://')) fail('omit the scheme');
  const [first = '', ...others] = list.split(',').map((each) => each.trim());
  const [, written = first, client = '2379', peer = Number(client) + 1] =
    /^(\[.*\]|[^:]*):(\d+)(?::(\d+))?$/.exec(first) ?? [];
  const ports = { client: Number(client), peer: Number(peer) };
  if (Object.values(ports).some((port) => port < 1 || port > 65_535) || ports.client === ports.peer)
    fail('it needs two different ports from 1 to 65535');
  const read = (host: string, allowsWildcard: boolean) =>
    parseHost(host, allowsWildcard) ?? fail(`${JSON.stringify(host)} is not an address or a DNS name of a machine`);
  return { name: checkName(name), hosts: [read(written, false), ...others.map((host) => read(host, true))], ports };
}

export function parseHost(text: string, allowsWildcard: boolean): string | undefined {
  const bare = text.replace(/^\[(.*)\]$/, '$1');
  if (isIP(bare) !== 0) {
    const address = canonicalAddress(bare);
    return bare.includes('%') || address === '0.0.0.0' || address === '::' ? undefined : address;
  }
  const wildcard = allowsWildcard && text.startsWith('*.') ? '*.' : '';
  // The conversion would ignore a path, and would take a text such as 10.1 for an address.
  const name = /[/?#\\]/.test(text) ? '' : domainToASCII(text.slice(wildcard.length).replace(/\.$/, ''));
  return /^(?=.{1,253}$)[\w-]{1,63}(\.[\w-]{1,63})*$/.test(name) && isIP(name) === 0 ? wildcard + name : undefined;
}

export const authorityOf = ({ hosts: [host], ports }: Address, port: Port): string =>
  `${isIP(host) === 6 ? `[${host}]` : host}:${ports[port]}`;

export const urlOf = (address: Address, port: Port, scheme = 'https'): string =>
  `${scheme}://${authorityOf(address, port)}`;

/** A member cannot listen on a DNS name, and further hosts may be other addresses of its machine. */
export function listenUrlOf(address: Address, port: Port, scheme = 'https'): string {
  const [host, ...others] = address.hosts;
  const isOnlyAddress = others.length === 0 && (isIP(host) !== 0 || host === 'localhost');
  if (isOnlyAddress) return urlOf(address, port, scheme);
  return urlOf(
    { ...address, hosts: [address.hosts.some((each) => isIP(each) === 6) ? '::' : '0.0.0.0'] },
    port,
    scheme,
  );
}
