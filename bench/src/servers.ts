import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  freePort,
  launch,
  type MemberOptions,
  prepareCluster,
  removeScratchDir,
  serverProgram,
} from '@quorate/harness';
import { readUsage, type Usage } from './process-usage.ts';

/** The floor is the minimal program in `floor/`. `before` is the program {@link beforeCommand}. */
export type ServerKind = 'etcd' | 'quorate' | 'floor' | 'before';

/** The command `quorate` of another build, which then runs in the same rounds. It may be empty. */
export const beforeCommand = process.env.QUORATE_BEFORE ?? '';

const builtEtcd = serverProgram('etcd37');
/** The etcd that the conformance suites have built, or else the one on the PATH. */
export const etcdCommand = builtEtcd.found ? builtEtcd.command : 'etcd';

const programs = {
  etcd: { command: etcdCommand },
  quorate: {},
  before: { command: beforeCommand, commandArgs: [] },
  floor: { command: process.execPath, commandArgs: [fileURLToPath(new URL('floor/main.ts', import.meta.url))] },
};

/** A running server with its own data directory. */
export interface Server {
  readonly kind: ServerKind;
  readonly pid: number;
  readonly port: number;
  readonly url: string;
  /** Serves `/health` and `/metrics` without TLS. */
  readonly metricsUrl: string;
  /** The time from the start of the process to its first response, in milliseconds. */
  readonly startMs: number;
  /** The certificate that clients must trust, if the server uses TLS. */
  readonly authorityFile: string | undefined;
  readonly databaseFile: string;
  usage(): Usage;
  /** Returns the resident memory in bytes. */
  residentBytes(): number;
  /** Stops the server (SIGTERM) and starts it again with the same directory, after `whileDown`. */
  restart(whileDown?: () => Promise<void>): Promise<Server>;
  /** Kills the server (SIGKILL) and starts it again with the same directory. */
  restartAfterKill(): Promise<Server>;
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
  readonly flags?: readonly string[];
  /** Returns a new directory for a member, which its stop removes. The default is a temporary directory. */
  readonly directoryOf?: (member: number) => string;
}

/** Starts a cluster of one member. */
export async function startServer(kind: ServerKind, options: ServerOptions): Promise<Server> {
  return start(kind, (await prepare(kind, 1, options))[0] as MemberOptions);
}

/** Starts a member on the data directory that `restore` creates. */
export async function startRestored(kind: ServerKind, restore: (dataDir: string) => Promise<void>): Promise<Server> {
  const member = (await prepare(kind, 1, { isSecure: false }))[0] as MemberOptions;
  await restore(member.dataDir);
  return start(kind, member);
}

/** The members of a cluster on this machine, the leader first. */
export interface ServerCluster {
  readonly members: readonly Server[];
  stop(): Promise<void>;
}

/** Starts a cluster of `size` members. */
export async function startCluster(kind: ServerKind, size: number, options: ServerOptions): Promise<ServerCluster> {
  const members = await Promise.all((await prepare(kind, size, options)).map((member) => start(kind, member)));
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

async function prepare(kind: ServerKind, size: number, options: ServerOptions): Promise<MemberOptions[]> {
  const { isSecure, flags = [], directoryOf } = options;
  const scheme = isSecure ? 'https' : 'http';
  const kinds = new Array(size).fill(kind === 'etcd' ? 'etcd37' : 'quorate');
  const members = await prepareCluster(kinds, {
    ...programs[kind],
    clientScheme: scheme,
    peerScheme: scheme,
    extraArgs: flags,
  });
  return members.map((member, i) =>
    directoryOf === undefined ? member : { ...member, dataDir: `${directoryOf(i)}/data` },
  );
}

async function start(kind: ServerKind, member: MemberOptions): Promise<Server> {
  const isSecure = member.clientScheme === 'https';
  const directory = dirname(member.dataDir);
  // Each start has a new port, so that no client of the previous process connects.
  const port = await freePort();
  const metricsUrl = `http://127.0.0.1:${isSecure ? await freePort() : port}`;
  const tlsArgs = isSecure ? ['--auto-tls', '--peer-auto-tls', `--listen-metrics-urls=${metricsUrl}`] : [];
  const startedAt = performance.now();
  const server = await launch({
    ...member,
    clientPort: port,
    extraArgs: ['--quota-backend-bytes=68719476736', '--log-level=warn', ...tlsArgs, ...(member.extraArgs ?? [])],
    logFile: `${directory}/log`,
    healthUrl: metricsUrl,
    startTimeoutMs: 900_000,
    pollMs: 5,
  });
  return {
    kind,
    pid: server.child.pid,
    port,
    url: server.clientUrl,
    metricsUrl,
    authorityFile: isSecure ? `${member.dataDir}/fixtures/client/cert.pem` : undefined,
    databaseFile: `${member.dataDir}/${kind === 'floor' ? 'db' : 'member/snap/db'}`,
    startMs: performance.now() - startedAt,
    usage: () => readUsage(server.child.pid),
    residentBytes: () => residentBytes(server.child.pid),
    restart: async (whileDown) => {
      await server.stop();
      await whileDown?.();
      return start(kind, member);
    },
    restartAfterKill: () => server.kill().then(() => start(kind, member)),
    stop: () => server.stop().then(() => removeScratchDir(directory)),
  };
}

function residentBytes(pid: number): number {
  const match = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(match?.[1] ?? 0) * 1024;
}
