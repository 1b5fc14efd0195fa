import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { concatBytes, SeededRandom } from '@quorate/base';
import { chooseRevision } from '@quorate/recovery';
import { RequestField } from '../replica/proposals.ts';
import { put } from '../testing/local-cluster.ts';
import { clusterFlag, copyTree, databasePath, Machine } from '../testing/machine.ts';
import { examine } from './testing/examine.ts';

const keepLog = { keep: { kind: 'directory', text: '/data', path: '/data' } } as const;
const keepSnapshot = { keep: { kind: 'snapshot', text: databasePath, path: databasePath } } as const;
const billion = 1_000_000_000;

async function savedSnapshot({ disk }: Machine): Promise<Uint8Array> {
  const database = await disk.readFile(databasePath);
  return concatBytes([database, createHash('sha256').update(database).digest()]);
}

const laterPuts = (count: number) => Array.from({ length: count }, (_, i) => [`later${i}`, 'x'] as const);

// With the smaller count, the log has a Raft snapshot after the saved one.
for (const flags of [['--snapshot-count=5'], ['--snapshot-count=1000'], ['--continue-after-damage']]) {
  test(`a snapshot that is copied over the database waits for the operator's choice, with ${flags}`, async () => {
    const machine = new Machine(...flags);
    await machine.run((client) => client.put([['precious', 'value']]));
    const snapshot = await savedSnapshot(machine);
    await machine.run((client) => client.delete('precious').then(() => client.put(laterPuts(20))));
    await machine.write(databasePath, snapshot);
    const choices = /saved snapshot of revision 2.*--keep=\/data\/member\/snap\/db`.*--keep=\/data`/;
    await assert.rejects(machine.open(), choices);
    assert.match(await machine.recover(), choices);
    assert.deepEqual(await machine.disk.readFile(databasePath), snapshot);

    const other = await machine.clone();
    await machine.recover(keepSnapshot);
    assert.deepEqual((await machine.read()).values, { precious: 'value' });
    await other.recover(keepLog);
    assert.deepEqual((await other.read()).values, Object.fromEntries(laterPuts(20)));
  });
}

test('a member starts on a snapshot that its log does not change, and again after it has written to that file', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['key', 'value']]));
  await machine.write(databasePath, await savedSnapshot(machine));
  await machine.run((client) => client.put([['key', 'newer']]));
  assert.deepEqual((await machine.read()).values, { key: 'newer' });
});

test('a member says that it applies its log to an older copy of its database', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['key', 'value']]));
  const copy = await machine.disk.readFile(databasePath);
  await machine.run((client) => client.delete('key'));
  assert.doesNotMatch(String(machine.warnings), /older/);
  await machine.write(databasePath, copy);
  await machine.read();
  assert.match(String(machine.warnings), /older than its last checkpoint/);
});

test('a power cut at any step of a checkpoint does not look like an older copy of the database', async () => {
  const start = new Machine();
  await start.run((client) => client.put([['key', 'value']]));
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    const machine = await start.clone();
    await machine
      .run(async (client) => {
        await client.put([['key', 'newer']]);
        // The stop makes the checkpoint.
        machine.operationsLeft = step;
      })
      .catch((error: unknown) => assert.ok(machine.disk.isStopped, String(error)));
    hasCrashed = machine.operationsLeft < 0;
    machine.operationsLeft = Number.POSITIVE_INFINITY;
    machine.disk.crash(new SeededRandom(step), 'synced');
    assert.deepEqual((await machine.read()).values, { key: 'newer' });
    assert.doesNotMatch(String(machine.warnings), /older/, `step ${step}`);
  }
});

test('restored files beside a newer checksum file get the advice that lets the member start', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['key', 'value']]));
  const backup = await machine.clone();
  await machine.run((client) => client.put(laterPuts(3)));
  await backup.write(`${databasePath}.checksums`, await machine.disk.readFile(`${databasePath}.checksums`));
  await assert.rejects(backup.open(), /restored older files on purpose, delete \/data\/member\/snap\/db.checksums/);
  await backup.disk.remove(`${databasePath}.checksums`);
  assert.deepEqual((await backup.read()).values, { key: 'value' });
});

test('a member that continues without its majority raises the revision, also after a power loss at any step', async () => {
  const start = new Machine();
  await start.run((client) => client.put([['old', 'value']]));
  const older = await start.disk.readFile(databasePath);
  await start.run((client) => client.create('key', 'value').then(client.addVoter));
  // The transaction is only in the log.
  await start.write(databasePath, older);
  for (let step = 0, hasCrashed = true; hasCrashed; step += 3) {
    const machine = await start.clone();
    const least = chooseRevision(Date.now(), 0);
    machine.operationsLeft = step;
    const plan = await machine.recover().catch(() => '');
    hasCrashed = machine.operationsLeft < 0;
    machine.operationsLeft = Number.POSITIVE_INFINITY;
    machine.disk.crash(new SeededRandom(step), step % 2 === 0 ? 'synced' : 'torn');
    if (hasCrashed) await machine.recover();
    const { revision, ...rest } = await machine.read(clusterFlag);
    if (!hasCrashed) assert.ok(plan.includes(`The revision jumps to ${revision},`), plan);
    const expected = { values: { old: 'value', key: 'value' }, compacted: -1, hasAuth: false };
    assert.deepEqual([rest, revision >= least], [expected, true], `step ${step}`);
    // A repeated step records the recovery only once.
    const { descent } = (await examine(machine)).own.contents.database ?? assert.fail();
    assert.deepEqual(
      descent.map((one) => [one.fromRevision, one.revision]),
      [[3, revision]],
      `step ${step}`,
    );
  }
});

test('no healing returns to the revisions from before a recovery', async () => {
  const machine = new Machine();
  await machine.loseMajority();
  const older = await machine.disk.readFile(databasePath);
  await machine.recover();
  await machine.run((client) => client.put(laterPuts(3)));
  const withoutDatabase = await machine.clone();
  await withoutDatabase.disk.remove(databasePath);
  await assert.rejects(withoutDatabase.open(), /quorate recover/);
  await machine.write(databasePath, older);
  await assert.rejects(machine.open(), /quorate recover/);
});

test('a single member with all its writes keeps its revision when it moves', async () => {
  const start = new Machine();
  await start.run((client) => client.put([['key', 'value']]));
  const machine = new Machine('--initial-advertise-peer-urls=http://localhost:2390');
  await copyTree(start.disk, machine.disk, '', '');
  await machine.recover();
  assert.equal((await machine.read()).revision, 2);
});

test('a plan that heals a single member names the write that a start has cut off its log', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['key', 'value']]));
  await machine.write(`${await machine.logPath()}.broken`, Uint8Array.of(1));
  await machine.flip(databasePath, 'value');
  assert.match(await machine.recover(), /heal the files.*last write to the log was incomplete.*revision jumps/s);
  const { values, revision } = await machine.read();
  assert.deepEqual([values, revision > billion], [{ key: 'value' }, true]);
});

test('the alarm NOSPACE outlasts a restart, but not a restore', async () => {
  const machine = new Machine();
  const first = await machine.open();
  await first.start();
  await put(first, 'key', 'value');
  const { AlarmRequest } = etcdserverpb;
  const alarm = AlarmRequest.encode(AlarmRequest.create({ action: 1, alarm: 1, memberId: first.memberId }));
  await new Promise((applied, failed) => first.proposals.propose(RequestField.alarm, alarm, { applied, failed }));
  await first.stop();
  const alarmsAfterStart = async () => {
    const member = await machine.open();
    await member.start();
    // This entry follows the entries that the start has proposed.
    await put(member, 'key', 'value');
    await member.stop();
    return member.alarms();
  };
  assert.deepEqual(await alarmsAfterStart(), ['NOSPACE']);
  await machine.recover(keepSnapshot);
  assert.deepEqual(await alarmsAfterStart(), []);
});

test('a separate log needs no instance file if it has the last request of the database', async () => {
  const [machine, other] = [new Machine('--wal-dir=/log'), new Machine('--wal-dir=/log')];
  await machine.run((client) => client.put([['key', 'own']]));
  await other.run((client) => client.put([['key', 'other']]));
  for (const path of ['/log/quorate.instance', '/data/member/quorate.instance']) {
    for (const lose of [() => machine.disk.remove(path), () => machine.write(path, new Uint8Array(200))]) {
      await lose();
      assert.match(await machine.recover(), /The files are usable/);
      assert.deepEqual((await machine.read()).values, { key: 'own' });
    }
  }
  await other.disk.removeAll('/log');
  await copyTree(machine.disk, other.disk, '/log', '/log');
  await other.disk.remove('/log/quorate.instance');
  await assert.rejects(other.read(), { code: 'datadir/foreign-log' });
});

test('a second restore of a backup repeats no revision if only the separate log is left', async () => {
  const machine = new Machine('--wal-dir=/log');
  await machine.run((client) => client.put([['key', 'value']]));
  await machine.write('/backup.db', await savedSnapshot(machine));
  const keep = { keep: { kind: 'snapshot', text: '/backup.db', path: '/backup.db' } } as const;
  // The clock of the first restore is far ahead.
  await machine.recover(keep, { revisionBump: 5e14 });
  const { revision } = await machine.read();
  await machine.disk.removeAll('/data');
  await machine.recover(keep);
  assert.equal((await machine.read()).revision, revision + billion);
});
