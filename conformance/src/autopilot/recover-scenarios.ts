import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerKind } from '@quorate/harness';
import { waitFor } from '../support/wait-for.ts';
import { damageFiles, walOf } from './files.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import {
  ctl,
  idOf,
  killAll,
  restoreFlags,
  type Site,
  startAll,
  stopAll,
  type Three,
  timingFlags,
  tryTool,
  whenWhole,
} from './site.ts';

interface Setup {
  readonly name: string;
  readonly hasAutopilot: boolean;
  /** The member has a configuration file and a WAL directory. If root runs the test, another user owns the files. */
  readonly isService: boolean;
}

const setups: readonly Setup[] = [
  { name: 'with flags', hasAutopilot: false, isService: false },
  { name: 'with the autopilot', hasAutopilot: true, isService: false },
  { name: 'as a service', hasAutopilot: false, isService: true },
  { name: 'as a service with the autopilot', hasAutopilot: true, isService: true },
];
const [plain, , service, pilotedService] = setups as [Setup, Setup, Setup, Setup];

const serviceUser = process.geteuid?.() === 0 ? 65_534 : undefined;
const directoriesOf = (machine: Machine): string[] => [
  machine.dataDir,
  ...(machine.hasConfigFile ? [walOf(machine)] : []),
];
const copy = (from: string, to: string) => execFileSync('cp', ['-a', from, to]);
const isDataFile = (path: string) => /\.wal$|\/db$/.test(path);
const filesOf = (machine: Machine): string[] =>
  directoriesOf(machine)
    .filter((path) => existsSync(path))
    .flatMap((path) => readdirSync(path, { recursive: true }).map((name) => join(path, String(name))));

function giveToService(machine: Machine): void {
  if (machine.hasConfigFile && serviceUser !== undefined)
    for (const path of directoriesOf(machine).filter((each) => existsSync(each)))
      execFileSync('chown', ['-R', String(serviceUser), path]);
}

async function found(site: Site, { hasAutopilot, isService }: Setup, count = 3): Promise<Three> {
  const flags = hasAutopilot ? site.autopilotFlags : timingFlags;
  const machines = count === 3 ? await site.addThree(flags) : [await site.add(...flags)];
  for (const machine of isService ? machines : []) {
    machine.hasConfigFile = true;
    machine.flags = [...machine.flags, `--wal-dir=${walOf(machine)}`];
  }
  await startAll(machines);
  await putEverywhere(machines, 'real');
  return machines as Three;
}

async function putEverywhere(machines: readonly Machine[], value: string): Promise<void> {
  await machines[0]?.put('key', value);
  for (const machine of machines) await machine.get('key');
}

/** Renames the directories of a stopped member. With `back`, they replace the present ones. */
function putAway(machine: Machine, ending: string, { back = false } = {}): void {
  for (const path of directoriesOf(machine)) {
    if (back) rmSync(path, { recursive: true, force: true });
    renameSync(back ? path + ending : path, back ? path : path + ending);
  }
}

/** Runs one command, and starts the member as usual. No segment or database may disappear, and no owner may change. */
async function recoverAndStart(machine: Machine, ...flags: readonly string[]): Promise<string> {
  const dataFiles = () => filesOf(machine).filter((path) => isDataFile(path) && lstatSync(path).isFile());
  await machine.kill();
  giveToService(machine);
  const inodes = dataFiles().map((path) => lstatSync(path).ino);
  const owner = existsSync(machine.dataDir) ? lstatSync(machine.dataDir).uid : undefined;
  const output = await machine.recover(...flags);
  const left = dataFiles().map((path) => lstatSync(path).ino);
  assert.deepEqual(
    inodes.filter((inode) => !left.includes(inode)),
    [],
    'deleted files',
  );
  if (owner !== undefined)
    assert.deepEqual(
      filesOf(machine).filter((path) => lstatSync(path).uid !== owner),
      [],
    );
  machine.start();
  return output;
}

async function expectRefusal(machine: Machine, reason: RegExp, ...flags: readonly string[]): Promise<void> {
  // A running member creates and renames its other files at any time.
  const files = () =>
    filesOf(machine).filter((path) => (machine.isRunning ? isDataFile(path) : !path.endsWith('.lock')));
  const before = files();
  const { exit, stdout, stderr } = await machine.tryRecover(['--yes', ...flags]);
  assert.match(stdout + stderr, reason);
  assert.equal(exit, 1);
  assert.deepEqual(files(), before);
}

async function expectValue(machines: readonly Machine[], value: string): Promise<void> {
  await whenWhole(machines);
  for (const machine of machines) assert.equal(await machine.get('key'), value, `the key at ${machine.name}`);
}

/** Lets the other members follow the first one, as its recovery says. */
async function follow([first, ...others]: readonly [Machine, ...Machine[]], value: string): Promise<void> {
  assert.equal(await first.get('key'), value);
  for (const machine of others) {
    await recoverAndStart(machine, `--keep=${first.peerUrl}`);
    assert.equal(await machine.get('key'), value);
  }
  await expectValue([first, ...others], value);
}

/** All members boot without their volumes, and form an empty cluster. */
async function bootWithoutVolumes(machines: Three): Promise<void> {
  await stopAll(machines);
  for (const machine of machines) putAway(machine, '.volume');
  await startAll(machines);
  await putEverywhere(machines, 'from the empty cluster');
}

async function loseMember(
  site: Site,
  setup: Setup,
  lose: (machine: Machine, other: Machine) => unknown,
): Promise<void> {
  const machines = await found(site, setup);
  const [first, second] = machines;
  const formerId = await idOf(first);
  await first.stop();
  await lose(first, second);
  await recoverAndStart(first);
  await expectValue(machines, 'real');
  assert.notEqual(await idOf(first), formerId);
  await first.stop();
  assert.match(await first.recover(), /Nothing to recover/);
  assert.match(await first.recover('--replace', '--dry-run'), /Plan: set the files of this member aside/);
  await startAll(machines);
}

async function startOldImage(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first, second] = machines;
  await first.stop();
  for (const path of directoriesOf(first)) copy(path, `${path}.image`);
  await second.put('key', 'later');
  await startAll(machines);
  await putEverywhere(machines, 'later');
  await first.stop();
  putAway(first, '.image', { back: true });
  if (setup.isService) {
    first.startToFail();
    await first.expectLog(/tocommit/);
  }
  await recoverAndStart(first);
  await expectValue(machines, 'later');
}

async function loseMajority(site: Site, setup: Setup): Promise<void> {
  const [first, second, third] = await found(site, setup);
  await second.kill();
  await first.put('key', 'last');
  await killAll([first, third]);
  putAway(third, '.lost');
  assert.match(await first.recover('--dry-run'), /keys +1 at revision 3\b.*Writes that only m2 and m3 have are lost/s);
  await recoverAndStart(first);
  assert.equal(await first.get('key'), 'last');
  // The directory of m2 proves that the new cluster continues its history, and m3 has nothing to lose.
  for (const machine of [second, third]) {
    await recoverAndStart(machine);
    assert.equal(await machine.get('key'), 'last');
  }
  await expectValue([first, second, third], 'last');
}

async function moveAll(site: Site, setup: Setup): Promise<void> {
  const former = await found(site, setup);
  await stopAll(former);
  const machines = await site.addThree();
  const cluster = `--initial-cluster=${machines.map(({ peerUrl }, i) => `${former[i]?.name}=${peerUrl}`)}`;
  for (const [i, machine] of machines.entries()) {
    const old = former[i] as Machine;
    machine.hasConfigFile = old.hasConfigFile;
    machine.flags = [...old.flags, `--name=${old.name}`, cluster];
    renameSync(old.dataDir, machine.dataDir);
  }
  assert.match(await recoverAndStart(machines[0]), /The member m1 moves from/);
  await follow(machines, 'real');
}

async function keepOwnHistory(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first] = machines;
  await bootWithoutVolumes(machines);
  await first.stop();
  putAway(first, '.volume', { back: true });
  await expectRefusal(first, /two histories.*--keep=\S+m1 continues.*--keep=http\S+ joins/s);
  await expectRefusal(first, /would make a second cluster. Stop m\d and m\d first/, `--keep=${first.dataDir}`);
  await stopAll(machines.slice(1));
  await recoverAndStart(first, `--keep=${first.dataDir}`);
  await follow(machines, 'real');
}

async function keepTheirHistory(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first, second] = machines;
  await bootWithoutVolumes(machines);
  await first.stop();
  putAway(first, '.volume', { back: true });
  const output = await recoverAndStart(first, `--keep=${second.peerUrl}`);
  await expectValue(machines, 'from the empty cluster');
  // The files that were set aside undo the choice.
  await killAll(machines);
  await recoverAndStart(first, `--keep=${/The former files are in (.*)\./.exec(output)?.[1]}`);
  assert.equal(await first.get('key'), 'real');
}

async function keepOtherDirectory(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first] = machines;
  await bootWithoutVolumes(machines);
  await first.stop();
  const volume = directoriesOf(first)
    .map((path) => `${path}.volume`)
    .join('+');
  await expectRefusal(first, /m1\.volume:\n +state +complete.*Choose the copy/s, `--compare=${volume}`);
  await stopAll(machines.slice(1));
  await recoverAndStart(first, `--keep=${volume}`);
  await follow(machines, 'real');
}

async function undoRestoreOfOne(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first, second] = machines;
  const file = `${site.directory}/backup.db`;
  await ctl(first, 'snapshot', 'save', file);
  await putEverywhere(machines, 'later');
  await first.stop();
  putAway(first, '.before');
  const wal = first.hasConfigFile ? [`--wal-dir=${walOf(first)}`] : [];
  // Without a bump, the restored member has the ids of the old cluster.
  await tryTool('etcdutl', 'snapshot', 'restore', file, '--bump-revision=0', ...restoreFlags(first, machines), ...wal);
  await expectRefusal(first, /state +restored.*the data from before the restore/s);
  await recoverAndStart(first, `--keep=${second.peerUrl}`);
  await expectValue(machines, 'later');
}

async function restoreBackup(site: Site, setup: Setup): Promise<void> {
  const machines = await found(site, setup);
  const [first, second] = machines;
  const file = `${site.directory}/backup.db`;
  await ctl(first, 'snapshot', 'save', file);
  await putEverywhere(machines, 'a mistake');
  await killAll(machines);
  await recoverAndStart(first, `--keep=${file}`);
  await first.expectLog(/alone in its cluster/);
  assert.ok((await waitFor('the status', TIMEOUT_MS, () => first.status())).revision > 1e9);
  if (!setup.hasAutopilot) {
    putAway(second, '.lost');
    second.startToFail();
    await second.expectLog(/would found a second cluster/);
  }
  await follow(machines, 'real');
}

async function loseFilesOfOnlyMember(site: Site, setup: Setup): Promise<void> {
  const [only] = await found(site, setup, 1);
  for (const lose of [() => damageFiles(only), () => rmSync(walOf(only), { recursive: true })]) {
    await only.stop();
    lose();
    only.startToFail();
    await only.expectLog(/quorate recover/);
    await recoverAndStart(only);
    assert.equal(await only.get('key'), 'real');
  }
}

const cases: Readonly<Record<string, (site: Site, setup: Setup) => Promise<void>>> = {
  'a wiped member rejoins': (site, setup) => loseMember(site, setup, (machine) => putAway(machine, '.lost')),
  'a member with damaged files rejoins': (site, setup) => loseMember(site, setup, damageFiles),
  'a member without its log rejoins': (site, setup) =>
    loseMember(site, setup, (machine) => rmSync(walOf(machine), { recursive: true })),
  'a removed member rejoins': (site, setup) =>
    loseMember(site, setup, async (machine, other) => {
      const id = new RegExp(`^(\\w+), started, ${machine.name},`, 'm').exec(await ctl(other, 'member', 'list'))?.[1];
      await ctl(other, 'member', 'remove', String(id));
    }),
  'a member from an old image rejoins': startOldImage,
  'a cluster continues from its last member': loseMajority,
  'a cluster continues at new addresses': moveAll,
  'of two histories the own one stays': keepOwnHistory,
  'of two histories that of the others stays': keepTheirHistory,
  'of two directories the other one stays': keepOtherDirectory,
  'a member that was restored alone rejoins': undoRestoreOfOne,
  'a cluster continues from a backup': restoreBackup,
  'the only member survives the loss of its database or its log': loseFilesOfOnlyMember,
};
const quickCases = [
  ['a cluster continues from its last member', service],
  ['of two directories the other one stays', pilotedService],
  ['the only member survives the loss of its database or its log', plain],
] as const;

async function refuseUnsafePlans(site: Site): Promise<void> {
  const machines = await found(site, plain);
  const [first, second, third] = machines;
  await expectRefusal(first, /in use by a running member/);
  await first.stop();
  await killAll([third]);
  assert.match(await first.recover(), /Nothing to recover.*completes a majority/);
  second.server?.child.signal('SIGSTOP');
  await expectRefusal(first, /m2 may still run/);
  await second.kill();
  putAway(third, '.volume');
  await expectRefusal(third, /has no data/);
  mkdirSync(third.dataDir);
  await expectRefusal(third, /has no keys/, `--keep=${third.dataDir}`);
  const { exit, stderr } = await first.tryRecover([]);
  assert.deepEqual([exit, /scripts need --yes/.test(stderr)], [1, true]);
  putAway(third, '.volume', { back: true });
  await startAll(machines);
}

/** Two of five members are left, and the one that runs has a write that the other lacks. */
async function refuseOlderMember(site: Site): Promise<void> {
  const machines = [...(await site.addThree()), await site.add(), await site.add()];
  const list = `--initial-cluster=${machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`;
  for (const machine of machines) machine.flags = [...timingFlags, list];
  const [older, newer, ...lost] = machines as [Machine, Machine, ...Machine[]];
  await startAll(machines);
  await putEverywhere(machines, 'real');
  await older.stop();
  await putEverywhere([newer], 'last');
  await killAll(lost);
  await expectRefusal(older, /m2 has newer data/);
  await recoverAndStart(newer);
  await follow([newer, older], 'last');
}

async function recoverBesideEtcd(site: Site, kind: ServerKind): Promise<void> {
  const machines = await site.startThree(kind);
  const [first, second] = machines;
  await putEverywhere(machines, 'real');
  for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    await ctl(second, ...command.split(' '));
  await first.stop();
  damageFiles(first);
  first.kind = 'quorate';
  await expectRefusal(first, /--user=root/);
  await recoverAndStart(first, '--user=root:secret');
  assert.equal(await ctl(first, '--user=root:secret', 'get', 'key', '--print-value-only'), 'real\n');
  await ctl(first, '--user=root:secret', 'auth', 'disable');
  await expectValue(machines, 'real');
  // etcd itself continues from the directory that the command has changed.
  await killAll(machines);
  await recoverAndStart(second);
  assert.equal(await second.get('key'), 'real');
}

/** etcd has no instance id, so the command must find the other history in the list of members, or in the keys. */
async function doubtEtcd(site: Site): Promise<void> {
  const machines = await site.startThree('etcd37');
  const [first, ...others] = machines;
  await putEverywhere(machines, 'real');
  await first.stop();
  assert.match(await first.recover(), /Nothing to recover/);
  await stopAll(others);
  for (const machine of machines) putAway(machine, '.volume');
  for (const machine of others) machine.start();
  for (const value of ['other', 'history']) await putEverywhere(others, value);
  copy(`${first.dataDir}.volume`, first.dataDir);
  await expectRefusal(first, /has never served in that history.*two histories/s);
  rmSync(first.dataDir, { recursive: true });
  first.start();
  await putEverywhere(machines, 'again');
  await first.stop();
  putAway(first, '.volume', { back: true });
  await expectRefusal(first, /it has other keys at revision 2.*two histories/s);
  await stopAll(others);
  first.start('--force-new-cluster');
  await first.put('key', 'compacted');
  await ctl(first, 'compaction', '3');
  await first.stop();
  for (const machine of others) machine.start();
  await putEverywhere(others, 'last');
  await expectRefusal(first, /it lacks the compaction at revision 3.*two histories/s);
}

/** A machine has lost its disk, and gets the disk of another member. */
async function continueOtherMember(site: Site): Promise<void> {
  const machines = await found(site, pilotedService);
  const [first, second] = machines;
  await second.put('key', 'last');
  await killAll(machines);
  putAway(first, '.lost');
  await recoverAndStart(first, `--keep=${directoriesOf(second).join('+')}`);
  await follow(machines, 'last');
}

/** A start without the volume and without a majority leaves a log that has no data. */
async function refuseForceAfterEmptyStart(site: Site): Promise<void> {
  const [first] = await site.addThree(timingFlags);
  first.start();
  await first.expectLog(/starting a new election/);
  await first.stop();
  first.startToFail('--force-new-cluster');
  await first.expectLog(/needs the data of a member/);
}

/** The unit sets the data directory, and its environment file the rest. */
async function readUnit(site: Site): Promise<void> {
  const [first, ...others] = await found(site, plain);
  await killAll([first, ...others]);
  const [unit, file] = [`${site.directory}/quorate.service`, `${site.directory}/default`];
  const variables = first.settings
    .filter(([name]) => name !== 'data-dir')
    .map(([name, value]) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}="${value}"\r\n`);
  writeFileSync(file, `# The settings\r\n${variables.join('')}`);
  writeFileSync(
    unit,
    `[Service]\nEnvironment=ETCD_DATA_DIR=${first.dataDir}\nEnvironmentFile=-${file}\nExecStart=/usr/bin/env quorate\n`,
  );
  const withoutUnit = await first.tryRecover(['--yes', `--environment-file=${file}`], { givesSettings: false });
  assert.deepEqual([withoutUnit.exit, /m1\.etcd has no data/.test(withoutUnit.stdout)], [1, true]);
  const { exit, stdout } = await first.tryRecover(['--yes', `--unit=${unit}`], { givesSettings: false });
  assert.equal(exit, 0, stdout);
  first.start();
  assert.equal(await first.get('key'), 'real');
}

/** Kills the command at its first rename, then at the second rename of a new attempt on the same files, and so on. */
async function killAtEachStep(machine: Machine, value: string, flags: readonly string[]): Promise<void> {
  await machine.kill();
  for (const path of directoriesOf(machine)) copy(path, `${path}.start`);
  for (let step = 1, isKilled = true; isKilled; step++) {
    for (const path of directoriesOf(machine)) {
      rmSync(path, { recursive: true });
      copy(`${path}.start`, path);
    }
    const { exit, stdout, stderr } = await machine.tryRecover(['--yes', ...flags], { killedAtRename: step });
    isKilled = exit === 'signal SIGKILL';
    assert.ok(isKilled || (exit === 0 && step > 1), `step ${step}: ${exit} ${stdout}${stderr}`);
    if (isKilled) await machine.recover(...flags);
    machine.start();
    assert.equal(await machine.get('key'), value, `step ${step}`);
    await machine.kill();
  }
  for (const path of directoriesOf(machine)) rmSync(`${path}.start`, { recursive: true });
}

async function interrupt(site: Site): Promise<void> {
  const machines = await found(site, service);
  const [first] = machines;
  const file = `${site.directory}/backup.db`;
  await ctl(first, 'snapshot', 'save', file);
  await first.stop();
  damageFiles(first);
  await killAtEachStep(first, 'real', []);
  await killAll(machines);
  const [, second] = machines;
  for (const path of directoriesOf(second)) copy(path, `${path}.volume`);
  await killAtEachStep(second, 'real', []);
  await killAtEachStep(second, 'real', [
    `--keep=${directoriesOf(second)
      .map((path) => `${path}.volume`)
      .join('+')}`,
  ]);
  await killAtEachStep(second, 'real', [`--keep=${file}`]);
}

export const recoverScenarios: readonly Scenario[] = [
  ...Object.entries(cases).flatMap(([name, run]) =>
    setups.map((setup) => ({
      name: `recover: ${name}, ${setup.name}`,
      isQuick: quickCases.some(([quickName, quickSetup]) => quickName === name && quickSetup === setup),
      run: (site: Site) => run(site, setup),
    })),
  ),
  { name: 'recover: a plan that could split or empty the cluster is refused', isQuick: true, run: refuseUnsafePlans },
  { name: 'recover: a member does not continue alone beside a newer one', run: refuseOlderMember },
  ...(['etcd34', 'etcd37'] as const).map((kind) => ({
    name: `recover: a directory of ${kind} rejoins a cluster with users, and continues alone`,
    needs: [kind],
    run: (site: Site) => recoverBesideEtcd(site, kind),
  })),
  { name: 'recover: etcd members with another history are found out', needs: ['etcd37'], run: doubtEtcd },
  { name: "recover: a cluster continues from another member's directory", run: continueOtherMember },
  { name: 'recover: --force-new-cluster refuses the log of a start without data', run: refuseForceAfterEmptyStart },
  { name: 'recover: the settings come from a unit of systemd', run: readUnit },
  { name: 'recover: a command that is killed at any step can be repeated', run: interrupt },
];
