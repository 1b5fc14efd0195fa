import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import {
  bboltProgram,
  Child,
  type Program,
  type RunOptions,
  type RunResult,
  run,
  type ServerKind,
  serverProgram,
  sleep,
  type ToolVersion,
  toolProgram,
  waitUntil,
} from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';
import { type Identity, maskText, sortLines } from './mask.ts';
import type {
  EndStep,
  InputStep,
  Mask,
  MemberAction,
  MemberStep,
  RunStep,
  Setup,
  StartStep,
  WaitStep,
} from './parse.ts';

/** One of the two sides that a suite compares: a server, and the tools that talk to it. */
export interface Side {
  readonly server: ServerKind;
  readonly tools: ToolVersion;
  /** Masks for all steps. */
  readonly masks?: readonly Mask[];
}

/** The masked output of one step on one server. */
export interface Outcome {
  readonly output: string;
  readonly exit: number | string;
}

/** `check perf` takes a minute. */
const RUN_TIMEOUT_MS = 90_000;
const BACKGROUND_TIMEOUT_MS = 10_000;
const NO_OUTPUT: Outcome = { output: '', exit: 0 };

function countLines(text: string): number {
  return text.split('\n').length - 1;
}

function formatOutput(exit: number | string, stdout: string, stderr: string): string {
  const ending = stdout === '' || stdout.endsWith('\n') ? '' : '<no newline>\n';
  return `exit ${exit}\n--- stdout\n${stdout}${ending}--- stderr\n${stderr}`;
}

/** The number of prepared members that may join the cluster. */
const JOINING_MEMBERS = 3;
const RETRY_MS_MAX = 30_000;
const RETRY_EVERY_MS = 300;
const MEMBER_STATE_MS_MAX = 30_000;

/** Runs steps against one server or one cluster, and stores the values that they capture. */
export class StepRunner {
  private readonly cluster: Cluster;
  /** The members by number: the first members of the cluster, then those that may join. */
  private readonly members: readonly ClusterMember[];
  private readonly side: Side;
  private readonly scratch: string;
  private readonly captured = new Map<string, string>();
  private readonly background = new Map<string, Child>();
  private readonly clusterId: bigint;

  private constructor(
    cluster: Cluster,
    members: readonly ClusterMember[],
    side: Side,
    scratch: string,
    clusterId: bigint,
  ) {
    this.cluster = cluster;
    this.members = members;
    this.side = side;
    this.scratch = scratch;
    this.clusterId = clusterId;
  }

  /** Starts the servers and makes the first member the leader. */
  static async start(side: Side, setup: Setup, parent: string): Promise<StepRunner> {
    const { server: kind, tools } = side;
    const directory = mkdtempSync(join(parent, `${kind}-${tools}-`));
    const kinds = Array.from({ length: setup.members }, () => kind);
    const cluster = await Cluster.start({ kinds, directory, extraArgs: () => setup.serverArgs });
    const members = [...cluster.members];
    const [first] = members as [ClusterMember];
    if (setup.members > 1) {
      for (let added = 0; added < JOINING_MEMBERS; added++) members.push(await cluster.prepareMember(kind));
      await cluster.moveLeader(first);
    }
    const scratch = join(directory, 'work');
    mkdirSync(scratch);
    return new StepRunner(cluster, members, side, scratch, await readClusterId(first));
  }

  private memberAt(number: number): ClusterMember {
    const memberAt = this.members[number - 1];
    if (memberAt === undefined) throw new Error(`there is no member ${number}`);
    return memberAt;
  }

  private get identity(): Identity {
    const isSingle = this.members.length === 1;
    const members = this.members.map(({ clientPort, peerPort, dataDir, id }, index) => ({
      suffix: isSingle ? '' : String(index + 1),
      clientPort,
      peerPort,
      dataDir,
      id: id === '' ? undefined : BigInt(id),
    }));
    return { members, scratchDir: this.scratch, clusterId: this.clusterId, captured: this.captured };
  }

  private substitute(text: string): string {
    return text.replace(
      /\$\{([a-zA-Z0-9_]+)(?::([^:}]*):(\d+))?\}/g,
      (whole, name: string, unit?: string, times?: string) => {
        if (name === 'repeat') return (unit ?? '').repeat(Number(times));
        if (name === 'dir') return this.scratch;
        if (name === 'endpoints') return this.cluster.members.map(({ endpoint }) => endpoint).join(',');
        if (name === 'cluster') return this.clusterId.toString(16);
        return this.captured.get(name) ?? this.memberVariable(name) ?? whole;
      },
    );
  }

  /** Returns a variable of a member: `endpoint` belongs to the first one, `endpoint2` to the second. */
  private memberVariable(name: string): string | undefined {
    const [, property, number] = /^([a-zA-Z]+)(\d?)$/.exec(name) ?? [];
    const member = this.members[number === '' ? 0 : Number(number) - 1];
    if (member === undefined) return undefined;
    if (property === 'endpoint') return member.endpoint;
    if (property === 'peerPort') return String(member.peerPort);
    if (property === 'peer') return member.peerUrl;
    if (property === 'name') return member.name;
    if (property === 'member') return member.id === '' ? undefined : BigInt(member.id).toString(16);
    return undefined;
  }

  private command(words: readonly string[]): { command: string; args: string[]; options: RunOptions } {
    const [tool = '', ...rest] = words.map((word) => this.substitute(word));
    const program = toolFor(tool, this.side);
    if (!program.found) throw new Error(program.reason);
    const args = [...program.args, ...rest];
    const env = clientEnvironment(this.memberAt(1), this.side.tools, args);
    return { command: program.command, args, options: { env, cwd: this.scratch } };
  }

  async run(step: RunStep): Promise<Outcome> {
    const deadline = Date.now() + RETRY_MS_MAX;
    let result = await this.runOnce(step);
    while (
      step.retry !== undefined &&
      result.exit !== 0 &&
      result.stderr.includes(step.retry) &&
      Date.now() < deadline
    ) {
      await sleep(RETRY_EVERY_MS);
      result = await this.runOnce(step);
    }
    for (const capture of step.captures) {
      const found = capture.pattern.exec(result.stdout) ?? capture.pattern.exec(result.stderr);
      if (found?.[1] !== undefined) this.captured.set(capture.name, found[1]);
    }
    const masked = (text: string): string => {
      const output = maskText(text, this.identity, [...(this.side.masks ?? []), ...step.masks]);
      return step.sort ? sortLines(output) : output;
    };
    return { output: formatOutput(result.exit, masked(result.stdout), masked(result.stderr)), exit: result.exit };
  }

  private runOnce(step: RunStep): Promise<RunResult> {
    const { command, args, options } = this.command(step.words);
    return run(command, args, { ...options, timeoutMs: RUN_TIMEOUT_MS, stdin: this.substitute(step.stdin) });
  }

  async member(step: MemberStep): Promise<Outcome> {
    const member = this.memberAt(step.member);
    try {
      await this.runAction(step.action, member);
      return NO_OUTPUT;
    } catch (error) {
      return { output: `${errorText(error)}\n${member.logTail(4)}`, exit: 'timeout' };
    }
  }

  private async runAction(action: MemberAction, member: ClusterMember): Promise<void> {
    const until = (property: string, condition: () => boolean | Promise<boolean>): Promise<void> =>
      waitUntil(`${member.name} to be ${property}`, MEMBER_STATE_MS_MAX, condition);
    const serves = async (): Promise<boolean> => (await member.status()) !== undefined;
    switch (action) {
      case 'stop':
        return member.stop();
      case 'kill':
        return member.kill();
      case 'start':
        member.start();
        return until('serving', serves);
      case 'join':
        await this.cluster.join(member);
        return until('serving', serves);
      case 'lead':
        return this.cluster.moveLeader(member);
      case 'healthy':
        return until('healthy', () => member.isHealthy());
      case 'leaderless':
        return until('without a leader', async () => (await member.status())?.leaderId === '0');
      case 'ended':
        void member.child.expectExit();
        return until('ended', () => !member.isRunning);
      default:
        return action satisfies never;
    }
  }

  start(step: StartStep): Outcome {
    const { command, args, options } = this.command(step.words);
    this.background.set(step.name, new Child(command, args, options));
    return NO_OUTPUT;
  }

  input(step: InputStep): Outcome {
    this.get(step.name).process.stdin.write(`${this.substitute(step.input)}\n`);
    return NO_OUTPUT;
  }

  async wait(step: WaitStep): Promise<Outcome> {
    const child = this.get(step.name);
    const isComplete = await child.waitForOutput(() => countLines(child.stdout) >= step.lines, BACKGROUND_TIMEOUT_MS);
    if (isComplete) return NO_OUTPUT;
    const received = maskText(`${child.stdout}--- stderr\n${child.stderr}`, this.identity, step.masks);
    return {
      output: `expected ${step.lines} lines of output, got ${countLines(child.stdout)}:\n${received}`,
      exit: 'timeout',
    };
  }

  async end(step: EndStep): Promise<Outcome> {
    const child = this.get(step.name);
    if (step.signal === undefined) await child.waitForOutput(() => false, BACKGROUND_TIMEOUT_MS);
    else child.signal(step.signal);
    const isTimeout = step.signal === undefined && child.exit === undefined;
    if (isTimeout) child.signal('SIGKILL');
    const exit = isTimeout ? 'timeout' : await child.expectExit();
    this.background.delete(step.name);
    const masked = (text: string): string => maskText(text, this.identity, [...(this.side.masks ?? []), ...step.masks]);
    return { output: formatOutput(exit, masked(child.stdout), masked(child.stderr)), exit };
  }

  private get(name: string): Child {
    const child = this.background.get(name);
    if (child === undefined) throw new Error(`no process with the name ${name} was started`);
    return child;
  }

  async close(): Promise<void> {
    for (const child of this.background.values()) {
      child.signal('SIGKILL');
      await child.exited;
    }
    await this.cluster.stop();
  }
}

function toolFor(tool: string, { server, tools }: Side): Program {
  if (tool === 'etcd') return serverProgram(server);
  if (tool === 'etcdctl' || tool === 'etcdutl') return toolProgram(tool, tools);
  if (tool === 'bbolt') return bboltProgram();
  if (tool === 'sh') return { found: true, command: '/bin/sh', args: [] };
  return { found: false, reason: `steps may run etcd, etcdctl, etcdutl, bbolt and sh, not ${tool}` };
}

function clientEnvironment(member: ClusterMember, client: ToolVersion, args: readonly string[]): NodeJS.ProcessEnv {
  // etcdctl rejects a flag together with its environment variable.
  const hasEndpoints = args.some((arg) => arg.startsWith('--endpoints'));
  const environment: NodeJS.ProcessEnv = hasEndpoints ? {} : { ETCDCTL_ENDPOINTS: member.endpoint };
  // Client 3.7 warns about this variable, which it does not support.
  return client === '3.4' ? { ...environment, ETCDCTL_API: '3' } : environment;
}

async function readClusterId(member: ClusterMember): Promise<bigint> {
  const status = await member.call('Maintenance.Status', {});
  if (!status.ok) throw new Error(`cannot read the id of the cluster: ${status.details}`);
  return BigInt(String((status.message.header as Message).cluster_id));
}
