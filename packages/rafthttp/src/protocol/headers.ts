import { attempt } from '@quorate/base';

/**
 * The headers of requests and responses between members, in the spelling that Go sends
 * (docs/spec/peer-protocol.md#headers).
 */
export const PeerHeader = {
  from: 'X-Server-From',
  serverVersion: 'X-Server-Version',
  minClusterVersion: 'X-Min-Cluster-Version',
  clusterId: 'X-Etcd-Cluster-Id',
  to: 'X-Raft-To',
  peerUrls: 'X-Peerurls',
  /** Only Quorate has these headers. */
  implementation: 'x-server-implementation',
  instance: 'x-replica-instance',
  checkedUrls: 'x-quorate-checked-urls',
  uncheckedUrls: 'x-quorate-unchecked-urls',
} as const;

/** With this value of its header, a member says that it applies entries by the rules of the cluster version. */
export const implementationName = 'quorate';

/**
 * The value of the header `Prefer` (RFC 7240) with which a member asks not to wait for another that has no data yet.
 */
export const withoutWaiting = 'wait=0';

/** The oldest cluster version with which members of any release work. */
const minClusterVersion = '3.0.0';
/** The version that a missing header stands for. */
const versionWithoutHeader = '2.0.0';
/** The first release with the current streams. */
const streamsMinVersion: MinorVersion = [2, 1];

/** This member, as it appears in the headers. */
export interface LocalPeer {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly serverVersion: string;
  readonly peerUrls: readonly string[];
  readonly checkedUrls?: () => readonly string[] | undefined;
}

export function idText(id: bigint): string {
  return id.toString(16);
}

/** Parses an id like Go, which accepts any number of leading zeros. Returns undefined if it is invalid. */
export function idFromText(text: string): bigint | undefined {
  if (!/^[0-9a-f]{1,64}$/i.test(text)) return undefined;
  const id = BigInt(`0x${text}`);
  return id > 0xffff_ffff_ffff_ffffn ? undefined : id;
}

/** Returns the headers of a request that carries raft messages. */
export function raftRequestHeaders(local: LocalPeer): Record<string, string> {
  const checkedUrls = local.checkedUrls?.();
  return {
    ...(checkedUrls !== undefined && { [PeerHeader.checkedUrls]: encodeUrls(checkedUrls) }),
    [PeerHeader.from]: idText(local.memberId),
    [PeerHeader.serverVersion]: local.serverVersion,
    [PeerHeader.minClusterVersion]: minClusterVersion,
    [PeerHeader.clusterId]: idText(local.clusterId),
    [PeerHeader.peerUrls]: local.peerUrls.join(','),
  };
}

/** The major and the minor version. Only these matter between members. */
type MinorVersion = readonly [number, number];

function parseMinorVersion(version: string): MinorVersion | undefined {
  const match = /^(\d{1,9})\.(\d{1,9})\.\d{1,9}(?:[-+].*)?$/.exec(version);
  return match === null ? undefined : [Number(match[1]), Number(match[2])];
}

function compareVersions(a: MinorVersion, b: MinorVersion): number {
  return a[0] - b[0] || a[1] - b[1];
}

export type ReadHeader = (name: string) => string | undefined;

/** If the result is `malformed`, a version is invalid, and etcd closes the connection. */
export type SenderCheck = 'ok' | 'incompatible version' | 'cluster ID mismatch' | 'malformed';

/**
 * Checks that the sender of a request has a compatible version and belongs to this cluster, in this order
 * (docs/spec/peer-protocol.md#checks-of-the-receiver).
 */
export function checkSender(header: ReadHeader, local: Pick<LocalPeer, 'clusterId' | 'serverVersion'>): SenderCheck {
  const senderVersion = parseMinorVersion(header('x-server-version') ?? versionWithoutHeader);
  const senderMinVersion = parseMinorVersion(header('x-min-cluster-version') ?? versionWithoutHeader);
  if (senderVersion === undefined || senderMinVersion === undefined) return 'malformed';
  const localVersion = parseMinorVersion(local.serverVersion) as MinorVersion;
  if (
    compareVersions(senderVersion, parseMinorVersion(minClusterVersion) as MinorVersion) < 0 ||
    compareVersions(senderMinVersion, localVersion) > 0
  )
    return 'incompatible version';
  return header('x-etcd-cluster-id') === idText(local.clusterId) ? 'ok' : 'cluster ID mismatch';
}

/**
 * Returns true if the member that sent these response headers supports our streams
 * (docs/spec/peer-protocol.md#reactions-of-the-sender).
 */
export function supportsStreams(header: ReadHeader, serverVersion: string): boolean {
  const peerVersion = parseMinorVersion(header('x-server-version') ?? versionWithoutHeader);
  if (peerVersion === undefined) return false;
  return (
    compareVersions(peerVersion, parseMinorVersion(serverVersion) as MinorVersion) >= 0 ||
    compareVersions(peerVersion, streamsMinVersion) >= 0
  );
}

/** Returns the sender and its URLs if the request has both headers. */
export function senderOf(header: ReadHeader): { readonly id: bigint; readonly urls: readonly string[] } | undefined {
  const id = idFromText(header('x-server-from') ?? '');
  const urls = senderUrlsOf(header);
  return id === undefined || urls === undefined ? undefined : { id, urls };
}

/** The member keeps the URLs of senders that it does not know, so it ignores a longer header. */
const urlsLengthMax = 16 * 1024;

export function senderUrlsOf(header: ReadHeader): string[] | undefined {
  const urls = header('x-peerurls') ?? '';
  return urls === '' || urls.length > urlsLengthMax ? undefined : urls.split(',');
}

/** A listed URL can contain a comma, or characters that a header cannot carry. */
export const encodeUrls = (urls: readonly string[]): string => urls.map(encodeURIComponent).join(',');

/** Returns undefined if the header is missing or invalid. */
export const decodeUrls = (text: string | undefined): string[] | undefined =>
  text === undefined ? undefined : attempt(() => text.split(',').map(decodeURIComponent));

/** Returns the header by which a response names the cluster. */
export function clusterHeader({ clusterId }: LocalPeer): Record<string, string> {
  return { [PeerHeader.clusterId]: idText(clusterId) };
}
