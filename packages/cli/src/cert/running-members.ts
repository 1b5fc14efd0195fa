import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { messageOf } from '@quorate/base';
import { sharedResolver, unrefClock } from '@quorate/base/node';
import { securityLevelOptions } from '@quorate/tls/node';
import { clientPrefaceText } from '@quorate/transport';
import { hasKey, haveSameKey } from './authorities.ts';
import type { ClusterFolder } from './cluster-folder.ts';
import {
  type Authorities,
  type Authority,
  type ClusterRecord,
  currentCertificate,
  type Member,
  membersOf,
  type Port,
  revokedCertificates,
} from './cluster-record.ts';
import { temporaryPair } from './issue.ts';
import { authorityOf, urlOf } from './member-address.ts';

type Pair = Awaited<ReturnType<typeof temporaryPair>>;

/** The certificates with which a port is tested. Each has the problem that a wrong reaction reveals. */
interface Probes {
  readonly accepted: { readonly pair: Pair; readonly problem: string };
  readonly rejected: readonly { readonly pair: Pair; readonly problem: string }[];
}

type Reaction =
  | { readonly kind: 'accepted'; readonly served: Buffer | undefined; readonly response: string }
  | { readonly kind: 'rejected'; readonly served: Buffer | undefined }
  | { readonly kind: 'unreachable'; readonly cause: string };

const responseLengthMax = 1_000_000;
const emptySettingsFrame = '\0\0\0\x04\0\0\0\0\0';

export const copyAdvice = `Copy each member's folder to its machine. A new cluster responds only when all members run. A member that runs etcd also needs a restart. For a member that has left the cluster, run "quorate cert revoke" with its name.`;

/**
 * Tests whether the running members use the files that their folders have now. It works with etcd too.
 * @returns a line for each problem
 */
export async function problemsOfMembers(
  folder: ClusterFolder,
  record: ClusterRecord,
  ports: readonly Port[],
  timeoutMs: number,
): Promise<string[]> {
  const ofPorts = ports.map(async (port) => {
    const probes = await probesOf(folder, record, port);
    const members = membersOf(record).filter(({ usesHttp }) => port === 'client' || !usesHttp);
    const ofMembers = members.map(async (member) => {
      const problem = await problemOfMember(member, port, probes, timeoutMs);
      return problem === undefined ? [] : `${member.name} ${problem} on its ${port} port ${authorityOf(member, port)}`;
    });
    return (await Promise.all(ofMembers)).flat();
  });
  return (await Promise.all([...ofPorts, membersWithoutFolder(folder, record, timeoutMs)])).flat().sort();
}

/** Without the key of the CA, a connection can still read the certificate of the member. */
export async function pairIfSignable(folder: ClusterFolder, authority: Authority): Promise<Pair | undefined> {
  return (await hasKey(folder, authority)) ? temporaryPair(folder, authority) : undefined;
}

/** New CAs would cut these members off. A member that does not respond is reported elsewhere. */
async function membersWithoutFolder(folder: ClusterFolder, record: ClusterRecord, timeoutMs: number) {
  const pair = await pairIfSignable(folder, newestOf(record.authorities.peer));
  const known = membersOf(record);
  const lists = known.map(async (member) => {
    const reaction = await tryPair(member, 'peer', pair, timeoutMs);
    const [, body = ''] = reaction.kind === 'accepted' ? reaction.response.split('\r\n\r\n') : [];
    return (JSON.parse(body) as { name?: string; peerURLs: string[] }[])
      .filter(
        ({ name, peerURLs }) => !known.some((each) => each.name === name || peerURLs.includes(urlOf(each, 'peer'))),
      )
      .map(
        ({ peerURLs }) =>
          `the cluster has a member at ${peerURLs} that has no folder. Remove it if you have revoked it, and otherwise run "add-member"`,
      );
  });
  return Promise.any(lists).catch(() => []);
}

/** The key of the old CA may be lost, which is a reason for a replacement. */
export const newestOf = (authorities: Authorities): Authority =>
  authorities.step === 'started' ? authorities.next : authorities.signer;

async function probesOf(folder: ClusterFolder, record: ClusterRecord, port: Port): Promise<Probes> {
  const authorities = record.authorities[port];
  const newest = newestOf(authorities);
  const rejected: Probes['rejected'][number][] = [];
  const serial = revokedCertificates(record, port).at(-1)?.serial;
  if (serial !== undefined)
    rejected.push({ pair: await temporaryPair(folder, newest, { serial }), problem: 'accepts a revoked certificate' });
  const retired = authorities.step === 'finished' ? authorities.retired : undefined;
  if (retired !== undefined && !haveSameKey(retired, newest) && (await hasKey(folder, retired)))
    rejected.push({ pair: await temporaryPair(folder, retired), problem: 'still trusts the old CA' });
  const problem = `does not trust the ${authorities.step === 'finished' ? '' : 'new '}CA`;
  return { accepted: { pair: await temporaryPair(folder, newest), problem }, rejected };
}

async function problemOfMember(member: Member, port: Port, probes: Probes, timeoutMs: number) {
  const current = new X509Certificate(currentCertificate(member, port)?.pem ?? '');
  let isCurrent = true;
  for (const probe of [probes.accepted, ...probes.rejected]) {
    const reaction = await tryPair(member, port, probe.pair, timeoutMs);
    if (reaction.kind === 'unreachable') return `cannot be reached with TLS (${reaction.cause})`;
    if ((reaction.kind === 'accepted') !== (probe === probes.accepted)) return probe.problem;
    if (reaction.served?.equals(current.raw) === false) isCurrent = false;
  }
  return isCurrent ? undefined : 'has another certificate than its folder';
}

/** The peer port of etcd often leaves the connection open after its response. */
function isComplete(response: string): boolean {
  const bodyStart = response.indexOf('\r\n\r\n') + 4;
  const length = /^content-length: *(\d+)/im.exec(response.slice(0, bodyStart))?.[1];
  return length !== undefined && Buffer.byteLength(response.slice(bodyStart)) >= Number(length);
}

/** With TLS 1.3 a server rejects a client after the handshake, so only a response shows that it is accepted. */
export function tryPair(member: Member, port: Port, pair: Pair | undefined, timeoutMs: number): Promise<Reaction> {
  const [host] = member.hosts;
  const socket = connect({
    ...securityLevelOptions(),
    ...pair,
    ...(isIP(host) === 0 ? { servername: host } : {}),
    host,
    port: member.ports[port],
    lookup: sharedResolver.lookup,
    // With --listen-client-http-urls, the client port has only gRPC.
    ALPNProtocols: port === 'client' ? ['h2', 'http/1.1'] : ['http/1.1'],
    // The caller compares the certificate with the one that it expects, even if that one has expired.
    rejectUnauthorized: false,
  });
  const reaction = new Promise<Reaction>((resolve) => {
    let served: Buffer | undefined;
    let response = '';
    const onEnd = (error?: NodeJS.ErrnoException) => {
      if (response !== '') resolve({ kind: 'accepted', served, response });
      else if (served !== undefined || error?.code?.includes('_ALERT_') === true) resolve({ kind: 'rejected', served });
      else resolve({ kind: 'unreachable', cause: error?.code ?? messageOf(error ?? 'the connection was closed') });
    };
    const onTimeout = () => (response === '' ? resolve({ kind: 'unreachable', cause: 'no response' }) : onEnd());
    const timer = unrefClock.setTimer(timeoutMs, onTimeout);
    socket.once('close', () => timer.cancel());
    socket.once('secureConnect', () => {
      served = socket.getPeerCertificate().raw;
      // In HTTP/1.0, a response has no chunks.
      const request = `GET ${port === 'peer' ? '/members' : '/version'} HTTP/1.0\r\nHost: ${authorityOf(member, port)}\r\n\r\n`;
      socket.write(socket.alpnProtocol === 'h2' ? clientPrefaceText + emptySettingsFrame : request);
    });
    socket.setEncoding('utf8').on('data', (text: string) => {
      response += text;
      if (socket.alpnProtocol === 'h2' || response.length > responseLengthMax || isComplete(response)) onEnd();
    });
    socket.on('error', onEnd).once('close', () => onEnd());
  });
  return reaction.finally(() => socket.destroy());
}
