import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '@quorate/base/testing';
import { readUsage, type Usage } from './process-usage.ts';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** The floor is the minimal program in `floor/`. */
export type ServerKind = 'etcd' | 'quorate' | 'floor';

const builtEtcd = join(root, 'conformance', '.bin', 'etcd37');
/** The etcd that the conformance suites have built, or else the one on the PATH. */
export const etcdCommand = existsSync(builtEtcd) ? builtEtcd : 'etcd';

const commands: Record<ServerKind, readonly [string, ...string[]]> = {
  etcd: [etcdCommand],
  quorate: [join(root, 'bin', 'quorate')],
  floor: [process.execPath, join(root, 'bench', 'dist', 'floor', 'main.js')],
};

/** A running server with its own data directory. */
export interface Server {
  readonly kind: ServerKind;
  readonly port: number;
  readonly url: string;
  /** Serves `/health` and `/metrics` without TLS. */
  readonly metricsUrl: string;
  /** The time from the start of the process to its first response, in milliseconds. */
  readonly startMs: number;
  /** The certificate that clients must trust, if the server uses TLS. */
  readonly authorityFile: string | undefined;
  usage(): Usage;
  /** Returns the resident memory in bytes. */
  residentBytes(): number;
  /** Stops the server (SIGTERM) and starts it again with the same directory, after `whileDown`. */
  restart(whileDown?: () => Promise<void>): Promise<Server>;
  /** Stops the server and removes its directory. */
  stop(): Promise<void>;
}

/** Returns the version line of a program, or undefined when it is not installed. */
export function findProgram(name: string): string | undefined {
  const found = spawnSync(name, ['--version'], { encoding: 'utf8' });
  return found.error ? undefined : found.stdout.split('\n')[0];
}

export interface ServerOptions {
  /** Clients and members use TLS with generated certificates. */
  readonly isSecure: boolean;
}

/** Starts a cluster of one member. */
export async function startServer(kind: ServerKind, options: ServerOptions): Promise<Server> {
  return launch(kind, makeDirectory(kind), { name: 'default', peer: await freePort(), ...options });
}

/** Starts a member on the data directory that `restore` creates. */
export async function startRestored(kind: ServerKind, restore: (dataDir: string) => Promise<void>): Promise<Server> {
  const directory = makeDirectory(kind);
  await restore(`${directory}/data`);
  return launch(kind, directory, { name: 'default', peer: await freePort(), isSecure: false });
}

/** The members of a cluster on this machine, the leader first. */
export interface ServerCluster {
  readonly members: readonly Server[];
  stop(): Promise<void>;
}

/** Starts a cluster of `size` members. */
export async function startCluster(kind: ServerKind, size: number, options: ServerOptions): Promise<ServerCluster> {
  const scheme = options.isSecure ? 'https' : 'http';
  const peers = await Promise.all(Array.from({ length: size }, freePort));
  const cluster = peers.map((port, i) => `m${i}=${scheme}://127.0.0.1:${port}`).join(',');
  const members = await Promise.all(
    peers.map((peer, i) => launch(kind, makeDirectory(kind), { name: `m${i}`, peer, cluster, ...options })),
  );
  const leads = await Promise.all(members.map((member) => isLeader(member.metricsUrl)));
  const ordered = [...members].sort((a, b) => Number(leads[members.indexOf(b)]) - Number(leads[members.indexOf(a)]));
  return {
    members: ordered,
    stop: async () => {
      await Promise.all(members.map((member) => member.stop()));
    },
  };
}

async function isLeader(url: string): Promise<boolean> {
  return /^etcd_server_is_leader 1$/m.test(await (await fetch(`${url}/metrics`)).text());
}

const makeDirectory = (kind: ServerKind): string => mkdtempSync(join(tmpdir(), `quorate-bench-${kind}-`));

interface MemberAddress extends ServerOptions {
  readonly name: string;
  /** The port for the other members. */
  readonly peer: number;
  /** The initial cluster; undefined for a single member. */
  readonly cluster?: string;
}

async function launch(kind: ServerKind, directory: string, address: MemberAddress): Promise<Server> {
  const client = await freePort();
  const { isSecure } = address;
  const scheme = isSecure ? 'https' : 'http';
  const clientUrl = `${scheme}://127.0.0.1:${client}`;
  const peerUrl = `${scheme}://127.0.0.1:${address.peer}`;
  const metricsUrl = isSecure ? `http://127.0.0.1:${await freePort()}` : clientUrl;
  const flags = [
    `--name=${address.name}`,
    `--data-dir=${directory}/data`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${address.cluster ?? `${address.name}=${peerUrl}`}`,
    '--quota-backend-bytes=8589934592',
    '--log-level=warn',
    ...(isSecure ? ['--auto-tls', '--peer-auto-tls', `--listen-metrics-urls=${metricsUrl}`] : []),
  ];
  const log = openSync(`${directory}/log`, 'a');
  const [command, ...words] = commands[kind];
  const startedAt = performance.now();
  const child = spawn(command, [...words, ...flags], { stdio: ['ignore', log, log] });
  closeSync(log);
  let failure: string | undefined;
  child.once('exit', (code, signal) => {
    failure = `exited with ${code ?? signal}`;
  });
  child.once('error', (error) => {
    failure = error.message;
  });
  await waitUntilServing(metricsUrl, () => {
    if (failure !== undefined)
      throw new Error(`${kind} ${failure}:\n${readFileSync(`${directory}/log`, 'utf8').slice(-2000)}`);
  });
  const startMs = performance.now() - startedAt;
  return {
    kind,
    port: client,
    url: clientUrl,
    metricsUrl,
    authorityFile: isSecure ? `${directory}/data/fixtures/client/cert.pem` : undefined,
    startMs,
    usage: () => readUsage(child.pid as number),
    residentBytes: () => residentBytes(child.pid as number),
    restart: async (whileDown) => {
      await stopProcess(child);
      await whileDown?.();
      return launch(kind, directory, address);
    },
    stop: async () => {
      await stopProcess(child);
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Waits until the health check succeeds. It includes a linearizable read. */
async function waitUntilServing(url: string, checkAlive: () => void): Promise<void> {
  const deadline = performance.now() + 300_000;
  for (;;) {
    checkAlive();
    try {
      const response = await fetch(`${url}/health`);
      if (response.ok && (await response.text()).includes('true')) return;
    } catch {
      // The server is not listening yet.
    }
    if (performance.now() > deadline) throw new Error(`${url} does not serve`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

async function stopProcess(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGTERM');
  const killTimer = setTimeout(() => child.kill('SIGKILL'), 20_000);
  await exited;
  clearTimeout(killTimer);
}

function residentBytes(pid: number): number {
  const match = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(match?.[1] ?? 0) * 1024;
}
