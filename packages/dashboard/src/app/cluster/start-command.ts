import { shellWord } from '@quorate/text-formats';
import type { Member } from '../../gateway/messages.ts';
import { formatId } from '../shell/format.ts';

export interface NewMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrl: string;
}

/** A member can listen only on an IP address or on localhost. */
const listenUrlOf = (url: string): string =>
  url.replace(/^(https?:\/\/)(?!localhost:|\[|[\d.]+:)[^:/]+/, (_, scheme: string) => `${scheme}0.0.0.0`);

/** Returns the host of a peer URL with the scheme and the port at which the other members serve their clients. */
export function clientUrlFor(peerUrl: string, others: readonly Member[]): string {
  const peer = URL.parse(peerUrl);
  if (!peer?.hostname) return '';
  const { protocol = 'http:', port = '' } =
    URL.parse(others.flatMap(({ clientURLs = [] }) => clientURLs)[0] ?? '') ?? {};
  const isShared = others.some(({ peerURLs = [] }) =>
    peerURLs.some((url) => URL.parse(url)?.hostname === peer.hostname),
  );
  // Members on one host need different ports. The usual client port is one below the peer port.
  return `${protocol}//${peer.hostname}:${isShared ? Number(peer.port) - 1 : port || 2379}`;
}

/** @param others the members before the new one was added */
export function startCommand(
  program: string,
  { name, peerUrls, clientUrl }: NewMember,
  others: readonly Member[],
): string {
  const cluster = [
    // A member that has never started has no name.
    ...others.flatMap((member) => (member.peerURLs ?? []).map((url) => `${member.name || formatId(member.ID)}=${url}`)),
    ...peerUrls.map((url) => `${name}=${url}`),
  ];
  const flags = {
    name: [name],
    'initial-cluster-state': ['existing'],
    'initial-cluster': cluster,
    'initial-advertise-peer-urls': peerUrls,
    'listen-peer-urls': [...new Set(peerUrls.map(listenUrlOf))],
    'advertise-client-urls': [clientUrl],
    'listen-client-urls': [listenUrlOf(clientUrl)],
  };
  return [program, ...Object.entries(flags).map(([flag, values]) => `--${flag}=${shellWord(values.join(','))}`)].join(
    ' ',
  );
}
