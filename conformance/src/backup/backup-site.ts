import { join } from 'node:path';
import { BackupJob } from '@quorate/bench/backup-job';
import type { Child } from '@quorate/harness';
import { ClientProxy } from '@quorate/testing/network';
import type { Machine } from '../autopilot/machine.ts';
import { Site, startAll, timingFlags } from '../autopilot/site.ts';
import { startProxy } from '../proxy/proxy-suite.ts';
import { initialCluster } from '../support/member-group.ts';
import { quorateProgram, Target } from './target.ts';
import { WallClock } from './wall-clock.ts';

interface JobSettings {
  readonly target?: Target;
  /** The path of another build. */
  readonly command?: string | undefined;
}

const logLinesMax = 12;

/** The servers, the jobs and the target of one scenario. */
export class BackupSite extends Site {
  readonly clock = new WallClock(join(this.directory, 'clock-offset'));
  readonly target = this.newTarget('backup');
  private readonly jobs: BackupJob[] = [];
  private readonly proxies: Child[] = [];
  private readonly links: ClientProxy[] = [];
  private jobCount = 0;

  newTarget(name: string): Target {
    return new Target(join(this.directory, name), this.clock.env);
  }

  /** Starts a cluster of one member. */
  async startSingle(...flags: readonly string[]): Promise<Machine> {
    const machine = await this.add();
    machine.flags = [...timingFlags, initialCluster([machine]), ...flags];
    await startAll([machine]);
    return machine;
  }

  /** Adds a machine for a second cluster with the ids of the first. The ids follow from the advertised peer URL. */
  addTwin({ name, peerUrl, flags }: Machine): Promise<Machine> {
    return this.add(...flags, `--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`);
  }

  /** Starts the gRPC proxy of the same program in front of a member. */
  async startProxy({ endpoint }: Machine, flags: readonly string[] = []): Promise<{ readonly endpoint: string }> {
    const proxy = await startProxy(this.kind, this.directory, endpoint, flags);
    this.proxies.push(proxy.child);
    return proxy;
  }

  /** Returns another address of a member, which holds all data back until the scenario unblocks it. */
  async blockedLink({ clientPort }: Machine): Promise<ClientProxy> {
    const link = await ClientProxy.open(clientPort);
    link.block();
    this.links.push(link);
    return link;
  }

  async startJob(
    { endpoint }: { readonly endpoint: string },
    flags: readonly string[] = [],
    { target = this.target, command }: JobSettings = {},
  ): Promise<BackupJob> {
    const job = await BackupJob.start(
      { location: target.location, env: { ...process.env, ...target.env } },
      {
        endpoint,
        flags,
        logFile: join(this.directory, `job-${++this.jobCount}.log`),
        program: command === undefined ? quorateProgram() : { command, args: [] },
      },
    );
    this.jobs.push(job);
    return job;
  }

  override logTails(): string {
    const tails = this.jobs.map(({ log, exit }, index) => {
      const state = exit === undefined ? 'running' : `exited (${exit})`;
      return [`-- job ${index + 1} ${state}`, ...log.trimEnd().split('\n').slice(-logLinesMax)].join('\n');
    });
    return [...tails, super.logTails()].join('\n');
  }

  override async close(): Promise<void> {
    await Promise.all(this.jobs.map((job) => job.kill()));
    for (const child of this.proxies) child.signal('SIGKILL');
    await Promise.all(this.proxies.map((child) => child.exited));
    await Promise.all(this.links.map((link) => link.close()));
    await super.close();
  }
}
