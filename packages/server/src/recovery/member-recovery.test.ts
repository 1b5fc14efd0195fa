import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes, type Logger, MemoryDisk, SeededRandom, silentLogger, utf8FromBytes } from '@quorate/base';
import { describeFindings, planRecovery } from '@quorate/recovery';
import { ConfChangeKind, encodeMember } from '@quorate/state-machine';
import { copyFile, layoutOf } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { put, read } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { MemberRecovery, type MemberRecoveryOptions } from './member-recovery.ts';

const ownFlags = ['--name=m1', '--data-dir=/data', '--heartbeat-interval=1', '--election-timeout=10'];
const clusterFlag = '--initial-cluster=m1=http://localhost:2380,m2=http://localhost:2381';
const walShape = { segmentBytes: 16_384, preallocation: 'sparse' } as const;

/** A machine whose power may fail after some operations of its disk. */
class Machine {
  operationsLeft = Number.POSITIVE_INFINITY;
  readonly disk = new MemoryDisk({ onOperation: () => (this.operationsLeft-- === 0 ? 'crash' : undefined) });
  readonly flags: readonly string[];
  readonly warnings: string[] = [];

  constructor(...flags: readonly string[]) {
    this.flags = [...ownFlags, ...flags];
  }

  open(...flags: readonly string[]): Promise<Member> {
    const logger: Logger = { ...silentLogger, warn: (message) => void this.warnings.push(message) };
    const config = makeConfig(parseArguments([...this.flags, ...flags]), { sharesProcess: true });
    return Member.open({ ...memberDeps(this.disk), walShape, logger }, config);
  }

  /** Leaves the files of a member that has a key, and has then added a voter which never starts. */
  async loseMajority(): Promise<void> {
    const member = await this.open();
    await member.start();
    await put(member, 'key', 'value');
    const added = { id: 2n, name: '', peerUrls: ['http://localhost:2381'], clientUrls: [], isLearner: false };
    const change = { type: ConfChangeKind.addNode, nodeId: added.id, context: encodeMember(added) };
    await new Promise((applied, failed) =>
      (member.proposals as MemberReplica).proposeConfChange(change, { applied, failed }),
    );
    await member.stop();
  }

  /** Returns the verdict, after it has carried out a plan. */
  async recover(options: MemberRecoveryOptions = {}): Promise<string> {
    const deps = {
      ...memberDeps(this.disk),
      walShape,
      onFatal() {},
      probe: async () => 'refused',
      withMembership: assert.fail,
    };
    const recovery = new MemberRecovery(deps as never, makeConfig(parseArguments(this.flags)), options);
    try {
      const findings = await recovery.examine();
      const verdict = planRecovery(findings);
      if (verdict.kind === 'plan') await recovery.carryOut(findings, verdict);
      return `${describeFindings(findings, 0).join('\n')}\n${verdict.kind === 'plan' ? verdict.summary : verdict.reason}`;
    } finally {
      await recovery.close().catch(() => {});
    }
  }

  async expectKey(step = ''): Promise<void> {
    const member = await this.open(clusterFlag);
    await member.start();
    const found = [await read(member, 'key'), member.cluster.members.length];
    await member.stop();
    assert.deepEqual(found, ['value', 1], step);
  }

  /** Returns a machine with the same files. */
  async clone(): Promise<Machine> {
    const copy = new Machine(...this.flags);
    await copyTree(this.disk, copy.disk, '', '');
    return copy;
  }
}

async function copyTree(from: MemoryDisk, to: MemoryDisk, source: string, target: string): Promise<void> {
  await to.makeDirectory(target || '/');
  for (const name of await from.list(source || '/')) {
    const content = await from.readFile(`${source}/${name}`).catch(() => undefined);
    if (content === undefined) await copyTree(from, to, `${source}/${name}`, `${target}/${name}`);
    else {
      const file = await to.open(`${target}/${name}`, { write: true, create: true });
      await file.writeAndDatasync([content], 0).finally(() => file.close());
    }
  }
  await to.syncDirectory(target || '/');
}

const own = { keep: { kind: 'directory', text: '/data', path: '/data' } } as const;
const cases: Record<string, (machine: Machine, wal: string) => Promise<MemberRecoveryOptions>> = {
  'a lost majority': async () => ({}),
  'a lost log': async ({ disk }, wal) => disk.removeAll(wal).then(() => own),
  'a damaged database': async ({ disk }) => {
    for (const position of [16, 4112]) disk.rot('/data/member/snap/db', position, 1);
    return own;
  },
  'another directory': async ({ disk }, wal) => {
    await copyTree(disk, disk, '/data', '/volume');
    await copyTree(disk, disk, wal, '/volume-wal');
    await disk.removeAll('/data/member/snap/db');
    return { keep: { kind: 'directory', text: '/volume', path: '/volume', walPath: '/volume-wal' } };
  },
  'a database within the directory': async () => ({
    keep: { kind: 'snapshot', text: 'db', path: '/data/member/snap/db' },
  }),
  'a saved database': async ({ disk }) => {
    await copyFile(disk, '/data/member/snap/db', '/saved.db');
    return { keep: { kind: 'snapshot', text: '/saved.db', path: '/saved.db' } };
  },
};

for (const [name, prepare] of Object.entries(cases)) {
  for (const walDir of ['', '/wal']) {
    test(`a recovery from ${name} can be repeated after a power loss at any step, with --wal-dir=${walDir}`, async () => {
      const start = new Machine(`--wal-dir=${walDir}`);
      await start.loseMajority();
      const options = await prepare(start, layoutOf('/data', walDir).wal);
      for (let step = 0, hasCrashed = true; hasCrashed; step++) {
        const machine = await start.clone();
        machine.operationsLeft = step;
        await machine.recover(options).catch(() => {});
        hasCrashed = machine.operationsLeft < 0;
        machine.operationsLeft = Number.POSITIVE_INFINITY;
        machine.disk.crash(new SeededRandom(step), step % 2 === 0 ? 'synced' : 'torn');
        if (hasCrashed) await machine.recover(options);
        await machine.expectKey(`step ${step}`);
      }
    });
  }
}

test('a founder whose flags and database name no other member finds its cluster in the log', async () => {
  const machine = new Machine();
  await machine.loseMajority();
  await machine.disk.removeAll('/data/member/snap/db');
  assert.match(await machine.recover(), /localhost:2381 does not respond.*make this member the only one/s);
});

test('files that were moved back after an interrupted recovery are not deleted', async () => {
  const start = new Machine();
  await start.loseMajority();
  await copyFile(start.disk, '/data/member/snap/db', '/saved.db');
  const options = { keep: { kind: 'snapshot', text: '/saved.db', path: '/saved.db' } } as const;
  for (let step = 0; step < 500; step++) {
    const machine = await start.clone();
    const { disk } = machine;
    machine.operationsLeft = step;
    await machine.recover(options).catch(() => {});
    machine.operationsLeft = Number.POSITIVE_INFINITY;
    disk.crash(new SeededRandom(step), 'synced');
    const record = await disk.readFile('/data/member/quorate.recovery').catch(() => emptyBytes);
    if (!utf8FromBytes(record).includes('"isSetAside":true')) continue;
    await disk.remove('/saved.db');
    for (const name of await disk.list('/data/member'))
      if (name.includes('.aside')) await disk.rename(`/data/member/${name}`, `/data/member/${name.split('.')[0]}`);
    assert.match(await machine.recover(), /cannot finish it.*--keep=\/data continues/s);
    await machine.recover(own);
    return machine.expectKey();
  }
  assert.fail('the recovery never sets the files aside');
});

for (const walDir of ['', '/wal']) {
  test(`the own directory keeps its log when it is chosen after an interrupted restore, with --wal-dir=${walDir}`, async () => {
    const start = new Machine(`--wal-dir=${walDir}`);
    await start.loseMajority();
    await copyFile(start.disk, '/data/member/snap/db', '/saved.db');
    let interruptions = 0;
    for (let step = 0, hasCrashed = true; hasCrashed; step += 3) {
      const machine = await start.clone();
      machine.operationsLeft = step;
      await machine.recover({ keep: { kind: 'snapshot', text: '/saved.db', path: '/saved.db' } }).catch(() => {});
      hasCrashed = machine.operationsLeft < 0;
      machine.operationsLeft = Number.POSITIVE_INFINITY;
      machine.disk.crash(new SeededRandom(step), 'synced');
      if (!(await machine.disk.exists('/data/member/quorate.recovery'))) continue;
      interruptions++;
      assert.match(await machine.recover(own), /continue with the data in/, `step ${step}`);
      await machine.expectKey(`step ${step}`);
    }
    assert.ok(interruptions > 5);
  });
}

test('a member that continues at another address tells the cluster that address', async () => {
  const start = new Machine();
  await start.loseMajority();
  const machine = new Machine('--initial-advertise-peer-urls=http://localhost:2390');
  await copyTree(start.disk, machine.disk, '', '');
  await machine.recover();
  const member = await machine.open();
  await member.start();
  await member.stop();
  assert.deepEqual(
    member.cluster.members.map(({ peerUrls }) => peerUrls),
    [['http://localhost:2390']],
  );
});

test('no member starts on a directory whose recovery is unfinished', async () => {
  const machine = new Machine();
  await machine.loseMajority();
  const file = await machine.disk.open('/data/member/quorate.recovery', { write: true, create: true });
  await file.writeAndDatasync([emptyBytes], 0).finally(() => file.close());
  await assert.rejects(machine.open(), { code: 'datadir/unfinished-recovery' });
});

test('a directory without data becomes no cluster, neither by the command nor by --force-new-cluster', async () => {
  const machine = new Machine(clusterFlag);
  assert.match(await machine.recover(), /state +empty.*has no data/s);
  await assert.rejects(machine.open('--force-new-cluster'), /needs the data of a member, but \/data has none/);
  assert.equal(await machine.disk.exists('/data'), false);
  const alone = new Machine();
  await (await alone.open('--force-new-cluster')).stop();
  assert.match(String(alone.warnings), /finds no data, so the cluster starts empty/);
});

test('a recovered member is found as forced, and warns that the members of its flags are missing', async () => {
  const machine = new Machine();
  await machine.loseMajority();
  assert.match(await machine.recover(), /keys +1 at revision 2.*make this member the only one/s);
  await machine.expectKey();
  assert.match(String(machine.warnings), /alone in its cluster, although --initial-cluster names others/);
  assert.match(await machine.recover(), /state +forced.*The files are usable/s);
});
