import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type RunResult, run, type ServerKind, type ToolName, toolProgram, waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { initialCluster, MemberGroup } from '../support/member-group.ts';
import { waitFor } from '../support/wait-for.ts';
import { Machine, TIMEOUT_MS } from './machine.ts';

export type Three = [Machine, Machine, Machine];

/** These flags halve etcd's timeouts, because the autopilot measures most of its pauses in election timeouts. */
export const timingFlags = ['--election-timeout=500', '--heartbeat-interval=50'];

/** Returns the flags with which a restore writes the directory of a member. */
export function restoreFlags({ dataDir, name, peerUrl }: ClusterMember, cluster: readonly ClusterMember[]): string[] {
  const own = [`--data-dir=${dataDir}`, `--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`];
  return [...own, initialCluster(cluster)];
}

/** The machines of one scenario. They may belong to several clusters. */
export class Site extends MemberGroup<Machine> {
  /** The kind of the servers that the scenario adds. */
  kind: ServerKind = 'quorate';
  /** Turn the autopilot on, with the join token of this site. */
  readonly autopilotFlags: readonly string[];

  constructor(directory: string) {
    super((config) => new Machine(config), { directory, namePrefix: 'm' });
    this.autopilotFlags = ['--autopilot', this.newJoinToken(), ...timingFlags];
  }

  /** Writes a file with a new token, and returns the flag that names it. */
  newJoinToken(): string {
    const path = join(this.directory, `token-${randomUUID()}`);
    writeFileSync(path, randomUUID());
    return `--join-token-file=${path}`;
  }

  /** Adds a machine, without starting it. */
  async add(...flags: readonly string[]): Promise<Machine> {
    const machine = await this.prepareMember(this.kind);
    machine.flags = flags;
    return machine;
  }

  /** Adds three machines with the flags of one new cluster, without starting them. */
  async addThree(flags = this.autopilotFlags): Promise<Three> {
    const machines: Three = [await this.add(), await this.add(), await this.add()];
    for (const machine of machines) machine.flags = [...flags, initialCluster(machines)];
    return machines;
  }

  /** Starts a cluster of three without the autopilot. */
  async startThree(kind = this.kind): Promise<Three> {
    const machines = await this.addThree(timingFlags);
    for (const machine of machines) machine.kind = kind;
    await startAll(machines);
    return machines;
  }

  /** Starts a cluster of three with the autopilot. */
  async found(...moreFlags: readonly string[]): Promise<Three> {
    const machines = await this.addThree([...this.autopilotFlags, ...moreFlags]);
    await startAll(machines);
    return machines;
  }

  /** Starts a cluster of one with the autopilot, and lets two members join it. */
  async grow(): Promise<Three> {
    const first = await this.add(...this.autopilotFlags);
    await startAll([first]);
    const flags = [...this.autopilotFlags, `--join=${first.peerUrl}`];
    const machines: Three = [first, await this.add(...flags), await this.add(...flags)];
    await startAll(machines);
    return machines;
  }

  override async close(): Promise<void> {
    await super.close();
    for (const { name, log } of this.prepared) writeFileSync(join(this.directory, `${name}.log`), log);
  }
}

/** Starts the machines that do not run, and waits until all form one cluster. */
export async function startAll(machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) if (!machine.isRunning) machine.start();
  await whenWhole(machines);
}

export async function stopAll(machines: readonly Machine[]): Promise<void> {
  await Promise.all(machines.map((machine) => machine.stop()));
}

export async function killAll(machines: readonly Machine[]): Promise<void> {
  await Promise.all(machines.map((machine) => machine.kill()));
}

/** Waits until each machine serves, and lists as many voters as there are machines and no obsolete member. */
export function whenWhole(
  machines: readonly Machine[],
  { timeoutMs = TIMEOUT_MS, everyMs = 20, isObsolete = (_: Message): boolean => false } = {},
): Promise<void> {
  const isWhole = async (machine: Machine) => {
    assert.ok(machine.isRunning, `${machine.name} has exited`);
    const result = await machine.call('Cluster.MemberList', { linearizable: true });
    const members = result.ok ? (result.message.members as Message[]) : [];
    return (
      members.filter(({ isLearner }) => isLearner !== true).length === machines.length && !members.some(isObsolete)
    );
  };
  const areWhole = async () => (await Promise.all(machines.map(isWhole))).every(Boolean);
  return waitUntil('a whole cluster', timeoutMs, areWhole, everyMs);
}

/** Returns the member id of a machine that serves, in hexadecimal. */
export async function idOf(machine: Machine): Promise<string> {
  const { memberId } = await waitFor(`the status of ${machine.name}`, TIMEOUT_MS, () => machine.status());
  return BigInt(memberId).toString(16);
}

/** Runs a tool of Quorate, whatever its exit status is. */
export function tryTool(name: ToolName, ...args: readonly string[]): Promise<RunResult> {
  const program = toolProgram(name, 'quorate');
  assert.ok(program.found);
  return run(program.command, [...program.args, ...args], { timeoutMs: TIMEOUT_MS });
}

/**
 * Repeats a command of `quorate ctl` until it succeeds: a cluster refuses changes of its members for some seconds after
 * a start.
 */
export function ctl(machine: Machine, ...args: readonly string[]): Promise<string> {
  return waitFor(`ctl ${args.join(' ')}`, TIMEOUT_MS, async () => {
    const { exit, stdout } = await tryTool('etcdctl', `--endpoints=${machine.endpoint}`, ...args);
    return exit === 0 ? stdout : undefined;
  });
}
