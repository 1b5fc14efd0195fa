import { isSecure, type MemberUrl } from '@quorate/text-formats';
import { missingAuthority, type Restriction, restrictionsOf } from '@quorate/tls';
import type { MemberConfig } from './config.ts';

/** Returns the name under which the user knows a TLS setting. */
export type SettingNamer = (port: 'clientTls' | 'peerTls', key: Restriction) => string;

const names = {
  clientTls: {
    clientCertAuth: '--client-cert-auth',
    trustedCaFile: '--trusted-ca-file',
    crlFile: '--client-crl-file',
    allowedCommonNames: 'allowed-cn below client-transport-security',
    allowedHostnames: '--client-cert-allowed-hostname',
  },
  peerTls: {
    clientCertAuth: '--peer-client-cert-auth',
    trustedCaFile: '--peer-trusted-ca-file',
    crlFile: '--peer-crl-file',
    allowedCommonNames: '--peer-cert-allowed-cn',
    allowedHostnames: '--peer-cert-allowed-hostname',
  },
} as const;

export const flagNameOf: SettingNamer = (port, key) => names[port][key];

/** Returns an error text if the member could not obey a TLS setting that restricts access. */
export function ignoredRestriction(config: MemberConfig, nameOf = flagNameOf): string | undefined {
  return (
    problemOfClientPort(config, (key) => nameOf('clientTls', key)) ??
    problemOfPeerPort(config, (key) => nameOf('peerTls', key))
  );
}

function problemOfClientPort(config: MemberConfig, nameOf: (key: Restriction) => string): string | undefined {
  const { clientTls, listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
  // A CA file alone can be meant for the metrics.
  const urls = [...listenClientUrls, ...listenClientHttpUrls, ...(clientTls.clientCertAuth ? [] : listenMetricsUrls)];
  const [first] = restrictionsOf(clientTls);
  if (first !== undefined && !urls.some(isSecure)) return onlyHttpText(nameOf(first), '--listen-client-urls');
  return missingAuthority(clientTls, nameOf);
}

function problemOfPeerPort(config: MemberConfig, nameOf: (key: Restriction) => string): string | undefined {
  const { peerTls, listenPeerUrls } = config;
  const [first] = restrictionsOf(peerTls);
  if (first === undefined || listenPeerUrls.length === 0) return undefined;
  if (peerTls.autoTls && peerTls.certFile === '') {
    const remedy = 'give each member a certificate of a CA with --peer-cert-file and --peer-key-file';
    return `${nameOf(first)} cannot verify the self-signed certificates of --peer-auto-tls: ${remedy}`;
  }
  // The other restrictions also apply to outgoing connections.
  const isObeyed = listenPeerUrls.some(isSecure) || (!peerTls.clientCertAuth && dialsWithTls(config));
  if (!isObeyed && !movesToTls(config)) return onlyHttpText(nameOf(first), '--listen-peer-urls');
  return missingAuthority(peerTls, nameOf);
}

function onlyHttpText(setting: string, urlsFlag: string): string {
  return `${setting} cannot restrict access, since no URL in ${urlsFlag} begins with https: use an https URL, or remove the setting`;
}

function dialsWithTls({ advertisePeerUrls, initialCluster, autopilot }: MemberConfig): boolean {
  const others = [...initialCluster.values(), autopilot?.joinUrls ?? []].flat();
  return advertisePeerUrls.some(isSecure) || others.some((url) => /^(?:https|unixs):/.test(url));
}

/**
 * Tells whether one client address serves both http and https, as in the first step of a move to TLS. Such a member
 * needs its peer settings to reach the members that move before it, and its own peer port has only one scheme.
 */
function movesToTls({ listenClientUrls: urls }: MemberConfig): boolean {
  const hasPlainTwin = ({ host, port }: MemberUrl) =>
    urls.some((other) => !isSecure(other) && other.host === host && other.port === port);
  return urls.filter(isSecure).some(hasPlainTwin);
}
