/*
 * If the CA of the peers also signs the certificates of users, a valid certificate does not prove that its owner is a
 * member. The certificate must then be one with which a member could serve its peer URL
 * (docs/spec/certificates.md#one-ca-for-clients-and-peers).
 */
import type { MemberInfo } from '@quorate/api';
import { attempt, type Clock, type Logger, RateLimitedLogger } from '@quorate/base';
import { isSecure, parseMemberUrl } from '@quorate/text-formats';
import type { CertificateOwner } from '@quorate/tls';
import type { PeerClient } from './peer-client.ts';
import type { HandlerResponse, IncomingPeerRequest, PeerHandler } from './peer-http.ts';
import type { PeerSource } from './peer-source.ts';
import { idFromText } from './protocol/headers.ts';
import { autopilotPath } from './protocol/paths.ts';
import { plainError } from './protocol/responses.ts';

type NamedMember = Pick<MemberInfo, 'name' | 'peerUrls'>;
type Membership = Pick<PeerSource, 'memberId' | 'members' | 'isRemoved'>;

export interface MemberGateDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
  readonly client: Pick<PeerClient, 'members'>;
  /** Tells whether the handshake of the peer port also accepts the certificates of clients. */
  readonly admitsClients: () => boolean;
  /** Returns the certificate with which this member connects to the others. */
  readonly ownCertificate: () => CertificateOwner | undefined;
}

export interface MemberGateOptions {
  /** The members that the flags name. */
  readonly configured: readonly NamedMember[];
  /** The time limit for the member lists of the others, and the least time between two such requests. */
  readonly lookupMs: number;
}

/** A joiner needs these paths before it is a member. They show no keys, and the autopilot checks its credentials. */
const joinPaths: readonly string[] = ['/members', '/version', '/downgrade/enabled', autopilotPath];

const advice =
  "If the sender is a member, give it a certificate with the usage serverAuth and its peer URL's host, or list the " +
  'names of all peer certificates, of servers too, in --peer-cert-allowed-cn or --peer-cert-allowed-hostname, or use ' +
  'a separate CA for peers.';

/** Keeps the certificates of users out of the peer port. */
export class MemberGate {
  private readonly deps: MemberGateDeps;
  private readonly options: MemberGateOptions;
  private readonly warnings: RateLimitedLogger;
  /** Each connection has its own owner object, so this gate accepts a connection only once. */
  private readonly accepted = new WeakSet<CertificateOwner>();
  private lookup: { readonly startedMs: number; readonly members: Promise<readonly NamedMember[]> } | undefined;

  constructor(deps: MemberGateDeps, options: MemberGateOptions) {
    this.deps = deps;
    this.options = options;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
  }

  /** @param membership is missing while this process is no member, and so treats all senders as joiners */
  guard(handler: PeerHandler, membership?: Membership): PeerHandler {
    return {
      handle: (request) => {
        const { certificate } = request;
        if (certificate === undefined || this.accepted.has(certificate)) return handler.handle(request);
        return this.refusalOf(request, certificate, membership).then((refusal) => refusal ?? handler.handle(request));
      },
    };
  }

  private async refusalOf(
    request: IncomingPeerRequest,
    certificate: CertificateOwner,
    membership: Membership | undefined,
  ): Promise<HandlerResponse | undefined> {
    if (!this.deps.admitsClients()) return this.accept(certificate);
    const own = this.deps.ownCertificate();
    // With --peer-client-cert-file, the members themselves may connect with certificates that are only for clients.
    if (!certificate.mayServe && own?.mayServe !== false)
      return this.refuse(request, certificate, 'the certificate is only for clients');
    const known = [...(membership?.members() ?? []), ...this.options.configured];
    if (namesOneOf(certificate, [...known, { name: own?.commonName ?? '', peerUrls: [] }]))
      return this.accept(certificate);
    const isJoining = membership === undefined || joinPaths.includes(request.path);
    if (isJoining && certificate.hosts.length > 0) return undefined;
    if (membership !== undefined) {
      // A removed member stops only when it gets this response.
      const sender = idFromText(/^\/raft\/stream\/[^/]*\/(.*)$/.exec(request.path)?.[1] ?? '');
      if (sender !== undefined && membership.isRemoved(sender)) return plainError(410, 'removed member');
      if (namesOneOf(certificate, await this.membersOfOthers(membership))) return this.accept(certificate);
    }
    return this.refuse(request, certificate, 'the certificate has neither the name nor the host of a member');
  }

  /** A member that has missed the addition of today's leader could otherwise never catch up. */
  private membersOfOthers(membership: Membership): Promise<readonly NamedMember[]> {
    const { clock, client } = this.deps;
    const { lookupMs } = this.options;
    if (this.lookup !== undefined && clock.nowMs() - this.lookup.startedMs < lookupMs) return this.lookup.members;
    const urls = membership.members().flatMap(({ id, peerUrls }) => (id === membership.memberId ? [] : peerUrls));
    const members = Promise.allSettled(urls.map((url) => client.members(url, lookupMs))).then((results) =>
      results.flatMap((result) => (result.status === 'fulfilled' ? result.value.members : [])),
    );
    this.lookup = { startedMs: clock.nowMs(), members };
    return members;
  }

  private accept(certificate: CertificateOwner): undefined {
    this.accepted.add(certificate);
  }

  private refuse({ remote }: IncomingPeerRequest, { commonName, hosts }: CertificateOwner, cause: string) {
    const error = `clients and peers share a CA, and ${cause}`;
    const fields = { 'remote-addr': remote, 'common-name': commonName, hosts, error, advice };
    this.warnings.warn(`${remote.replace(/:\d*$/, '')} ${commonName}`, 'rejected connection on peer endpoint', fields);
    // The status 403 would tell a member that it has been removed.
    return { ...plainError(401, error), isLast: true };
  }
}

/** The name lets a member keep its place when it moves to another host. */
function namesOneOf(certificate: CertificateOwner, members: readonly NamedMember[]): boolean {
  const hasHostOf = (text: string): boolean => {
    const url = attempt(() => parseMemberUrl(text));
    return (
      url !== undefined && isSecure(url) && certificate.isValidFor(url.scheme === 'unixs' ? 'localhost' : url.host)
    );
  };
  return members.some(
    ({ name, peerUrls }) => (name !== '' && name === certificate.commonName) || peerUrls.some(hasHostOf),
  );
}
