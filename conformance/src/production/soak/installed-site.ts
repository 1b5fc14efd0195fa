import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@quorate/client';
import { Child, run, waitUntil } from '@quorate/harness';
import { ClusterMember } from '../../support/cluster-member.ts';
import { MemberGroup } from '../../support/member-group.ts';
import { filesOf } from '../load.ts';

const timeoutMs = 300_000;

/** A member or the backup job. */
export interface Service {
  readonly name: string;
  /** The data directory, or the target of the backup. */
  readonly dataDir: string;
  readonly child: Child;
  start(): void;
}

/** Ends the process, and starts it again after `meanwhile`. */
export async function restart(service: Service, signal: NodeJS.Signals, meanwhile?: () => void): Promise<void> {
  await service.child.stop(signal, timeoutMs);
  meanwhile?.();
  service.start();
}

export class Member extends ClusterMember {
  get url(): string {
    return `https://${this.endpoint}`;
  }
}

/** A cluster and its backup job from the installed package, set up as the page "Production" describes. */
export class InstalledSite extends MemberGroup<Member> {
  /** This script runs a member as one process with any version of Node.js. */
  readonly command = join(this.directory, 'node_modules/quorate/dist/bin/quorate');
  readonly services: Service[] = [];
  readonly members: Member[] = [];
  private readonly clients = new Set<Client>();

  constructor(directory: string) {
    super((config) => new Member(config), { directory, namePrefix: 'm', hasLogFiles: true });
  }

  async install(tarball: string): Promise<void> {
    writeFileSync(join(this.directory, 'package.json'), '{ "private": true }\n');
    await this.run('npm', 'install', '--offline', '--no-audit', tarball);
  }

  /** Prepares a member that runs the installed command. */
  async add(): Promise<Member> {
    return Object.assign(await this.prepareMember('quorate'), { command: this.command });
  }

  async found(): Promise<void> {
    while (this.members.length < 3) this.members.push(await this.add());
    const folderOf = (name: string) => join(this.directory, 'cluster/members', name);
    const addresses = this.members.map(({ name, endpoint, peerPort }) => `${name}=${endpoint}:${peerPort}`);
    const folders = [`--config-dir=${folderOf('{name}')}`, `--data-dir=${this.directory}/{name}`];
    await this.quorate('cert', 'create', ...folders, ...addresses);
    for (const member of this.members) {
      // With this flag, a member ignores all others.
      member.flags = [`--config-file=${folderOf(member.name)}/quorate.yaml`];
      member.start();
      this.services.push(member);
    }
    await this.whenWhole();
  }

  /** Starts the backup job, which keeps the changes of this time. */
  async startBackup(retentionSeconds: number): Promise<Service> {
    await this.quorate('cert', 'add-user', 'backup', '--role=root');
    const { ca, cert, key } = filesOf(this.folderOfUser('backup'));
    const dataDir = join(this.directory, 'backup');
    const args = [
      ...['backup', 'run', `--to=${dataDir}`, `--endpoints=${this.urls}`],
      ...[`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`],
      ...[`--retention=${retentionSeconds}s`, `--snapshot-interval=${retentionSeconds}s`],
    ];
    const spawn = () => new Child(this.command, args, { logFile: `${dataDir}.log` });
    const job = { name: 'backup', dataDir, child: spawn(), start: () => void Object.assign(job, { child: spawn() }) };
    this.services.push(job);
    return job;
  }

  folderOfUser(user: string): string {
    return join(this.directory, 'cluster/users', user);
  }

  /** Lends a client to `work`. */
  async as<Result>(user: string, urls: readonly string[], work: (client: Client) => Promise<Result>): Promise<Result> {
    const client = connect(urls, { tls: filesOf(this.folderOfUser(user)) });
    this.clients.add(client);
    try {
      return await work(client);
    } finally {
      this.clients.delete(client);
      await client.close();
    }
  }

  get urls(): string[] {
    return this.members.map(({ url }) => url);
  }

  /** Waits until each member serves, and lists three voters and nobody else. */
  async whenWhole(): Promise<void> {
    for (const { name, url, child } of this.members) {
      const isWhole = async (client: Client) => {
        assert.equal(child.exit, undefined, `${name} has exited`);
        const listed = await client.cluster.members({ timeoutMs: 2000 }).catch(() => []);
        return listed.length === this.members.length && listed.every(({ isLearner }) => !isLearner);
      };
      await waitUntil(`a whole cluster at ${name}`, timeoutMs, () => this.as('root', [url], isWhole), 500);
    }
  }

  quorate(...args: readonly string[]): Promise<string> {
    return this.run(this.command, ...args);
  }

  private async run(command: string, ...args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await run(command, args, { cwd: this.directory, timeoutMs });
    assert.equal(exit, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  override logTails(): string {
    return this.services
      .map(({ name, child }) => `-- ${name}\n${child.log.split('\n').slice(-12).join('\n')}`)
      .join('\n');
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), ...this.services.map(({ child }) => child.stop('SIGKILL'))]);
    await Promise.all([...this.clients].map((client) => client.close()));
  }
}
