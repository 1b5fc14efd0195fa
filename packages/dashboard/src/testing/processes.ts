import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@quorate/testing/network';
import type { Cluster, Member } from './cluster-types.ts';

/** The command of this project. */
export const quorate: string = fileURLToPath(new URL('../../../cli/bin/quorate', import.meta.url));

const logCharactersMax = 100_000;

/** Starts a program and waits until its output matches. @returns the match */
export async function startProgram(
  command: string,
  args: readonly string[],
  ready: RegExp,
): Promise<{ readonly child: ChildProcess; readonly match: RegExpExecArray }> {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const match = await new Promise<RegExpExecArray>((resolve, reject) => {
    let log = '';
    const read = (chunk: Buffer) => {
      log = (log + chunk.toString()).slice(-logCharactersMax);
      const found = ready.exec(log);
      if (found !== null) resolve(found);
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.once('error', reject);
    child.once('exit', () => reject(new Error(`${command} has ended:\n${log}`)));
  });
  return { child, match };
}

export async function stopProgram(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill(signal);
  await exited;
}

export interface DashboardCommand {
  readonly url: string;
  /** Returns what the command has written to its standard error. */
  log(): string;
  stop(): Promise<void>;
}

/** Runs `quorate dashboard` for a cluster. */
export async function startDashboardCommand(
  endpoints: readonly string[],
  flags: readonly string[] = [],
): Promise<DashboardCommand> {
  const args = ['dashboard', `--endpoints=${endpoints.join(',')}`, '--listen-addr=127.0.0.1:0', ...flags];
  const { child, match } = await startProgram(quorate, args, /is ready on (http:\S+)dashboard\//);
  let log = '';
  child.stderr?.on('data', (chunk) => {
    log += chunk;
  });
  return { url: match[1] ?? '', log: () => log, stop: () => stopProgram(child, 'SIGTERM') };
}

type Flags = Readonly<Record<string, string | number | boolean>>;

class MemberProcess implements Member {
  readonly name: string;
  readonly endpoint: string;
  private readonly command: string;
  private readonly args: readonly string[];
  private child: ChildProcess | undefined;

  constructor(command: string, name: string, endpoint: string, peerUrl: string, flags: Flags) {
    this.name = name;
    this.endpoint = endpoint;
    this.command = command;
    const own = {
      name,
      'listen-client-urls': endpoint,
      'advertise-client-urls': endpoint,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      logger: 'zap',
    };
    this.args = Object.entries({ ...own, ...flags }).map(([flag, value]) => `--${flag}=${value}`);
  }

  async start(): Promise<void> {
    ({ child: this.child } = await startProgram(this.command, this.args, /serving client traffic/));
  }

  kill(): Promise<void> {
    return stopProgram(this.child, 'SIGKILL');
  }
}

export interface ProcessClusterOptions {
  /** The program of the members: `quorate`, or an etcd. */
  readonly command: string;
  readonly members?: number;
  readonly flags?: Flags;
  /** Clients connect with TLS. The members make their certificates. */
  readonly isSecure?: boolean;
}

export interface ProcessCluster extends Cluster {
  /** Starts one more member. The cluster must know it already, by its peer address and without a name. */
  join(name: string, peerUrl: string): Promise<void>;
}

/** Starts a cluster whose members are processes. */
export async function startProcessCluster({
  command,
  members: count = 1,
  flags = {},
  isSecure = false,
}: ProcessClusterOptions): Promise<ProcessCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-dashboard-'));
  const ports = await freePorts(2 * count);
  const peerUrls = new Map<string, string>();
  for (let i = 1; i <= count; i++) peerUrls.set(`member-${i}`, `http://127.0.0.1:${ports[count + i - 1]}`);
  const create = (name: string, port: number | undefined, state: 'new' | 'existing') =>
    new MemberProcess(command, name, `${isSecure ? 'https' : 'http'}://127.0.0.1:${port}`, peerUrls.get(name) ?? '', {
      'data-dir': join(folder, name),
      'initial-cluster': [...peerUrls].map(([one, peerUrl]) => `${one}=${peerUrl}`).join(','),
      'initial-cluster-state': state,
      ...(isSecure ? { 'auto-tls': true } : {}),
      ...flags,
    });
  const members = [...peerUrls.keys()].map((name, index) => create(name, ports[index], 'new'));
  const stop = async () => {
    await Promise.all(members.map((member) => member.kill()));
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    await Promise.all(members.map((member) => member.start()));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    members,
    endpoints: members.map(({ endpoint }) => endpoint),
    async join(name, peerUrl) {
      peerUrls.set(name, peerUrl);
      const member = create(name, (await freePorts(1))[0], 'existing');
      members.push(member);
      await member.start();
    },
    stop,
  };
}
