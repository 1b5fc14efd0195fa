import { randomBytes, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Server, TLSSocket } from 'node:tls';
import { addressText, type Logger, type Refusals } from '@quorate/base';
import { sharedResolver, sleep } from '@quorate/base/node';
import {
  addressProblem,
  alternativeNames,
  isAllowed,
  notAllowedText,
  peerCertificateChain,
  type Resolver,
} from './client-certificate.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { problemText } from './problems.ts';
import { handshakeTimeoutMs, type TlsMaterial } from './tls-material.ts';
import { VerifiedChains } from './verified-chains.ts';

export interface GuardOptions {
  readonly logger: Logger;
  /** The kind of clients that the server is for, which the log mentions. */
  readonly endpoint: 'client' | 'peer';
  readonly resolver?: Resolver;
  readonly refusals?: Refusals | undefined;
}

const limits = {
  activeMax: 16,
  stallMs: 50,
  startedMax: 1024,
  pendingMax: 8192,
  timeoutMs: handshakeTimeoutMs + 1_000,
};
const pauseMs = 2;
/**
 * A member on Node.js sends no alert if it rejects the server's certificate, so that looks like any lost connection.
 */
const closedByPeer = new Error('the peer has closed the connection during the TLS handshake; its log may tell why');
const ticketKeyBytes = 48;

/**
 * Applies the settings and files of `material` to each new handshake of a TLS server, and checks the certificates of
 * the server's clients. The server must use the material's `serverOptions` and must not have accepted a connection yet.
 */
export function guardServer(server: Server, material: TlsMaterial, options: GuardOptions): void {
  const { logger, endpoint, refusals, resolver = sharedResolver } = options;
  /** The addresses of the clients that have received the server's certificate. */
  const addresses = new WeakMap<Socket, string>();
  const rejected = (socket: Socket, error: unknown) =>
    logRejection(logger, endpoint, socket, addresses.get(socket) ?? remoteText(socket), error);
  const chains = new VerifiedChains(() => invalidateSessions(server));
  allowTrustedClients(server, material);
  const startTls = detachListeners(server, 'connection');
  const serve = detachListeners(server, 'secureConnection');
  const queue = new HandshakeQueue(
    {
      prepare: () => material.refresh(),
      start: (socket) => startTls(socket),
      onRejected: (socket) => {
        if (refusals === undefined) rejected(socket, new Error('too many TLS handshakes at a time'));
        else refusals.report('tls-handshakes', remoteText(socket));
      },
      pause: () => sleep(pauseMs),
      nowMs: () => performance.now(),
    },
    limits,
  );
  server.on('connection', (socket) => queue.add(socket));
  // This is the only event of a handshake with its socket as an argument. Node closes the socket before it reports an
  // untrusted certificate, and the address is not known any more then.
  server.on('keylog', (_line, socket) => {
    if (!addresses.has(socket)) addresses.set(socket, remoteText(socket));
  });
  server.on('secureConnection', (socket) => {
    queue.onHandshakeEnd();
    const ignore = () => {};
    // Until the socket has a handler, its errors would have no listener.
    socket.on('error', ignore);
    const chain = chainOfClient(chains, socket);
    // The watch begins before the lookup of the address, during which the revocation list can change.
    const early = problemOfChain(material, chains, chain);
    if (early === undefined && !socket.destroyed) material.watchClient(socket, chain);
    Promise.resolve(early ?? problemOfAddress(material, chain, socket, resolver)).then((problem) => {
      if (problem !== undefined) {
        rejected(socket, new Error(problem));
        socket.destroy();
        return;
      }
      socket.off('error', ignore);
      // The client may have disconnected during the lookup of its address.
      if (socket.destroyed) return;
      // Each peer reports its own authority, and its connections outlast the certificate that they began with.
      if (endpoint === 'client' && material.demandsCertificate) recordClient(material, chain, socket);
      serve(socket);
    });
  });
  server.on('tlsClientError', (error, socket) => {
    queue.onHandshakeEnd();
    // For an untrusted certificate, Node reports the reason only here.
    const { authorizationError } = socket;
    if (authorizationError) rejected(socket, { code: authorizationError });
    else if (endpoint === 'peer' && isConnectionReset(error) && addresses.has(socket)) rejected(socket, closedByPeer);
    else rejected(socket, error);
    // Node does not close a socket whose handshake has timed out.
    socket.destroy();
  });
  const stop = material.onChange(() => renew(server, material));
  server.once('close', stop);
}

/**
 * New handshakes use the files that were read last. Earlier sessions become invalid, since their clients were checked
 * with the previous files.
 */
function renew(server: Server, material: TlsMaterial): void {
  const context = material.serverContext;
  if (context === undefined) return;
  server.setSecureContext(context);
  allowTrustedClients(server, material);
  invalidateSessions(server);
}

function invalidateSessions(server: Server): void {
  server.setTicketKeys(randomBytes(ticketKeyBytes));
}

interface ServerInternals {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } };
}

/**
 * etcd accepts a client whose own certificate is in the CA file. OpenSSL needs `allowPartialTrustChain` for that, and a
 * server of Node.js does not pass this option to its context. If these internals change, only such clients are
 * rejected.
 */
function allowTrustedClients(server: Server, material: TlsMaterial): void {
  if (material.serverContext?.allowPartialTrustChain !== true) return;
  (server as ServerInternals)._sharedCreds?.context?.setAllowPartialTrustChain?.();
}

/** Removes Node's listeners for an event and returns a function that calls them later. */
function detachListeners<S extends Socket>(server: Server, event: string): (socket: S) => void {
  const listeners = server.listeners(event);
  server.removeAllListeners(event);
  return (socket) => {
    for (const listener of listeners) listener.call(server, socket);
  };
}

/** A resumed session has only the client's own certificate. */
function chainOfClient(chains: VerifiedChains, socket: TLSSocket): readonly X509Certificate[] {
  const sent = peerCertificateChain(socket);
  return sent[0] !== undefined && socket.isSessionReused() ? chains.chainOf(sent[0]) : sent;
}

/** Returns the reason to reject the certificates of a client whose handshake has succeeded. */
function problemOfChain(
  material: TlsMaterial,
  chains: VerifiedChains,
  chain: readonly X509Certificate[],
): string | undefined {
  if (!material.demandsCertificate) return undefined;
  const [certificate] = chain;
  if (certificate === undefined) return "tls: client didn't provide a certificate";
  // A certificate of a resumed session was checked when the session started, but it may have expired since.
  if (Date.parse(certificate.validTo) < Date.now()) return problemText({ code: 'CERT_HAS_EXPIRED' });
  const chainProblem = material.chainProblem(chain);
  if (chainProblem !== undefined) return `tls: failed to verify certificate: ${chainProblem}`;
  chains.add(chain);
  return isAllowed(material.settings, certificate) ? material.revocationProblem(chain) : notAllowedText;
}

function problemOfAddress(
  { settings }: TlsMaterial,
  [certificate]: readonly X509Certificate[],
  { remoteAddress }: TLSSocket,
  resolver: Resolver,
): Promise<string | undefined> | undefined {
  if (settings.skipClientSanVerification || certificate === undefined || remoteAddress === undefined) return undefined;
  return addressProblem(certificate, remoteAddress, resolver);
}

function recordClient(material: TlsMaterial, chain: readonly X509Certificate[], socket: TLSSocket): void {
  const onClose = material.addClient(chain);
  socket.once('close', () => onClose(Date.now()));
}

/** Connections that the client has closed are normal, so they appear only in the debug log. */
function logRejection(logger: Logger, endpoint: string, socket: Socket, address: string, error: unknown): void {
  const text = problemText(error);
  const message = `rejected connection on ${endpoint} endpoint`;
  const fields = {
    'remote-addr': address,
    'server-name': serverNameOf(socket),
    ...namesOf(socket),
    error: text,
  };
  if (text === 'EOF') logger.debug(message, fields);
  else logger.warn(message, fields);
}

function isConnectionReset(error: NodeJS.ErrnoException): boolean {
  return error.code === 'ECONNRESET';
}

function remoteText(socket: Socket): string {
  return addressText(socket.remoteAddress ?? '', socket.remotePort);
}

function serverNameOf(socket: Socket): string {
  const { servername } = socket as Partial<Pick<TLSSocket & { servername: string | false }, 'servername'>>;
  return servername || '';
}

function namesOf(socket: Socket): {
  readonly 'ip-addresses'?: readonly string[];
  readonly 'dns-names'?: readonly string[];
} {
  let certificate: X509Certificate | undefined;
  if ('getPeerX509Certificate' in socket) certificate = (socket as TLSSocket).getPeerX509Certificate();
  if (certificate === undefined) return {};
  const { addresses, names } = alternativeNames(certificate);
  return { 'ip-addresses': addresses, 'dns-names': names };
}
