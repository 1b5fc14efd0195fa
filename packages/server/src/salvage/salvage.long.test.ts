import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CodedError, utf8ToBytes } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import { fakeBackup } from '../testing/fake-backup.ts';
import { copyTree, databasePath, Machine } from '../testing/machine.ts';

const valueAt = (round: number, key: number): string => `<${round}/${key}>`.padEnd(400, '.');
const keys = 30;
const expected = Object.fromEntries(Array.from({ length: keys }, (_, key) => [`k${key}`, valueAt(2, key)]));

/**
 * Returns the files of a restored member, whose log has only round 2. Round 0 is compacted, except for the key `cold`.
 */
async function makeFiles({ hasAuth = false } = {}): Promise<Machine> {
  // The damages below depend on the commits, so no timer may add one on a slow machine.
  const machine = new Machine('--backend-batch-interval=1h');
  const round = (number: number) =>
    Array.from({ length: keys }, (_, key) => [`k${key}`, valueAt(number, key)] as const);
  await machine.run(async (client) => {
    await client.put([
      ['cold', '<cold>'.padEnd(5000, '.')],
      ['cold2', '<cold2>'.padEnd(5000, '.')],
      ...round(0),
      ['gone', 'old'],
    ]);
    await client.compact();
    await client.put(round(1).slice(0, 15));
    await client.delete('gone');
    await client.put(round(1).slice(15));
  });
  await machine.recover({ keep: { kind: 'snapshot', text: 'db', path: databasePath } }, { revisionBump: 0 });
  await machine.run(async (client) => {
    await client.put(round(2));
    if (hasAuth) await client.enableAuth();
  });
  return machine;
}

const [plain, secured] = [await makeFiles(), await makeFiles({ hasAuth: true })];
const withoutCold = ({ cold, cold2, ...rest }: Record<string, string>) => rest;

test('the checksums find a flipped bit, and the plan says that nothing is lost', async () => {
  const machine = await plain.clone();
  await machine.flip(databasePath, '<cold>');
  assert.match(
    await machine.recover({ salvages: true }),
    /restored a flipped bit.*No write that these files had is lost/s,
  );
  const { values, revision, compacted } = await machine.read();
  assert.deepEqual([withoutCold(values), values.cold?.slice(0, 6)], [expected, '<cold>']);
  assert.ok(revision > 1e9 && compacted === revision);
});

test('after a start has cut the log, a salvage says that writes may be lost', async () => {
  const machine = await plain.clone();
  const segment = (await machine.disk.list('/data/member/wal')).findLast((name) => name.endsWith('.wal'));
  await (await machine.disk.open(`/data/member/wal/${segment}.broken`, { write: true, create: true })).close();
  await machine.flip(databasePath, '<cold>');
  assert.match(await machine.recover({ salvages: true }), /torn record, so writes after revision \d+ may be lost/);
});

test('a page that is lost before the compaction loses its keys, and makes no other key doubtful', async () => {
  const machine = await plain.clone();
  await machine.zero(databasePath, '<cold>');
  assert.match(await machine.recover(), /revisions are lost or incomplete: 2/);
  assert.equal((await machine.read()).values.cold, undefined);
  assert.deepEqual(await machine.doubtfulKeys(), {});
});

test('a key whose tombstone is lost returns only with a report', async () => {
  const machine = await plain.clone();
  await machine.zero(databasePath, '\x0a\x04gone', (bytes, at) => bytes[at - 1] === 0x74);
  await machine.recover();
  assert.equal((await machine.read()).values.gone, 'old');
  assert.equal((await machine.doubtfulKeys()).gone, 'outdated');
});

test('the log gives back the lost pages of a database without checksums', async () => {
  const machine = await plain.clone();
  await machine.dropChecksums();
  await machine.zero(databasePath, '<2/20>');
  const text = await machine.recover();
  assert.doesNotMatch(text, /lost/);
  assert.match(text, /No checksums confirm the database/);
  assert.deepEqual(withoutCold((await machine.read()).values), expected);
});

for (const [bucket, key, value] of [
  ['key', 'a key of another bucket', ''],
  ['key', '\0\0\0\0\0\0\0\x7f_\0\0\0\x04\0\0\0\0', '\x0a\x01k'],
  ['meta', 'finishedCompactRev', 'short'],
  ['lease', '12345678', '\x0a'],
  ['authUsers', 'ann', '\x0a'],
  ['authRoles', 'reader', '\x0a'],
  ['alarm', '\x0a', ''],
  ['members', 'abc', '{'],
  ['members_removed', 'no id', 'removed'],
  ['members', 'abc', '{"id":1}'],
  ['cluster', 'downgrade', '{'],
  ['meta', 'term', 'short'],
] as const) {
  test(`an invalid record ${JSON.stringify([key, value])} in the bucket ${bucket} is salvaged`, async () => {
    const machine = await plain.clone();
    await machine.dropChecksums((transaction) =>
      transaction.bucket(utf8ToBytes(bucket))?.put(utf8ToBytes(key), utf8ToBytes(value)),
    );
    await assert.rejects(machine.read(), /quorate recover/);
    assert.doesNotMatch(await machine.recover(), /The files are usable/);
    assert.deepEqual(withoutCold((await machine.read()).values), expected);
  });
}

test('a block that the device cannot read costs only its own records', async () => {
  const machine = await plain.clone();
  await machine.makeUnreadable(databasePath, '<cold>');
  assert.match(await machine.recover(), /The device cannot read 1 block/);
  assert.deepEqual(withoutCold((await machine.read()).values), expected);
});

test('the entries before a hole in the log are applied, and the keys of later entries are reported', async () => {
  const machine = await plain.clone();
  const older = await machine.disk.readFile(databasePath);
  await machine.run((client) => client.put(Array.from({ length: 30 }, (_, i) => [`new${i}`, valueAt(3, i)])));
  await machine.write(databasePath, older);
  await machine.zero(await machine.logPath(), '<3/15>');
  assert.match(await machine.recover(), /Writes after revision \d+ are lost/);
  const { values } = await machine.read();
  assert.deepEqual([values.new0, values.new29], [valueAt(3, 0), undefined]);
  assert.equal((await machine.doubtfulKeys()).new29, 'lost-write');
});

test('a key is reported if a log with a lost end may have replaced a later record of it', async () => {
  const machine = await plain.clone();
  const older = Buffer.from(await machine.disk.readFile(databasePath));
  const firstSegment = await machine.logPath();
  await machine.run(async (client) => {
    await client.delete('k0');
    await client.put([3, 4, 5].map((round) => ['x', `<${round}/x>`.padEnd(9000, '.')]));
    await client.put([['k0', '<again>']]);
  });
  // The newer commits lose their roots, and the older ones their last leaf and another one.
  const bytes = Buffer.from(await machine.disk.readFile(databasePath));
  for (let at = 0; at < bytes.length; at += 4096) {
    const page = bytes.subarray(at, at + 4096);
    if (page.includes('consistent_index') && !page.equals(older.subarray(at, at + 4096))) page.fill(0);
  }
  await machine.write(databasePath, bytes);
  for (const text of ['<2/15>', '<2/29>']) await machine.zero(databasePath, text);
  // The log can neither give back those leaves nor reach the last record.
  await machine.zero(firstSegment, '<2/20>');
  for (const text of ['<5/x>', '<again>']) await machine.zero(await machine.logPath(), text);
  assert.match(await machine.recover(), /Writes after revision 100 are lost/);
  const [{ values }, doubts] = [await machine.read(), await machine.doubtfulKeys()];
  assert.deepEqual([values.x?.slice(0, 5), doubts.x, values.k0], ['<4/x>', 'outdated', undefined]);
  assert.equal(doubts.k0, 'missing');
});

test('the checksums of a lost database show that a log is an old copy, even after damage in them', async () => {
  const machine = await plain.clone();
  const path = await machine.logPath();
  const older = await machine.disk.readFile(path);
  await machine.run((client) => client.put([['k1', 'later']]));
  const database = await plain.disk.readFile(databasePath);
  await machine.write(path, older);
  await machine.disk.remove(databasePath);
  machine.disk.rot(`${databasePath}.checksums`, 0, 1);
  await machine.write('/data/member/snap/db.1.broken', database);
  assert.match(await machine.recover(), /Writes after revision 95 are lost/);
});

test('a value that may be damaged is reported as such, even if its key also lacks a write', async () => {
  const machine = await plain.clone();
  const older = await machine.disk.readFile(databasePath);
  await machine.run((client) => client.create('cold', 'never written'));
  await machine.write(databasePath, older);
  await machine.disk.remove(`${databasePath}.checksums`);
  await machine.flip(databasePath, '<cold>');
  assert.match(await machine.recover(), /skips 1 request/);
  assert.equal((await machine.doubtfulKeys()).cold, 'unchecked');
});

test('a transaction that depends on a lost key writes nothing, and its key is reported', async () => {
  const machine = await plain.clone();
  const older = await machine.disk.readFile(databasePath);
  await machine.run((client) => client.create('cold', 'never written'));
  await machine.write(databasePath, older);
  await machine.zero(databasePath, '<cold>');
  assert.match(await machine.recover(), /skips 1 request/);
  assert.equal((await machine.read()).values.cold, undefined);
  assert.deepEqual(await machine.doubtfulKeys(), { cold: 'lost-write' });
});

test('authentication stays on when its records are lost, and the report has a new password', async () => {
  const machine = await secured.clone();
  await machine.zero(databasePath, 'authEnabled');
  await machine.zero(await machine.logPath(), '<2/20>');
  assert.match(await machine.recover(), /Authentication may have been on, so it is on now/);
  assert.equal((await machine.read()).hasAuth, true);
  assert.match(String((await machine.report()).at(-1)?.rootPassword), /^\w{32}$/);
});

test('authentication stays off when its records are lost but the log shows an anonymous write', async () => {
  const machine = await plain.clone();
  await machine.zero(databasePath, 'authRevision');
  await machine.recover();
  const { hasAuth, values } = await machine.read();
  assert.deepEqual([hasAuth, withoutCold(values)], [false, expected]);
});

test('two damaged directories of one history give all keys together', async () => {
  const [machine, other] = [await plain.clone(), await plain.clone()];
  await machine.zero(databasePath, '<cold>');
  await other.zero(databasePath, '<0/15>');
  await copyTree(other.disk, machine.disk, '/data', '/other');
  assert.match(await machine.recover({ combined: [{ path: '/other' }] }), /No write that these files had is lost/);
  assert.equal((await machine.read()).values.cold?.length, 5000);
});

test('a database beside the log of another history is refused', async () => {
  const [machine, other] = [new Machine(), new Machine()];
  await other.run((client) => client.put([['other', '1']]));
  await machine.run((client) =>
    client.put([
      ['a', '1'],
      ['b', '1'],
    ]),
  );
  await machine.write(databasePath, await other.disk.readFile(databasePath));
  assert.match(await machine.recover(), /was not written from the log.*move this one away/);
  await machine.disk.remove(databasePath);
  assert.deepEqual((await machine.read()).values, { a: '1', b: '1' });
});

test('a directory with the same ids and another history is refused', async () => {
  const [machine, other] = [await plain.clone(), await plain.clone()];
  await machine.run((client) => client.put([['fork', 'one']]));
  await other.run((client) => client.put([['fork', 'two']]));
  await copyTree(other.disk, machine.disk, '/data', '/other');
  assert.match(await machine.recover({ combined: [{ path: '/other' }] }), /Nothing proves that .* different entries/);
  await machine.disk.removeAll('/other/member/wal');
  await machine.dropChecksums();
  await machine.disk.removeAll('/data/member/wal');
  const options = { combined: [{ path: '/other' }] };
  assert.match(await machine.recover(options), /Nothing proves that .* different keys/);
});

test('a backup fills the holes, and adds its later revisions', async () => {
  const [machine, later] = [await plain.clone(), await plain.clone()];
  await later.run((client) => client.put([['later', 'write']]));
  await machine.zero(databasePath, '<cold>');
  const write = async (path: string) => machine.write(path, await later.disk.readFile(databasePath));
  await machine.recover({ backup: fakeBackup(write) });
  const { values, hasAuth } = await machine.read();
  assert.deepEqual([values.cold?.length, values.later, hasAuth], [5000, 'write', false]);
});

test('a backup from before authentication does not switch it off, and the later writes are reported', async () => {
  const machine = await plain.clone();
  const older = await machine.disk.readFile(databasePath);
  await machine.run((client) => client.put([['k1', 'later']]).then(client.enableAuth));
  await machine.disk.remove(databasePath);
  await machine.recover({ backup: fakeBackup((path) => machine.write(path, older)) });
  assert.deepEqual([(await machine.read()).hasAuth, await machine.doubtfulKeys()], [true, { k1: 'lost-write' }]);
});

test('a flipped bit in the flag of a snapshot does not switch authentication off', async () => {
  const machine = await secured.clone();
  await machine.write('/saved.db', await machine.disk.readFile(databasePath));
  await machine.flip('/saved.db', 'd\x01');
  await machine.recover({ keep: { kind: 'snapshot', text: '', path: '/saved.db' }, outputPath: '/new' });
  assert.equal((await machine.read('--data-dir=/new')).hasAuth, true);
});

test('the revision rises although the records of an earlier jump are lost', async () => {
  const machine = await plain.clone();
  const older = await machine.disk.readFile(databasePath);
  await machine.recover({ salvages: true });
  await machine.read();
  for (const name of await machine.disk.list('/data/member'))
    if (name.includes('aside') || name === 'wal') await machine.disk.removeAll(`/data/member/${name}`);
  await machine.write(databasePath, older);
  await machine.recover({ salvages: true });
  assert.ok((await machine.read()).revision > 2e9);
});

test('a member reads the spare of an instance file that the device cannot read', async () => {
  const machine = await plain.clone();
  const readFile = machine.disk.readFile.bind(machine.disk);
  machine.disk.readFile = (path) =>
    path.endsWith('/quorate.instance')
      ? Promise.reject(new CodedError('io/EIO', 'input/output error'))
      : readFile(path);
  assert.deepEqual(withoutCold((await machine.read()).values), expected);
});

test('a start heals a block that the device cannot read, unless it is at the end of the log', async () => {
  for (const place of ['database', 'log']) {
    // The inspection at a start reads the beginning of the first segment.
    const machine = place === 'log' ? new Machine() : await plain.clone();
    if (place === 'log') await machine.run((client) => client.put(Object.entries(expected)));
    await machine.makeUnreadable(place === 'log' ? await machine.logPath() : databasePath, '<2/15>');
    assert.deepEqual(withoutCold((await machine.read()).values), expected);
    assert.match(String(machine.warnings), new RegExp(`healed the ${place}`));
  }
  const machine = await plain.clone();
  await machine.run((client) => client.put([['last', '<last>']]));
  await machine.makeUnreadable(await machine.logPath(), '<last>');
  await assert.rejects(machine.read(), /end of the log is lost.*quorate recover/);
});

/** Returns the files that etcd leaves if it starts on an old database without a log. Its log has no sync marks. */
async function makeLogOnOldDatabase(): Promise<Machine> {
  const machine = new Machine('--unsafe-no-fsync');
  await machine.run(async () => {});
  // The keys of the old database, which no entry has.
  const member = await machine.open();
  for (const [key, value] of Object.entries({ cold: '<cold>', ...expected })) {
    const request = etcdserverpb.PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(value) });
    member.store.begin();
    member.store.putRequest(request);
    member.store.end();
  }
  await member.stop();
  await machine.run((client) => client.put([['new', '<new>']]));
  await machine.dropChecksums();
  return machine;
}

test('a log that etcd has begun on an old database does not replace that database', async () => {
  for (const text of ['<cold>', '<new>']) {
    const machine = await makeLogOnOldDatabase();
    await machine.zero(databasePath, text);
    await machine.zero(databasePath, '<cold>').catch(() => {});
    await assert.rejects(machine.read(), /quorate recover/);
    await machine.recover();
    assert.equal((await machine.read()).values.k20, expected.k20);
  }
});

test('a damaged snapshot is salvaged into another directory, and no other file changes', async () => {
  const machine = await plain.clone();
  await machine.write('/saved.db', await machine.disk.readFile(databasePath));
  await machine.zero('/saved.db', '<cold>');
  const before = await machine.disk.list('/data/member');
  await machine.recover({ keep: { kind: 'snapshot', text: '', path: '/saved.db' }, outputPath: '/new' });
  assert.deepEqual([await machine.disk.list('/data/member'), await machine.disk.list('/new')], [before, ['member']]);
  assert.ok(await machine.disk.exists(layoutOf('/new').database));
  assert.deepEqual(withoutCold((await machine.read('--data-dir=/new')).values), expected);
});

test('the command heals the files that a start would heal, and the revision stays', async () => {
  const machine = await plain.clone();
  const { revision } = await machine.read();
  await machine.zero(await machine.logPath(), '<2/15>');
  assert.match(await machine.recover(), /damaged log.*heal the files/s);
  assert.match(await machine.recover(), /The files are usable/);
  assert.equal((await machine.read()).revision, revision);
});

const flag = '--continue-after-damage';

test('with the flag, a single member continues by itself, and keeps the files of three damages', async () => {
  const machine = await secured.clone();
  await machine.zero(databasePath, '<cold>');
  await assert.rejects(machine.read(), /quorate recover/);
  let earlier = 1e9;
  for (let i = 1; i <= 4; i++) {
    const { hasAuth, values, revision } = await machine.read(flag);
    assert.deepEqual([hasAuth, withoutCold(values), revision > earlier], [true, expected, true]);
    earlier = revision;
    await machine.disk.removeAll('/data/member/wal');
  }
  assert.match(String(machine.warnings), /continuing after damage/);
  const copies = (await machine.disk.list('/data/member')).filter((name) => name.startsWith('snap.aside'));
  // The restore of the test has left one more.
  assert.equal(copies.length, 3 + 1);
});

const obstacles: Record<string, (machine: Machine) => Promise<unknown>> = {
  'the files do not prove': async (machine) => {
    await machine.run((client) => client.addVoter());
    await machine.zero(databasePath, '<cold>');
  },
  'no key is intact|do not prove': (machine) => machine.disk.remove(databasePath),
  'a value is damaged': async (machine) => {
    await machine.disk.remove(`${databasePath}.checksums`);
    await machine.flip(databasePath, '<cold>');
  },
};

for (const [reason, damage] of Object.entries(obstacles)) {
  test(`with the flag, a member still stops for this reason: ${reason}`, async () => {
    const machine = await plain.clone();
    await damage(machine);
    const before = await machine.disk.list('/data/member');
    await assert.rejects(machine.read(flag), /quorate recover/);
    assert.match(String(machine.warnings), new RegExp(reason));
    assert.deepEqual(await machine.disk.list('/data/member'), before);
  });
}

test('with the flag, a member whose flags name another member stops', async () => {
  const machine = await plain.clone();
  await machine.zero(databasePath, '<cold>');
  await assert.rejects(machine.read(flag, '--initial-cluster=m1=http://localhost:2380,m2=http://localhost:2381'));
  assert.match(String(machine.warnings), /the flags name other members/);
});
