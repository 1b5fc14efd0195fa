import { waitUntil } from '@quorate/testing/network';
import { Child, type RunOptions } from './process.ts';
import { type Program, type ServerKind, serverProgram } from './programs.ts';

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

export interface LaunchOptions extends Pick<RunOptions, 'cwd' | 'env' | 'isEnvComplete' | 'logFile'> {
  readonly kind: ServerKind;
  /** The path of another build, which runs instead of the program of that kind. */
  readonly command?: string | undefined;
  /** The first arguments of `command`. */
  readonly commandArgs?: readonly string[];
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The scheme of the client URL; the default is http. A membership with https has that scheme for peers. */
  readonly clientScheme?: 'http' | 'https';
  /** Without it the server is the only member of its own cluster. */
  readonly membership?: Membership;
  /** The flags that select the cluster, instead of a new one with a single member. */
  readonly bootstrapArgs?: readonly string[];
  readonly extraArgs?: readonly string[];
  /** The URL without TLS that serves `/health`; the default is the client URL. */
  readonly healthUrl?: string;
  readonly startTimeoutMs?: number;
  /** The time between two health checks during the start. */
  readonly pollMs?: number;
}

const START_TIMEOUT_MS = 30_000;

/** A server process: the real etcd or the server under test, started with the flags of etcd. */
export class RunningServer {
  readonly kind: ServerKind;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly child: Child;
  readonly options: LaunchOptions;

  constructor(options: LaunchOptions, child: Child) {
    this.kind = options.kind;
    this.dataDir = options.dataDir;
    this.clientPort = options.clientPort;
    this.peerPort = options.peerPort;
    this.child = child;
    this.options = options;
  }

  /** The address as host:port, as etcdctl accepts it in --endpoints. */
  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`;
  }

  get clientUrl(): string {
    return `${this.options.clientScheme ?? 'http'}://${this.endpoint}`;
  }

  /** Returns the last log lines, for failure reports. */
  logTail(lines = 15): string {
    return this.child.log.trimEnd().split('\n').slice(-lines).join('\n');
  }

  /** Returns whether the server serves a linearizable read. */
  async isHealthy(): Promise<boolean> {
    try {
      const url = `${this.options.healthUrl ?? this.clientUrl}/health`;
      const response = await fetch(url, { signal: AbortSignal.timeout(2000) });
      return (await response.text()).includes('true') && response.status === 200;
    } catch {
      return false;
    }
  }

  /** Waits until the server serves clients. Otherwise kills the server and throws an error with its last log lines. */
  async waitHealthy(): Promise<void> {
    const { kind, startTimeoutMs = START_TIMEOUT_MS, pollMs } = this.options;
    const serves = (): Promise<boolean> => {
      if (this.child.exit !== undefined) throw new Error(`${kind} exited (${this.child.exit}) while starting`);
      return this.isHealthy();
    };
    await waitUntil(`${kind} to serve`, startTimeoutMs, serves, pollMs).catch(async (error: Error) => {
      await this.kill();
      throw new Error(`${error.message}\n${this.logTail()}`);
    });
  }

  /** Calls a method of the JSON gateway, such as `kv/put`. Throws an error unless the call succeeds. */
  async post<Result = Record<string, unknown>>(method: string, request: object): Promise<Result> {
    const init = { method: 'POST', body: JSON.stringify(request), signal: AbortSignal.timeout(15_000) };
    const response = await fetch(`${this.clientUrl}/v3/${method}`, init);
    if (response.status !== 200) throw new Error(`${method}: ${response.status} ${await response.text()}`);
    return (await response.json()) as Result;
  }

  async put(key: string, value: string): Promise<void> {
    await this.post('kv/put', { key: btoa(key), value: btoa(value) });
  }

  async get(key: string, options: { readonly serializable?: boolean } = {}): Promise<string | undefined> {
    const { kvs } = await this.post<{ kvs?: [{ value?: string }] }>('kv/range', { key: btoa(key), ...options });
    return kvs && atob(kvs[0].value ?? '');
  }

  stop(): Promise<number | string> {
    return this.child.stop();
  }

  /** Kills the process with kill -9. */
  async kill(): Promise<void> {
    await this.child.stop('SIGKILL');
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
  const { command, commandArgs = [], kind, membership } = options;
  const program: Program = command === undefined ? serverProgram(kind) : { found: true, command, args: commandArgs };
  if (!program.found) throw new Error(program.reason);
  const client = `${options.clientScheme ?? 'http'}://127.0.0.1:${options.clientPort}`;
  const peer = `${membership?.peerUrl.startsWith('https:') ? 'https' : 'http'}://127.0.0.1:${options.peerPort}`;
  const single = ['--name=node1', `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=node1=${peer}`];
  const args = [
    ...program.args,
    `--data-dir=${options.dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    ...(options.bootstrapArgs ?? (membership === undefined ? single : membershipArgs(membership))),
    ...(options.extraArgs ?? []),
  ];
  return new RunningServer(options, new Child(program.command, args, { ...options, isQuorate: kind === 'quorate' }));
}
