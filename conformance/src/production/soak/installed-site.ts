import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@quorate/client';
import { Child, run, waitUntil } from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import { filesOf } from '../load.ts';

const timeoutMs = 300_000;

/** A member or the backup job. */
export class Service {
  readonly name: string;
  /** The data directory, or the target of the backup. */
  readonly dataDir: string;
  private readonly spawn: () => Child;
  child: Child;

  constructor(site: InstalledSite, name: string, args: readonly string[]) {
    this.name = name;
    this.dataDir = join(site.directory, name);
    this.spawn = () => new Child(site.command, args, { logFile: `${this.dataDir}.log` });
    this.child = this.spawn();
    site.services.push(this);
  }

  /** Ends the process, and starts it again after `meanwhile`. */
  async restart(signal: NodeJS.Signals, meanwhile?: () => void): Promise<void> {
    const exit = await this.child.stop(signal, timeoutMs);
    assert.ok([0, `signal ${signal}`].includes(exit), `${this.name} has exited with ${exit}`);
    meanwhile?.();
    this.child = this.spawn();
  }
}

export type Member = Service & { readonly url: string };

/** A cluster and its backup job from the installed package, set up as the page "Production" describes. */
export class InstalledSite {
  readonly directory: string;
  /** This script runs a member as one process with any version of Node.js. */
  readonly command: string;
  readonly services: Service[] = [];
  readonly members: Member[] = [];
  private readonly clients = new Set<Client>();

  constructor(directory: string) {
    this.directory = directory;
    this.command = join(directory, 'node_modules/quorate/dist/bin/quorate');
  }

  async install(tarball: string): Promise<void> {
    writeFileSync(join(this.directory, 'package.json'), '{ "private": true }\n');
    await this.run('npm', 'install', '--offline', '--no-audit', tarball);
  }

  async found(): Promise<void> {
    const ports = await reusablePorts(6);
    const names = ['m1', 'm2', 'm3'];
    const folderOf = (name: string) => join(this.directory, 'cluster/members', name);
    const addresses = names.map((name, i) => `${name}=127.0.0.1:${ports[i]}:${ports[i + 3]}`);
    const folders = [`--config-dir=${folderOf('{name}')}`, `--data-dir=${this.directory}/{name}`];
    await this.quorate('cert', 'create', '--initial-auth', ...folders, ...addresses);
    for (const [i, name] of names.entries()) {
      const service = new Service(this, name, [`--config-file=${folderOf(name)}/quorate.yaml`]);
      this.members.push(Object.assign(service, { url: `https://127.0.0.1:${ports[i]}` }));
    }
    await this.whenWhole();
  }

  /** Starts the backup job, which keeps the changes of this time. */
  async startBackup(retentionSeconds: number): Promise<Service> {
    await this.quorate('cert', 'add-user', 'backup', '--role=root');
    const { ca, cert, key } = filesOf(this.folderOfUser('backup'));
    return new Service(this, 'backup', [
      ...['backup', 'run', `--to=${this.directory}/backup`, `--endpoints=${this.members.map(({ url }) => url)}`],
      ...[`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`],
      ...[`--retention=${retentionSeconds}s`, `--snapshot-interval=${retentionSeconds}s`],
    ]);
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

  logTails(): string[] {
    return this.services.map(({ name, child }) => `-- ${name}\n${child.log.split('\n').slice(-12).join('\n')}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.services.map(({ child }) => child.stop('SIGKILL')));
    await Promise.all([...this.clients].map((client) => client.close()));
  }
}
