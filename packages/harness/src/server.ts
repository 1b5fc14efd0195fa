import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@quorate/testing/network';
import { Child } from './process.ts';
import { type Program, type ServerKind, serverProgram } from './programs.ts';
import { sleep, waitUntil } from './wait.ts';

/** The membership flags of a server. */
export interface Membership {
  readonly name: string;
  /** The URL for the other members, which may belong to a proxy. */
  readonly peerUrl: string;
  /** `name=url,name=url,…` */
  readonly initialCluster: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly token: string;
}

export interface LaunchOptions {
  readonly kind: ServerKind;
  /** The path of another build, which runs instead of the program of that kind. */
  readonly command?: string | undefined;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Without it the server is the only member of its own cluster. */
  readonly membership?: Membership;
  /** The flags that select the cluster, instead of a new one with a single member. */
  readonly bootstrapArgs?: readonly string[];
  readonly extraArgs?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly startTimeoutMs?: number;
}

const START_TIMEOUT_MS = 30_000;
const STOP_TIMEOUT_MS = 15_000;
const running = new Set<RunningServer>();
const scratchDirs = new Set<string>();

/** A server process: the real etcd or the server under test, started with the flags of etcd. */
export class RunningServer {
  readonly kind: ServerKind;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly child: Child;

  constructor(options: LaunchOptions, child: Child) {
    this.kind = options.kind;
    this.dataDir = options.dataDir;
    this.clientPort = options.clientPort;
    this.peerPort = options.peerPort;
    this.child = child;
    running.add(this);
  }

  /** The address as host:port, as etcdctl accepts it in --endpoints. */
  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`;
  }

  get clientUrl(): string {
    return `http://${this.endpoint}`;
  }

  /** Returns the last log lines, for failure reports. */
  logTail(lines = 15): string {
    return `${this.child.stdout}${this.child.stderr}`.trimEnd().split('\n').slice(-lines).join('\n');
  }

  async stop(): Promise<number | string> {
    this.child.signal('SIGTERM');
    const ended = await Promise.race([this.child.exited, sleep(STOP_TIMEOUT_MS).then(() => undefined)]);
    if (ended === undefined) this.child.signal('SIGKILL');
    const exit = await this.child.exited;
    running.delete(this);
    return exit;
  }

  /** Kills the process with kill -9. */
  async kill(): Promise<void> {
    this.child.signal('SIGKILL');
    await this.child.exited;
    running.delete(this);
  }
}

async function isHealthy(port: number): Promise<boolean> {
  try {
    const response = await fetch(`http://127.0.0.1:${port}/health`, { signal: AbortSignal.timeout(2000) });
    await response.arrayBuffer();
    return response.status === 200;
  } catch {
    return false;
  }
}

function membershipArgs(membership: Membership): string[] {
  return [
    `--name=${membership.name}`,
    `--initial-advertise-peer-urls=${membership.peerUrl}`,
    `--initial-cluster=${membership.initialCluster}`,
    `--initial-cluster-state=${membership.initialClusterState}`,
    `--initial-cluster-token=${membership.token}`,
  ];
}

/** Starts a server without waiting until it serves. */
export function spawnServer(options: LaunchOptions): RunningServer {
  const { command, kind } = options;
  const program: Program = command === undefined ? serverProgram(kind) : { found: true, command, args: [] };
  if (!program.found) throw new Error(program.reason);
  const client = `http://127.0.0.1:${options.clientPort}`;
  const peer = `http://127.0.0.1:${options.peerPort}`;
  const single = ['--name=node1', `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=node1=${peer}`];
  const args = [
    ...program.args,
    `--data-dir=${options.dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    ...(options.bootstrapArgs ?? (options.membership === undefined ? single : membershipArgs(options.membership))),
    ...(options.extraArgs ?? []),
  ];
  const child = new Child(program.command, args, { env: options.env });
  return new RunningServer(options, child);
}

/** Starts a server and kills it with kill -9 after a time, whether it serves or not. */
export async function startAndKill(options: LaunchOptions, afterMs: number): Promise<void> {
  const server = spawnServer(options);
  await sleep(afterMs);
  await server.kill();
}

/** Starts a server and waits until it serves clients. Throws an error with the last log lines if it does not. */
export async function launch(options: LaunchOptions): Promise<RunningServer> {
  const server = spawnServer(options);
  try {
    await waitUntil(`${options.kind} to serve`, options.startTimeoutMs ?? START_TIMEOUT_MS, async () => {
      if (server.child.exit !== undefined)
        throw new Error(`${options.kind} exited (${server.child.exit}) while starting`);
      return isHealthy(options.clientPort);
    });
  } catch (error) {
    await server.kill();
    throw new Error(`${error instanceof Error ? error.message : error}\n${server.logTail()}`);
  }
  return server;
}

/** Creates a directory below the system's temporary directory. The end of the run removes it. */
export function scratchDir(purpose: string): string {
  const directory = mkdtempSync(join(tmpdir(), `quorate-conformance-${purpose}-`));
  scratchDirs.add(directory);
  return directory;
}

export function removeScratchDir(directory: string): void {
  rmSync(directory, { recursive: true, force: true });
  scratchDirs.delete(directory);
}

/** Starts a server with free ports and a new data directory below `parent`. */
export async function launchFresh(
  kind: ServerKind,
  parent: string,
  extraArgs: readonly string[] = [],
): Promise<RunningServer> {
  const [clientPort, peerPort] = await freePorts(2);
  if (clientPort === undefined || peerPort === undefined) throw new Error('no free ports');
  mkdirSync(parent, { recursive: true });
  const dataDir = mkdtempSync(join(parent, `${kind}-`));
  return launch({ kind, dataDir, clientPort, peerPort, extraArgs });
}

/** Kills all running servers and removes the scratch directories. The process calls it once, at its end. */
export function cleanUp(keepFiles: boolean): void {
  for (const server of running) server.child.signal('SIGKILL');
  running.clear();
  for (const directory of scratchDirs) {
    if (keepFiles) console.log(`kept ${directory}`);
    else rmSync(directory, { recursive: true, force: true });
  }
  scratchDirs.clear();
}
