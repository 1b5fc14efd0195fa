import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes, SeededRandom, utf8FromBytes } from '@quorate/base';
import { waitUntil, withoutParities } from '@quorate/harness';
import { copyFile, layoutOf } from '@quorate/storage';
import { clusterFlag, copyTree, databasePath, Machine } from '../testing/machine.ts';
import type { MemberRecoveryOptions } from './member-recovery.ts';

const own = { keep: { kind: 'directory', text: '/data', path: '/data' } } as const;
/** The stage nightly tries all steps. An odd stride keeps both kinds of crash. */
const sampling = process.env.QUORATE_ALL_INPUTS === undefined ? 13 : 1;
const cases: Record<string, (machine: Machine, wal: string) => Promise<MemberRecoveryOptions>> = {
  'a lost majority': async () => ({}),
  'a lost log': async ({ disk }, wal) => disk.removeAll(wal).then(() => own),
  'a damaged database': async ({ disk }) => {
    for (const position of [16, 4112]) disk.rot('/data/member/snap/db', position, 1);
    return own;
  },
  'a damaged log and a damaged page': async (machine, wal) => {
    await machine.zero(await machine.logPath(wal), 'value');
    await machine.flip(databasePath, 'value');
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
      // A salvage makes many reads, and then restores like the other cases.
      const stride = (name.startsWith('a damaged') ? 11 : 1) * sampling;
      for (let step = 0, hasCrashed = true; hasCrashed; step += stride) {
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

test('a single member whose log cannot heal a flipped bit keeps its history, as at a start', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['key', 'value']]));
  // The log of a restored member lacks the earlier entries.
  await copyFile(machine.disk, databasePath, '/saved.db');
  await machine.recover({ keep: { kind: 'snapshot', text: '/saved.db', path: '/saved.db' } });
  const before = await machine.read();
  await machine.flip(databasePath, 'value');
  const damaged = await machine.disk.readFile(databasePath);
  const other = await machine.clone();
  assert.match(await machine.recover(), /damaged database.*heal the files from what is intact/s);
  assert.notDeepEqual(await machine.disk.readFile(databasePath), damaged);
  assert.match(await machine.recover(), /The files are usable/);
  assert.deepEqual(await machine.read(), before);
  await other.zero(databasePath, 'key');
  assert.doesNotMatch(await other.recover({ isDryRun: true }).catch(String), /heal the files/);
});

test('a restored directory without parities loses no key to a flipped bit, and only an operator accepts a doubt', async () => {
  const start = new Machine();
  await start.run((client) => client.put([['key', 'value'.padEnd(300, '.')]]));
  await copyFile(start.disk, databasePath, '/saved.db');
  await start.recover({ keep: { kind: 'snapshot', text: '/saved.db', path: '/saved.db' } });
  const before = await start.read();
  const checksums = `${databasePath}.checksums`;
  await start.write(checksums, withoutParities(await start.disk.readFile(checksums)));
  const flipped = async (byte: number, mask: number) => {
    const machine = await start.clone();
    const content = Buffer.from(await machine.disk.readFile(databasePath));
    for (let at = content.indexOf('value'); at >= 0; at = content.indexOf('value', at + 1))
      machine.disk.rot(databasePath, ((at + 200) & ~3) + byte, mask);
    return machine;
  };
  assert.deepEqual(await (await flipped(0, 1)).read(), before);
  // Two bits of the next row give the same checksum as the highest bit of a word.
  const ambiguous = await flipped(3, 0x80);
  await assert.rejects(ambiguous.open(), /quorate recover/);
  assert.match(await ambiguous.recover(), /restores one flipped bit in page \d+.*two other bits/);
  assert.deepEqual(await ambiguous.read(), before);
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
  const hasWarned = () =>
    /alone in its cluster, although --initial-cluster names others/.test(String(machine.warnings));
  const member = await machine.open(clusterFlag);
  await member.start();
  await waitUntil('the warning', 60_000, hasWarned).finally(() => member.stop());
  assert.match(await machine.recover(), /state +forced.*The files are usable/s);
});

test('a member that continues after damage finishes that after a power loss at any step', async () => {
  const start = new Machine('--continue-after-damage');
  await start.run((client) => client.put([['key', 'value']]));
  await start.disk.removeAll('/data/member/wal');
  for (let step = 0, hasCrashed = true; hasCrashed; step += 3) {
    const machine = await start.clone();
    machine.operationsLeft = step;
    const member = await machine.open().catch(() => undefined);
    hasCrashed = machine.operationsLeft < 0;
    machine.operationsLeft = Number.POSITIVE_INFINITY;
    await member?.stop().catch(() => {});
    machine.disk.crash(new SeededRandom(step), step % 2 === 0 ? 'synced' : 'torn');
    assert.deepEqual((await machine.read()).values, { key: 'value' }, `step ${step}`);
  }
});
