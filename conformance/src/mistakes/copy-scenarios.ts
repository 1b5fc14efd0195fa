import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Child, type ServerKind, waitUntil } from '@quorate/harness';
import { quorateProgram } from '../backup/target.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Scenario } from './scenarios.ts';
import { countKeys, putKeys, TIMEOUT_MS, withCluster } from './support.ts';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

/** The shell of an operator. It runs commands for one member, with the manual's paths inside a scratch directory. */
class Shell {
  readonly member: ClusterMember;
  readonly home: string;
  private readonly children: Child[] = [];

  constructor({ members }: Cluster) {
    this.member = members[0] as ClusterMember;
    this.home = join(dirname(this.member.dataDir), 'home');
    mkdirSync(join(this.home, 'backup'), { recursive: true });
  }

  start(line: string): Child {
    const { command, args } = quorateProgram();
    const local = line
      .replace(/10\.0\.0\.1:2379\S*/, this.member.endpoint)
      .replace(/\/var\/backups\/etcd|(?<= )\/backup(?=\/)/, 'backup');
    const endpoints = line.includes('--endpoints') ? {} : { ETCDCTL_ENDPOINTS: this.member.endpoint };
    const env = { ...endpoints, XDG_STATE_HOME: this.home };
    const child = new Child(command, [...args, ...local.split(' ').slice(1)], { cwd: this.home, env });
    this.children.push(child);
    return child;
  }

  async run(line: string, exit = 0): Promise<string> {
    const child = this.start(line);
    assert.equal(await child.expectExit(), exit, `${line}: ${child.stderr}`);
    return child.stdout + child.stderr;
  }

  files(pattern: RegExp): string[] {
    const names = readdirSync(this.home, { recursive: true, encoding: 'utf8' });
    return names.filter((name) => pattern.test(name)).map((name) => join(this.home, name));
  }

  async end(): Promise<void> {
    await Promise.all(this.children.map((child) => stop(child, 'SIGKILL')));
  }
}

function stop(child: Child, signal: NodeJS.Signals): Promise<unknown> {
  child.signal(signal);
  return child.exited;
}

/** Returns the first command of a page that begins with these words. */
function commandOf(page: string, start: string): string {
  const line = read(`docs/${page}`)
    .split('\n')
    .find((one) => one.startsWith(start));
  return line?.replace(/ +#.*/, '') ?? assert.fail(`${page} has no command "${start}"`);
}

const whenLogged = async (child: Child, pattern: RegExp) =>
  assert.ok(await child.waitForOutput(() => pattern.test(child.stderr), TIMEOUT_MS), child.stderr);

async function damageOnlySnapshot(shell: Shell, isEncrypted: boolean): Promise<void> {
  const key = isEncrypted ? /age1\w+/.exec(await shell.run(commandOf('backup.md', 'quorate backup keygen'))) : null;
  const [recipient, identity] = key === null ? ['', ''] : [` --recipient=${key[0]}`, ' --identity-file=secret.key'];
  const runJob = commandOf('backup.md', 'quorate backup run --endpoints') + recipient;
  const verify = commandOf('backup.md', 'quorate backup verify') + identity;
  await putKeys(shell.member, 'key', 20);
  let job = shell.start(runJob);
  await whenLogged(job, /saved a snapshot/);
  await putKeys(shell.member, 'key', 21);
  assert.equal(await stop(job, 'SIGTERM'), 0);
  const [path = '', ...others] = shell.files(/\.db(\.age)?$/);
  assert.deepEqual(others, []);
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0x55, 9000, 9010));
  await shell.run(verify, 1);
  job = shell.start(runJob);
  await whenLogged(job, /a file of the backup is damaged.*saved a snapshot/s);
  assert.equal(await stop(job, 'SIGTERM'), 0);
  await shell.run(verify);
  const exported = await shell.run(`quorate backup export --from=/var/backups/etcd${identity}`);
  assert.equal(exported.match(/"key":/g)?.length, 21);
}

async function loseVolumeUnderCronJob(shell: Shell): Promise<void> {
  const { member } = shell;
  const [, words = ''] = /command: \[(etcdctl.*)\]/.exec(read('deploy/kubernetes/backup.yaml')) ?? [];
  const runAfterWeeks = () => {
    for (const path of shell.files(/\.db$/)) utimesSync(path, 0, 0);
    return shell.run(words.replaceAll(',', '').replace('etcdctl', 'quorate ctl'));
  };
  await putKeys(member, 'key', 10);
  await runAfterWeeks();
  await putKeys(member, 'key', 20);
  await runAfterWeeks();
  const [good = '', ...others] = shell.files(/\.db$/);
  assert.deepEqual(others, []);
  await member.kill();
  member.removeData();
  member.start();
  // The empty cluster has the same ids, and soon a higher revision.
  await putKeys(member, 'new', 50);
  await runAfterWeeks();
  assert.match(await runAfterWeeks(), /keeping the last snapshot of another cluster or history/);
  assert.equal(shell.files(/\.db$/).length, 2);
  assert.equal(JSON.parse(await shell.run(`quorate utl snapshot status ${good} -w json`)).totalKey, 20);
}

/** Puts a key with a lease that nobody renews. */
async function putLock(shell: Shell, key: string, ttlSeconds: number): Promise<void> {
  const [, lease] = /lease (\w+)/.exec(await shell.run(`quorate ctl lease grant ${ttlSeconds}`)) ?? [];
  await shell.run(`quorate ctl put ${key} held --lease=${lease}`);
}

const whenCount = ({ member }: Shell, count: number) =>
  waitUntil(`${count} keys`, TIMEOUT_MS, async () => (await countKeys(member, 'config/')) === count);

async function moveLockOfDeadClient(source: Shell, target: Shell): Promise<void> {
  const leaseOf = async (key: string) => JSON.parse(await target.run(`quorate ctl get ${key} -w json`)).kvs[0].lease;
  await putLock(source, 'config/lock', 600);
  await source.run(commandOf('tools.md', 'quorate ctl export'));
  await target.run(`quorate ctl import ${join(source.home, 'config.yaml')}`);
  await source.run(`quorate ctl copy config/ copy/ --dest-endpoints=${target.member.endpoint}`);
  for (const key of ['config/lock', 'copy/lock']) assert.ok(await leaseOf(key), `${key} never expires`);
}

async function restartMirror(source: Shell, target: Shell): Promise<void> {
  const mirror = commandOf('tools.md', 'quorate ctl make-mirror').replace('10.0.1.1:2379', target.member.endpoint);
  await putKeys(target.member, 'config/foreign', 1);
  await putKeys(source.member, 'config/key', 3);
  await putLock(source, 'config/lock', 5);
  let child = source.start(mirror);
  await whenCount(target, 5);
  await stop(child, 'SIGKILL');
  await whenCount(target, 4);
  await source.run('quorate ctl del config/key0');
  child = source.start(mirror);
  await whenCount(target, 3);
  await stop(child, 'SIGKILL');
  await source.member.kill();
  source.member.removeData();
  source.member.start();
  await putKeys(source.member, 'new', 50);
  assert.match(await source.run(mirror, 1), /emptied, restored or replaced/);
  const left = await target.run('quorate ctl get config/ --prefix --keys-only');
  assert.deepEqual(left.match(/\S+/g), ['config/foreign0', 'config/key1', 'config/key2']);
}

/** Incidents around the copies of a cluster: its backup, its snapshots, its exports and its mirror. */
export function copyScenarios(kind: ServerKind, isQuick: boolean): Scenario[] {
  const kinds = [kind];
  const inShell = (work: (shell: Shell) => Promise<void>) => (cluster: Cluster) => {
    const shell = new Shell(cluster);
    return work(shell).finally(() => shell.end());
  };
  const inTwoShells = (work: (source: Shell, target: Shell) => Promise<void>) =>
    inShell((source) =>
      withCluster(
        kinds,
        inShell((target) => work(source, target)),
      ),
    );
  return Object.entries({
    'the only snapshot of an encrypted backup is damaged': inShell((shell) => damageOnlySnapshot(shell, true)),
    'a member starts empty while the CronJob saves snapshots': inShell(loseVolumeUnderCronJob),
    'a mirror restarts after a delete, and after its source is emptied': inTwoShells(restartMirror),
    ...(!isQuick && {
      'the only snapshot of a backup is damaged': inShell((shell) => damageOnlySnapshot(shell, false)),
      'the lock of a dead client is exported and copied': inTwoShells(moveLockOfDeadClient),
    }),
  }).map(([name, run]) => ({ name: `copies: ${name}`, kinds, run }));
}
