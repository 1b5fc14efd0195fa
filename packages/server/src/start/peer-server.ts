import type { Clock, Logger, Metrics } from '@quorate/base';
import {
  identifyingDialer,
  MemberGate,
  makePeerClient,
  makePeerTransport,
  makeWaitingHandler,
  type PeerClient,
  type PeerSource,
  type WaitingPeerSource,
} from '@quorate/rafthttp';
import { listenPeers, NodePeerDialer } from '@quorate/rafthttp/node';
import { noPeers } from '@quorate/replica/core';
import type { TlsMaterial } from '@quorate/tls/node';
import type { MemberConfig } from '../config/config.ts';
import type { PeerNetwork } from '../replica/peer-network.ts';
import { noPeerClient } from '../replica/peer-network.ts';
import { etcdVersion } from '../version.ts';
import { withBoundPorts } from './bound-ports.ts';
import { openPeerTls } from './open-tls.ts';

/** Manages the listeners and connections between members. */
export interface PeerServer {
  readonly client: PeerClient;
  /** The URLs with the ports that were bound. */
  readonly urls: readonly string[];
  readonly tls?: TlsMaterial;
  /**
   * Keeps the users of the client port out of the peer port. It must be called before the member serves.
   * @returns true if the handshake of the peer port accepts their certificates
   */
  excludeClients(clientTls: TlsMaterial | undefined): boolean;
  /** Creates the transport to the other members. `source` is the local member. */
  connect(source: PeerSource): PeerNetwork;
  /** Lets the autopilot answer until {@link serve}. */
  serveWaiting(source: WaitingPeerSource): void;
  /** Starts to serve requests of other members. Until then they wait. */
  serve(): void;
  /** Stops serving other members. Further calls have no effect. */
  close(): Promise<void>;
}

/** The time to connect is an election timeout and this time, as in etcd. */
const dialExtraMs = 1_000;

const withoutPeers: PeerServer = {
  client: noPeerClient,
  urls: [],
  excludeClients: () => false,
  connect: () => noPeers,
  serveWaiting() {},
  serve() {},
  close: () => Promise.resolve(),
};

/**
 * Binds the peer URLs. Without any, the member has no connection to others.
 * @throws CodedError peer/listen, tls/config
 */
export async function openPeerServer(
  deps: { readonly clock: Clock; readonly logger: Logger; readonly metrics: Metrics },
  config: MemberConfig,
  isNewMember: boolean,
): Promise<PeerServer> {
  const { clock, logger, metrics } = deps;
  if (config.listenPeerUrls.length === 0) return withoutPeers;
  const urls = config.listenPeerUrls.map(({ href }) => href);
  logger.info('configuring peer listeners', { 'listen-peer-urls': urls });
  const tls = await openPeerTls(logger, config);
  const secure = tls === undefined ? {} : { tls };
  const listener = await listenPeers(urls, { logger, isNewMember, ...secure });
  const sockets = new NodePeerDialer({ dialTimeoutMs: dialExtraMs + config.electionMs, ...secure });
  let member: PeerSource | undefined;
  const dialer = identifyingDialer(sockets, { text: () => member?.instance?.text() });
  const client = makePeerClient({ clock, dialer });
  let clientTls: TlsMaterial | undefined;
  const admitsClients = () => !namesPeers(config) && tls?.sharesAuthorityWith(clientTls) === true;
  const gate = new MemberGate(
    { clock, logger, client, admitsClients, ownCertificate: () => tls?.dialingOwner },
    { configured: configuredMembers(config), lookupMs: config.electionMs },
  );
  let serve = () => {};
  let closed: Promise<void> | undefined;
  const close = async () => {
    logForEach(logger, listener.urls, 'stopping serving peer traffic');
    await listener.close();
    sockets.close();
    logForEach(logger, listener.urls, 'stopped serving peer traffic');
  };
  return {
    ...secure,
    urls: listener.urls,
    client,
    excludeClients: (given) => {
      clientTls = given;
      return admitsClients();
    },
    connect: (source) => {
      member = source;
      const peerUrls = withBoundPorts(config.advertisePeerUrls, listener.urls).map(({ href }) => href);
      const limits = { stallMs: config.raftReadTimeoutMs, writeStallMs: config.raftWriteTimeoutMs };
      const options = { serverVersion: etcdVersion, peerUrls, limits };
      const transport = makePeerTransport({ clock, logger, metrics, dialer }, options, source, source);
      serve = () => listener.serve(gate.guard(transport.handler, source));
      return transport;
    },
    serveWaiting: (source) => listener.serve(gate.guard(makeWaitingHandler(clock, source))),
    serve: () => {
      serve();
      logForEach(logger, listener.urls, 'serving peer traffic');
    },
    close: () => {
      closed ??= close();
      return closed;
    },
  };
}

function namesPeers({ peerTls }: MemberConfig): boolean {
  return peerTls.allowedCommonNames.length + peerTls.allowedHostnames.length > 0;
}

/** The default of --initial-cluster has the name `default`, so only the URLs count. */
function configuredMembers({ initialCluster, autopilot }: MemberConfig) {
  return [...initialCluster.values(), autopilot?.joinUrls ?? []].map((peerUrls) => ({ name: '', peerUrls }));
}

function logForEach(logger: Logger, urls: readonly string[], message: string): void {
  for (const url of urls) logger.info(message, { address: url.replace(/^[a-z]+:\/\//, '') });
}
