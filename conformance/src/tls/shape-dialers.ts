import { join } from 'node:path';
import { connect } from '@quorate/client';
import {
  Child,
  freePort,
  launch,
  type Program,
  prepareServer,
  type ServerKind,
  scratchDir,
  serverProgram,
  spawnServer,
  type ToolVersion,
  toolProgram,
} from '@quorate/harness';
import { startReplica } from '@quorate/replica';
import type { LeafFiles } from './certificates.ts';

/** The files of a program that verifies certificates. */
export interface VerifierFiles extends LeafFiles {
  readonly ca: string;
}

export interface Running {
  stop(): Promise<unknown>;
}

/** A program that connects to servers and verifies their certificates. */
export interface Dialer {
  readonly name: string;
  readonly verifier: 'etcd' | 'quorate';
  /** Each server needs its own process, so the program gets only a sample of the shapes. */
  readonly takesOneUrl?: true;
  start(urls: readonly string[], files: VerifierFiles): Promise<Running>;
}

export const verifierOf = (kind: ServerKind): Dialer['verifier'] => (kind === 'quorate' ? 'quorate' : 'etcd');

/** A timeout would look like a rejection, so all timeouts are longer than a run. */
const timeoutMs = 120_000;

function spawn(program: Program, args: readonly string[], env: Record<string, string> = {}): Child {
  if (!program.found) throw new Error(program.reason);
  return new Child(program.command, [...program.args, ...args], { env });
}

const killable = (child: Child): Running => ({ stop: () => child.stop('SIGKILL') });

export const peerArgs = ({ ca, cert, key }: VerifierFiles): string[] => [
  `--peer-trusted-ca-file=${ca}`,
  `--peer-cert-file=${cert}`,
  `--peer-key-file=${key}`,
];

function tool(version: ToolVersion): Dialer {
  const timeouts = [`--dial-timeout=${timeoutMs}ms`, `--command-timeout=${timeoutMs}ms`];
  return {
    name: version === 'quorate' ? 'quorate ctl' : `etcdctl ${version}`,
    verifier: version === 'quorate' ? 'quorate' : 'etcd',
    start: async (urls, { ca }) =>
      killable(
        spawn(toolProgram('etcdctl', version), [
          `--endpoints=${urls.join(',')}`,
          `--cacert=${ca}`,
          ...timeouts,
          'endpoint',
          'health',
        ]),
      ),
  };
}

/** The servers are the other members of a new cluster. */
function member(kind: ServerKind): Dialer {
  return {
    name: `a member of ${kind}`,
    verifier: verifierOf(kind),
    async start(urls, files) {
      const options = await prepareServer(kind, { extraArgs: peerArgs(files) });
      const peerUrl = `https://127.0.0.1:${options.peerPort}`;
      const initialCluster = [peerUrl, ...urls].map((url, i) => `m${i}=${url}`).join(',');
      const membership = { name: 'm0', peerUrl, initialCluster, initialClusterState: 'new', token: 'shapes' } as const;
      return killable(spawnServer({ ...options, membership }).child);
    },
  };
}

/** The server is the member's discovery service. Its authority is in a file, or among those of the system. */
function discovery(kind: ServerKind, source: 'a CA file' | 'the CAs of the system'): Dialer {
  return {
    name: `the discovery of ${kind} with ${source}`,
    verifier: verifierOf(kind),
    takesOneUrl: true,
    async start([url], { ca }) {
      const options = await prepareServer(
        kind,
        source === 'a CA file' ? { extraArgs: [`--discovery-cacert=${ca}`] } : { env: { SSL_CERT_FILE: ca } },
      );
      const bootstrapArgs = [
        `--initial-advertise-peer-urls=http://127.0.0.1:${options.peerPort}`,
        ...['--discovery-token=shapes', `--discovery-endpoints=${url}`, '--discovery-insecure-transport=false'],
        `--discovery-dial-timeout=${timeoutMs}ms`,
      ];
      return killable(spawnServer({ ...options, bootstrapArgs }).child);
    },
  };
}

/** Starts a command that connects to the server at the latest when somebody requests a page from the command. */
function forwarder(command: readonly string[], path: string): Dialer {
  return {
    name: `quorate ${command[0]}`,
    verifier: 'quorate',
    takesOneUrl: true,
    async start([url], { ca }) {
      const address = `127.0.0.1:${await freePort()}`;
      const child = spawn(serverProgram('quorate'), [
        ...command,
        `--endpoints=${url}`,
        `--cacert=${ca}`,
        `--listen-addr=${address}`,
      ]);
      const requests = setInterval(() => fetch(`http://${address}${path}`).catch(() => {}), 100);
      return {
        stop() {
          clearInterval(requests);
          return child.stop('SIGKILL');
        },
      };
    },
  };
}

const clientLibrary: Dialer = {
  name: 'the client library',
  verifier: 'quorate',
  async start(urls, { ca }) {
    const clients = urls.map((url) => connect(url, { tls: { ca }, connectTimeoutMs: timeoutMs, timeoutMs }));
    for (const client of clients) client.get('key').catch(() => {});
    return { stop: () => Promise.all(clients.map((client) => client.close())) };
  },
};

const replicaLibrary: Dialer = {
  name: 'the replica library',
  verifier: 'quorate',
  takesOneUrl: true,
  async start([url = ''], { ca, cert, key }) {
    return startReplica({
      id: 1,
      peers: { 1: `https://127.0.0.1:${await freePort()}`, 2: url },
      dataDir: join(scratchDir('replica'), 'data'),
      machine: { apply: () => 0, snapshot: () => 0, restore: () => {} },
      tls: { caFile: ca, certFile: cert, keyFile: key },
    });
  },
};

const backupJob: Dialer = {
  name: 'quorate backup run',
  verifier: 'quorate',
  takesOneUrl: true,
  start: async ([url], { ca }) =>
    killable(
      spawn(serverProgram('quorate'), [
        'backup',
        'run',
        `--to=${scratchDir('backup')}`,
        `--endpoints=${url}`,
        `--cacert=${ca}`,
      ]),
    ),
};

/** The server is the destination of a mirror, and its authority is among those of the system. */
function mirror(version: ToolVersion): Dialer {
  const { name, verifier } = tool(version);
  return {
    name: `${name} make-mirror`,
    verifier,
    takesOneUrl: true,
    async start([url = ''], { ca }) {
      const source = await launch(await prepareServer('etcd37'));
      await source.put('key', 'value');
      const args = [`--endpoints=${source.clientUrl}`, 'make-mirror', '--dest-insecure-transport=false', url];
      const child = spawn(toolProgram('etcdctl', version), args, { SSL_CERT_FILE: ca });
      return { stop: () => Promise.all([child.stop('SIGKILL'), source.kill()]) };
    },
  };
}

/** Returns the programs of etcd 3.7 or of Quorate that verify servers. */
export function dialersOf(kind: ServerKind): Dialer[] {
  const version = kind === 'quorate' ? 'quorate' : '3.7';
  const common = [
    tool(version),
    mirror(version),
    member(kind),
    discovery(kind, 'a CA file'),
    discovery(kind, 'the CAs of the system'),
  ];
  if (kind !== 'quorate') return common;
  return [
    ...common,
    clientLibrary,
    replicaLibrary,
    backupJob,
    forwarder(['grpc-proxy', 'start'], '/health'),
    forwarder(['dashboard'], '/version'),
  ];
}
