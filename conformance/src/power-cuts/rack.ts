import assert from 'node:assert/strict';
import { CleanupStack } from '@quorate/base';
import { type Child, type FileSystem, SmallVolume, sleep } from '@quorate/harness';
import type { RandomChoices } from '../support/random-choices.ts';
import { eventually, type Host, type Load, Site, succeeds } from '../support/volume-site.ts';
import { DirectoryChanges } from './directory-changes.ts';

const volumeMebibytes = 512;
/** Every tenth value takes several blocks, so that a cut can tear its write. */
const load: Load = {
  writersPerHost: 3,
  pauseMs: 2,
  valueFor: (key) => key.padEnd(key.endsWith('0') ? 20_000 : 200, '.'),
};
/** A log that ends within a write is no damage. */
const damagePattern =
  /"level":"(error|fatal|panic)"|"msg":"[^"]*(damage|heal(ed|ing)?\b|corrupt|broken|torn database|is missing|older than|lost its log|no record)/;

export const mountVolume = (fileSystem: FileSystem): Promise<SmallVolume> =>
  SmallVolume.mount(fileSystem, volumeMebibytes);

export function assertNoDamage(log: string): void {
  const reports = log.split('\n').filter((line) => damagePattern.test(line));
  assert.ok(reports.length === 0, `a start reports damage:\n${reports.join('\n')}`);
}

type Program = Pick<Child, 'signal'>;

/** The machines of one round, whose power fails at a moment that the seed chooses. */
export class Rack {
  readonly random: RandomChoices;
  readonly cleanup = new CleanupStack();
  readonly volumes: SmallVolume[] = [];
  /** Describes the moment of the cut. */
  moment = '';
  /** The cut has come before the end of the work that it was meant to interrupt. */
  hasInterrupted = true;
  private startedSite: Site | undefined;

  constructor(random: RandomChoices) {
    this.random = random;
  }

  get site(): Site {
    return this.startedSite ?? assert.fail('no member has started');
  }

  /** The first member. */
  get host(): Host {
    return this.site.hosts[0] as Host;
  }

  /** Starts a member on each volume, and the load. It does not wait for them. */
  async start(...flags: readonly string[]): Promise<void> {
    this.startedSite = this.cleanup.add(await Site.start(this.volumes, load, flags));
    this.site.beginLoad();
  }

  /** Waits for this many further acknowledged writes, and up to as many again. */
  async writes(count: number): Promise<void> {
    const { acknowledged } = this.site;
    const total = acknowledged.length + count + this.random.below(count);
    await eventually(`${total} acknowledged writes`, () => acknowledged.length >= total);
  }

  /**
   * Begins some work, and returns at or shortly after a random one of its changes of names in a directory. It returns
   * at the end of the work if that comes first, because finished work must survive a cut too.
   * @param changesMax is a little above the usual number of changes
   */
  async untilChange(directory: string, changesMax: number, work: () => Promise<unknown>): Promise<void> {
    const [chosen, delayMs] = [1 + this.random.below(changesMax), this.random.pick([0, 0, 0, 1, 3, 10, 30])];
    let count = 0;
    let changes: DirectoryChanges | undefined;
    const reached = new Promise<void>((resolve) => {
      changes = new DirectoryChanges(directory, () => ++count === chosen && resolve());
    }).then(() => (delayMs === 0 ? undefined : sleep(delayMs)));
    try {
      this.hasInterrupted = await Promise.race([reached.then(() => true), work().then(() => false)]);
    } finally {
      changes?.close();
    }
    this.moment = this.hasInterrupted ? `${delayMs} ms after change ${chosen}` : `at the end, after ${count} changes`;
  }

  /** Cuts the power of the machines of these members, and mounts their volumes again. */
  async cut(hosts: readonly Host[] = this.site.hosts, others: readonly Program[] = []): Promise<void> {
    const programs = [...others, ...hosts.map(({ server }) => server.child)];
    // A running program would react to the errors of its volume, and a killed one would close and so flush its files.
    for (const program of programs) program.signal('SIGSTOP');
    for (const { volume } of hosts) volume.cutPower();
    for (const program of others) program.signal('SIGKILL');
    await Promise.all(hosts.map((host) => host.kill()));
    for (const { volume } of hosts) await volume.remount();
  }

  /** Starts members. Each must accept a write, have all acknowledged writes, and report no damage. */
  async restart(hosts: readonly Host[] = this.site.hosts, checkLog = assertNoDamage): Promise<void> {
    for (const host of hosts) host.start();
    for (const host of hosts) {
      await this.whenServing(host).finally(() => checkLog(host.server.child.log));
      await this.site.verify(host);
      checkLog(host.server.child.log);
    }
  }

  async whenServing(host: Host): Promise<void> {
    await eventually('a member to accept a write', () => {
      host.checkRunning();
      return succeeds(host.server.put('probe', ''));
    });
  }

  logTails(): string {
    return this.startedSite?.logTails() ?? '';
  }
}
