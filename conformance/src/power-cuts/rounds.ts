import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { BackupJob } from '@quorate/bench/backup-job';
import { Child, run, scratchDir } from '@quorate/harness';
import { quorateProgram, Target } from '../backup/target.ts';
import { eventually } from '../support/volume-site.ts';
import { assertNoDamage, type Rack } from './rack.ts';

/** Cuts the power once, on new volumes, and checks what is left. */
export interface Round {
  readonly name: string;
  readonly members: number;
  readonly isQuick?: boolean;
  readonly run: (rack: Rack) => Promise<void>;
}

const blockBytes = 4096;
const firstSegment = 'wal/0000000000000000-0000000000000000.wal';
/** The member is then nearly always within a checkpoint. */
const frequentCheckpoints = '--backend-batch-interval=5ms';

export async function duringWrites(rack: Rack, ...flags: readonly string[]): Promise<void> {
  await rack.start(...flags);
  await rack.writes(200);
  await rack.cut();
  await rack.restart();
}

async function duringFirstStart(rack: Rack): Promise<void> {
  const start = () => rack.start().then(() => rack.whenServing(rack.host));
  await rack.untilChange(rack.volumes[0]?.path as string, 38, start);
  await rack.cut();
  await rack.restart();
}

async function duringDefragmentation(rack: Rack): Promise<void> {
  await rack.start();
  await rack.writes(400);
  await rack.untilChange(rack.host.volume.path, 5, () => rack.host.server.post('maintenance/defragment', {}));
  await rack.cut();
  await rack.restart();
}

async function duringReceivedSnapshot(rack: Rack): Promise<void> {
  await rack.start('--backend-batch-interval=100ms');
  await rack.writes(50);
  const { host, site } = rack;
  await host.kill();
  await rack.writes(400);
  await rack.untilChange(host.volume.path, 16, () => {
    host.start();
    return rack.whenServing(host);
  });
  const [hosts, interrupted] = [rack.random.pick([[host], site.hosts]), host.server.child];
  await rack.cut(hosts);
  await rack.restart(hosts);
  assert.match(interrupted.log + host.server.child.log, /receiving database snapshot/);
}

/** A member purges every 30 seconds, and only the segments that neither a snapshot nor a kept checkpoint needs. */
async function duringPurge(rack: Rack): Promise<void> {
  await rack.start('--max-wals=1', '--max-snapshots=1');
  await rack.writes(50);
  const { host } = rack;
  const request = { key: btoa('d'.repeat(1_000_000)) };
  for (let i = 0; i < 135; i++) await host.server.post('kv/deleterange', request);
  await host.server.post('maintenance/defragment', {});
  await rack.untilChange(`${host.server.dataDir}/member/wal`, 2, () =>
    eventually('a purge', () => host.logs(/"purged","files":.*\.wal/)),
  );
  await rack.cut();
  await rack.restart();
}

/** Zeroes the blocks in which the value of an early write begins. */
function damage({ site, host }: Rack, name: string): void {
  const path = `${host.server.dataDir}/member/${name}`;
  const [bytes, text] = [readFileSync(path), `${site.acknowledged[20]}...`];
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text))
    bytes.fill(0, at - (at % blockBytes), at - (at % blockBytes) + blockBytes);
  writeFileSync(path, bytes, { flag: 'r+', flush: true });
}

async function duringHealing(rack: Rack, name: string): Promise<void> {
  await rack.start();
  await rack.writes(200);
  const { host } = rack;
  await host.stop('SIGTERM');
  damage(rack, name);
  await rack.untilChange(host.volume.path, 34, () => {
    host.start();
    return rack.whenServing(host);
  });
  await rack.cut();
  const interruptedLog = host.server.child.log;
  // This start may have to heal the files again, but it must not salvage them.
  await rack.restart([host], (log) => assert.doesNotMatch(log, /cannot heal|continuing after damage/));
  assert.match(interruptedLog + host.server.child.log, /found damaged files/);
  await host.kill();
  await rack.restart();
}

/** Interrupts `quorate recover` on the stopped first member, and repeats the command unless it has finished. */
async function duringRecover(rack: Rack, changesMax: number, ...flags: readonly string[]): Promise<void> {
  const { host } = rack;
  const { command, args } = quorateProgram();
  const settings = host.server.child.process.spawnargs.slice(1 + args.length);
  const recover = () => new Child(command, [...args, 'recover', '--yes', ...flags, ...settings]);
  const finish = async (child: Child) => assert.equal(await child.expectExit(), 0, child.log);
  const started: Child[] = [];
  await rack.untilChange(host.volume.path, changesMax, () => {
    started.push(recover());
    return finish(started[0] as Child);
  });
  await rack.cut([host], started);
  if (rack.hasInterrupted) await finish(recover());
  await rack.restart([host]);
}

/** Leaves the first member with all acknowledged writes, so that a recovery from its data may lose none. */
async function writeAndSettle(rack: Rack): Promise<void> {
  await rack.start();
  await rack.writes(200);
  await rack.site.endLoad();
  await rack.site.verify(rack.host);
}

async function duringRecoveryOfMajority(rack: Rack): Promise<void> {
  await writeAndSettle(rack);
  await Promise.all(rack.site.hosts.map((host) => host.kill()));
  await duringRecover(rack, 28);
}

async function duringRestore(rack: Rack): Promise<void> {
  await writeAndSettle(rack);
  const [{ command, args }, path] = [quorateProgram(), `${scratchDir('snapshot')}/backup.db`];
  const saved = await run(command, [
    ...args,
    'ctl',
    `--endpoints=${rack.host.server.endpoint}`,
    'snapshot',
    'save',
    path,
  ]);
  assert.equal(saved.exit, 0, saved.stderr);
  await rack.host.kill();
  await duringRecover(rack, 40, `--keep=${path}`);
}

async function duringSalvage(rack: Rack): Promise<void> {
  await writeAndSettle(rack);
  await rack.host.kill();
  await duringRecover(rack, 65, '--salvage');
}

async function duringReplacement(rack: Rack): Promise<void> {
  await rack.start();
  await rack.writes(100);
  await rack.host.kill();
  await rack.writes(10);
  await duringRecover(rack, 38, '--replace');
}

/** The target of the job is on the volume of the member. */
async function duringBackup(rack: Rack): Promise<void> {
  await rack.start();
  await rack.writes(100);
  const { host, site } = rack;
  const target = new Target(`${host.volume.path}/backup/etcd`, {});
  const startJob = async () => {
    const options = { endpoint: host.server.endpoint, flags: ['--interval=100ms'], program: quorateProgram() };
    const logFile = `${scratchDir('job')}/log`;
    const job = await BackupJob.start({ location: target.location, env: process.env }, { ...options, logFile });
    return rack.cleanup.add(job, () => job.kill());
  };
  const jobs: BackupJob[] = [];
  let savedRevision = 0;
  await rack.untilChange(host.volume.path, 80, async () => {
    jobs.push(await startJob());
    await jobs[0]?.waitFor('the cut', (health) => {
      savedRevision = health.savedRevision;
      return false;
    });
  });
  await rack.cut([host], jobs);
  if (savedRevision > 0) {
    await target.run('verify');
    const lastRevision = (await target.periods()).at(-1)?.lastRevision ?? 0;
    assert.ok(lastRevision >= savedRevision, `the backup ends at ${lastRevision}, and not at ${savedRevision}`);
  }
  await rack.restart();
  const job = await startJob();
  await site.endLoad();
  const { header } = await host.server.post<{ header: { revision: string } }>('kv/range', { key: btoa('probe') });
  await job.whenSaved(Number(header.revision));
  await job.stop();
  assertNoDamage(job.log);
  await target.run('verify');
  assert.equal((await target.timelines()).length, 1, 'the job has begun a new timeline');
  const values = await target.export();
  const lost = site.acknowledged.filter((key) => values[key] !== site.load.valueFor(key));
  assert.deepEqual(lost, [], 'the backup lacks acknowledged writes');
}

export const rounds: readonly Round[] = [
  { name: 'writes', members: 1, run: (rack) => duringWrites(rack) },
  {
    name: 'writes with checkpoints',
    members: 1,
    isQuick: true,
    run: (rack) => duringWrites(rack, frequentCheckpoints),
  },
  { name: 'writes to a cluster', members: 3, run: (rack) => duringWrites(rack) },
  { name: 'the first start', members: 1, isQuick: true, run: duringFirstStart },
  { name: 'the first start of a cluster', members: 3, run: duringFirstStart },
  { name: 'a defragmentation', members: 1, isQuick: true, run: duringDefragmentation },
  { name: 'a received snapshot', members: 3, isQuick: true, run: duringReceivedSnapshot },
  { name: 'a purge of the log', members: 1, run: duringPurge },
  { name: 'a healing of the database', members: 1, isQuick: true, run: (rack) => duringHealing(rack, 'snap/db') },
  { name: 'a healing of the log', members: 1, run: (rack) => duringHealing(rack, firstSegment) },
  { name: 'recover without a majority', members: 3, run: duringRecoveryOfMajority },
  { name: 'recover from a snapshot', members: 1, isQuick: true, run: duringRestore },
  { name: 'recover with a salvage', members: 1, run: duringSalvage },
  { name: 'recover that replaces a member', members: 3, run: duringReplacement },
  { name: 'the backup job', members: 1, isQuick: true, run: duringBackup },
];
