import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { type Child, type RunningServer, run, type ServerKind, serverProgram, waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { countKeys, flagsOf, putKeys, runTool, startTool, TIMEOUT_MS } from './support.ts';

/** One mistake of an operator. It concerns the first member, which is the server under test. */
export interface Scenario {
  readonly name: string;
  readonly kinds: readonly ServerKind[];
  readonly run: (cluster: Cluster) => Promise<void>;
}

type Members = [ClusterMember, ClusterMember, ClusterMember];

const copy = (from: string, to: string) => execFileSync('cp', ['-a', from, to]);

function restart(member: ClusterMember, ...flags: string[]): void {
  member.flags = [...flagsOf(member.kind), ...flags];
  member.start();
}

async function expectLog(member: ClusterMember, pattern: RegExp): Promise<Child> {
  const child = member.server?.child as Child;
  assert.ok(await child.waitForOutput(() => pattern.test(child.stderr), TIMEOUT_MS), `no log line matches ${pattern}`);
  return child;
}

async function expectFailure(member: ClusterMember, pattern: RegExp): Promise<string> {
  const child = await expectLog(member, pattern);
  assert.equal(await child.expectExit(), 1);
  return child.stderr;
}

/** Runs `quorate recover` with the flags of the last start of the member. */
async function recover(member: ClusterMember, exit: number, ...flags: string[]): Promise<string> {
  const program = serverProgram('quorate');
  assert.ok(program.found);
  const words = (member.server as RunningServer).child.process.spawnargs;
  const usual = words.slice(words.indexOf(`--data-dir=${member.dataDir}`));
  const args = [...program.args, 'recover', '--yes', ...flags, ...usual];
  const result = await run(program.command, args, { timeoutMs: TIMEOUT_MS });
  assert.equal(result.exit, exit, result.stdout + result.stderr);
  return result.stdout;
}

const losses: Record<string, (directory: string) => void> = {
  'directory is deleted': (directory) => rmSync(directory, { recursive: true, maxRetries: 3 }),
  'directory is replaced by a copy': (directory) => {
    renameSync(directory, `${directory}.old`);
    copy(`${directory}.old`, directory);
  },
  'log is deleted': (directory) => rmSync(`${directory}/member/wal`, { recursive: true }),
  'database is deleted': (directory) => rmSync(`${directory}/member/snap/db`),
};

async function loseFiles(cluster: Cluster, lose: (directory: string) => void): Promise<void> {
  const [member] = cluster.members as Members;
  lose(member.dataDir);
  await expectFailure(member, /was deleted, replaced or unmounted/);
}

async function forceAfterKill(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  for (let round = 1; round <= 3; round++) {
    await putKeys(member, `key${round}`, 1);
    await member.kill();
    restart(member, '--force-new-cluster');
    assert.equal(await countKeys(member, 'key'), round);
    assert.equal((await member.status())?.revision, 1 + round);
  }
}

/** Damages the files of the only member, and runs the command that the refusal names. */
async function followAdvice(cluster: Cluster, damage: (directory: string) => void): Promise<void> {
  const [member] = cluster.members as Members;
  await putKeys(member, 'key', 30, 1000);
  await member.stop();
  damage(member.dataDir);
  member.start();
  await expectFailure(member, /`quorate recover`/);
  await recover(member, 0);
  member.start();
  assert.equal(await countKeys(member, 'key'), 30);
}

async function rebuildDatabase(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  await putKeys(member, 'key', 30, 1000);
  await member.stop();
  rmSync(`${member.dataDir}/member/snap/db`);
  member.start();
  assert.equal(await countKeys(member, 'key'), 30);
}

function cutLog(directory: string): void {
  const wal = `${directory}/member/wal`;
  truncateSync(`${wal}/${readdirSync(wal).find((name) => name.endsWith('.wal'))}`, 8192);
}

async function wipeBesideLaggingMember(cluster: Cluster, state: 'new' | 'existing'): Promise<void> {
  const [wiped, current, lagging] = cluster.members as Members;
  await putKeys(lagging, 'early', 1);
  await lagging.stop();
  await putKeys(current, 'key', 20);
  await Promise.all([wiped.kill(), current.kill()]);
  wiped.removeData();
  // With the state `new` the member starts while it reaches nobody, as when DNS is late.
  for (const member of state === 'new' ? [wiped, lagging] : [lagging, wiped]) {
    restart(member, `--initial-cluster-state=${state}`);
    await waitUntil('the peer port', TIMEOUT_MS, () =>
      fetch(`${member.peerUrl}/version`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  }
  const isWaiting = new RegExp(`waits until all other members run.*${BigInt(current.id).toString(16)}`);
  await expectLog(wiped, isWaiting);
  await wiped.kill();
  wiped.start();
  await expectLog(wiped, isWaiting);
  assert.equal(await lagging.isHealthy(), false);
  current.start();
  for (const member of cluster.members) assert.equal(await countKeys(member, 'key'), 20);
  await current.kill();
  await putKeys(wiped, 'late', 1);
}

async function wipeFollower(cluster: Cluster): Promise<void> {
  const [wiped, leader] = cluster.members as Members;
  await cluster.moveLeader(leader);
  await putKeys(wiped, 'key', 20);
  await wiped.kill();
  wiped.removeData();
  wiped.start();
  await expectFailure(wiped, /has run before.*`quorate recover`/);
}

async function startAsExisting(cluster: Cluster): Promise<void> {
  const [wiped] = cluster.members as Members;
  await wipeFollower(cluster);
  restart(wiped, '--initial-cluster-state=existing');
  assert.equal(await countKeys(wiped, 'key'), 20);
}

/** The other member has no majority alone, so the command sends the operator there first. */
async function recoverOneOfTwo(cluster: Cluster): Promise<void> {
  const [wiped, other] = cluster.members as Members;
  await wipeFollower(cluster);
  assert.match(await recover(wiped, 1), /recover that member first, and then add --keep=PEER-URL/);
  await other.kill();
  await recover(other, 0);
  other.start();
  assert.equal(await countKeys(other, 'key'), 20);
  await recover(wiped, 0, `--keep=${other.peerUrl}`);
  wiped.start();
  assert.equal(await countKeys(wiped, 'key'), 20);
}

async function startOldImage(cluster: Cluster): Promise<void> {
  const [member, leader] = cluster.members as Members;
  await cluster.moveLeader(leader);
  await member.stop();
  copy(member.dataDir, `${member.dataDir}.image`);
  member.start();
  await putKeys(member, 'key', 20);
  await member.stop();
  member.removeData();
  renameSync(`${member.dataDir}.image`, member.dataDir);
  member.start();
  await expectFailure(member, /tocommit.*`quorate recover`/);
  member.start();
  await expectFailure(member, /an earlier start has found that the log is too short/);
  // etcd has no instance id that proves a common history, so the command asks for a choice.
  const choices = leader.kind === 'quorate' ? '' : await recover(member, 1);
  await recover(member, 0, ...(choices.match(/--keep=\S+(?= joins that cluster)/) ?? []));
  member.start();
  assert.equal(await countKeys(member, 'key'), 20);
}

async function restoreOneMember(cluster: Cluster): Promise<void> {
  const [member, second, third] = cluster.members as Members;
  const { dataDir, endpoint, name, peerUrl } = member;
  await runTool('etcdctl', `--endpoints=${endpoint}`, 'snapshot', 'save', `${dataDir}.db`);
  const clusterFlags = (member.server as RunningServer).child.process.spawnargs.filter((flag) =>
    /^--initial-cluster(-token)?=/.test(flag),
  );
  await member.stop();
  member.removeData();
  const flags = [
    `--data-dir=${dataDir}`,
    `--name=${name}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    ...clusterFlags,
  ];
  // Without a bump, the restored member has the ids of the old cluster.
  await runTool('etcdutl', 'snapshot', 'restore', `${dataDir}.db`, '--bump-revision=0', ...flags);
  // A new leader does not know how long the log of the member was.
  for (const leader of [second, third]) await cluster.moveLeader(leader);
  member.start();
  await expectFailure(member, /other members still run with the data from before/);
}

async function saveTwice(cluster: Cluster): Promise<void> {
  const [{ dataDir, endpoint, server }] = cluster.members as Members;
  const save = () =>
    startTool(
      'etcdctl',
      `--endpoints=${endpoint}`,
      '--dial-timeout=30s',
      '--keepalive-time=30s',
      'snapshot',
      'save',
      `${dataDir}.db`,
    );
  server?.child.signal('SIGSTOP');
  const first = save();
  await waitUntil('the partial file', TIMEOUT_MS, async () => existsSync(`${dataDir}.db.part`));
  const second = save();
  const isRefused = await second.waitForOutput(() => second.stderr.includes('another snapshot is being saved'), 10_000);
  server?.child.signal('SIGCONT');
  assert.deepEqual([isRefused, await first.expectExit(), await second.expectExit()], [true, 0, 5]);
  await runTool('etcdutl', 'snapshot', 'status', `${dataDir}.db`);
}

/** The flags of the first member of a cluster that has grown name only itself. */
async function wipeFounder(cluster: Cluster): Promise<void> {
  const [founder] = cluster.members as Members;
  const second = await cluster.addRunningMember(founder.kind, { learner: true });
  await cluster.promote(second);
  await founder.kill();
  founder.removeData();
  founder.start();
  await expectLog(founder, /found members with the same cluster id and another history/);
  assert.equal(await second.isHealthy(), false);
}

export function singleScenarios(kind: ServerKind): Scenario[] {
  const scenario = (name: string, run: Scenario['run']) => ({ name, kinds: [kind], run });
  return [
    ...Object.entries(losses).map(([name, lose]) =>
      scenario(`a member stops when its ${name}`, (cluster) => loseFiles(cluster, lose)),
    ),
    scenario('--force-new-cluster after a kill keeps the last write', forceAfterKill),
    scenario('the refusal of a log without its end names a command that works', (cluster) =>
      followAdvice(cluster, cutLog),
    ),
    scenario('a member rebuilds a missing database from its log', rebuildDatabase),
    scenario('a second save to one file is refused', saveTwice),
    scenario('a wiped founder stays out of the cluster that it has forgotten', wipeFounder),
  ];
}

export function clusterScenarios(kind: ServerKind, others: ServerKind): Scenario[] {
  const scenario = (name: string, run: Scenario['run'], kinds = [kind, others, others]) => ({
    name: `${name}, beside ${others}`,
    kinds,
    run,
  });
  return [
    ...(['existing', 'new'] as const).map((state) =>
      scenario(`a wiped member with the state ${state} elects no lagging member`, (cluster) =>
        wipeBesideLaggingMember(cluster, state),
      ),
    ),
    scenario('a wiped follower gets its data back', startAsExisting),
    scenario('a wiped member of two gets its data back', startAsExisting, [kind, others]),
    scenario('the advice for a wiped member of two brings it back', recoverOneOfTwo, [kind, others]),
    scenario('a restored member stays out of the old cluster', restoreOneMember),
    scenario('a member from an old image stays stopped until it is replaced', startOldImage),
  ];
}
