import { rmSync } from 'node:fs';
import { type Child, type Membership, type RunningServer, type ServerKind, spawnServer } from '@quorate/harness';
import { type CallResult, Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import { waitFor } from './wait-for.ts';

/** The status that a member reports, which may be outdated. */
export interface MemberStatus {
  /** IDs are decimal, as in all messages; '0' means that there is no leader. */
  readonly memberId: string;
  readonly leaderId: string;
  readonly term: number;
  readonly revision: number;
  readonly appliedIndex: number;
  readonly isLearner: boolean;
}

export interface MemberConfig {
  readonly name: string;
  readonly kind: ServerKind;
  readonly dataDir: string;
  readonly clientPort: number;
  /** The port on which the member listens for peers. */
  readonly peerPort: number;
  /** The peer URL that the member advertises; the URL of a proxy when there is one. */
  readonly peerUrl: string;
  /** All processes of the member append their output to this file. */
  readonly logFile?: string | undefined;
}

const PROBE_TIMEOUT_MS = 1000;
const METRICS_TIMEOUT_MS = 10_000;

/** A member of a cluster, with its current process. A restart replaces the process. */
export class ClusterMember {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly connection: Connection;
  /** The server kind. It can change, because a server of another kind can continue with the same data directory. */
  kind: ServerKind;
  /** The decimal ID; empty until it is known. */
  id = '';
  server: RunningServer | undefined;
  /**
   * The flags of the next start, besides those for the name, the directory and the addresses. A later flag overrides an
   * earlier one.
   */
  flags: readonly string[] = [];
  /** The path of another build to run. */
  command: string | undefined;
  private readonly logFile: string | undefined;
  private membershipFlags: readonly string[] = [];

  constructor(config: MemberConfig) {
    this.name = config.name;
    this.kind = config.kind;
    this.clientPort = config.clientPort;
    this.peerPort = config.peerPort;
    this.peerUrl = config.peerUrl;
    this.dataDir = config.dataDir;
    this.logFile = config.logFile;
    this.connection = new Connection(this.endpoint);
  }

  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`;
  }

  get isRunning(): boolean {
    return this.server !== undefined && this.server.child.exit === undefined;
  }

  /** The current or the last process. */
  get child(): Child {
    if (this.server === undefined) throw new Error(`${this.name} has never started`);
    return this.server.child;
  }

  /** Starts a process for the first time, or again with other flags. */
  launch(membership: Omit<Membership, 'name' | 'peerUrl'>, flags: readonly string[]): void {
    this.membershipFlags = [
      `--initial-cluster=${membership.initialCluster}`,
      `--initial-cluster-state=${membership.initialClusterState}`,
      `--initial-cluster-token=${membership.token}`,
    ];
    this.flags = flags;
    this.start();
  }

  /** @param moreFlags apply only to this start */
  start(...moreFlags: readonly string[]): void {
    const { kind, command, dataDir, clientPort, peerPort, logFile } = this;
    const bootstrapArgs = this.argsOfStart(moreFlags);
    this.server = spawnServer({ kind, command, dataDir, clientPort, peerPort, bootstrapArgs, logFile });
  }

  protected argsOfStart(moreFlags: readonly string[]): string[] {
    const own = [`--name=${this.name}`, `--initial-advertise-peer-urls=${this.peerUrl}`];
    return [...own, ...this.membershipFlags, ...this.flags, ...moreFlags];
  }

  /** Kills the process with kill -9. */
  async kill(): Promise<void> {
    await this.server?.kill();
  }

  async stop(): Promise<void> {
    await this.server?.stop();
  }

  removeData(): void {
    rmSync(this.dataDir, { recursive: true, force: true });
  }

  call(method: string, request: Message, timeoutMs = PROBE_TIMEOUT_MS): Promise<CallResult> {
    return this.connection.unary(method, request, { timeoutMs });
  }

  /** Repeats a read until it succeeds, and returns the response. */
  waitForRange(what: string, request: Message, timeoutMs: number, callTimeoutMs?: number): Promise<Message> {
    return waitFor(what, timeoutMs, async () => {
      const result = await this.call('KV.Range', request, callTimeoutMs);
      return result.ok ? result.message : undefined;
    });
  }

  async status(): Promise<MemberStatus | undefined> {
    if (!this.isRunning) return undefined;
    const result = await this.call('Maintenance.Status', {});
    if (!result.ok) return undefined;
    const header = result.message.header as Message;
    return {
      memberId: String(header.member_id),
      leaderId: String(result.message.leader),
      term: Number(header.raft_term),
      revision: Number(header.revision),
      appliedIndex: Number(result.message.raftAppliedIndex),
      isLearner: result.message.isLearner === true,
    };
  }

  /** Returns whether the member serves a linearizable read. A learner is healthy when it knows a leader. */
  async isHealthy(): Promise<boolean> {
    const status = await this.status();
    if (status === undefined || status.leaderId === '0') return false;
    if (status.isLearner) return true;
    const read = await this.call('KV.Range', { key: Buffer.from('health') });
    return read.ok || read.code === 'PERMISSION_DENIED';
  }

  /** Returns the cluster version that the member knows. */
  async clusterVersion(): Promise<string> {
    const response = await fetch(`http://${this.endpoint}/version`);
    const { etcdcluster } = (await response.json()) as { readonly etcdcluster: string };
    return etcdcluster;
  }

  /** Returns the value of the first series of /metrics that matches, or undefined. `name` may include the labels. */
  async metric(name: string): Promise<number | undefined> {
    const response = await fetch(`http://${this.endpoint}/metrics`, {
      signal: AbortSignal.timeout(METRICS_TIMEOUT_MS),
    });
    const isMatch = (text: string) => text.startsWith(`${name} `) || text.startsWith(`${name}{`);
    const line = (await response.text()).split('\n').find(isMatch);
    return line === undefined ? undefined : Number(line.slice(line.lastIndexOf(' ')));
  }

  logTail(lines = 12): string {
    const state = this.isRunning ? 'running' : `exited (${this.server?.child.exit ?? 'never started'})`;
    return `-- ${this.name} (${this.kind}) ${state}\n${this.server?.logTail(lines) ?? ''}`;
  }
}
