import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WatchedDisk } from '../testing/watched-disk.ts';
import {
  checkLogPair,
  type InstanceRecord,
  instancePath,
  pairWithLog,
  readInstanceRecord,
  readLogRecord,
  unpairLog,
  writeInstanceRecord,
} from './instance-file.ts';
import { layoutOf } from './layout.ts';

const layout = layoutOf('/data', '/log');
const paths = [instancePath(layout), `${instancePath(layout)}.spare`, '/log/quorate.instance'] as const;

/** `a:p` has an instance id of a's and the pair id p. Either part may be missing. */
function recordOf(text: string): InstanceRecord {
  const [digit, pairId] = text.split(':');
  const instance = { origin: 'founded', ...(digit ? { id: digit.repeat(16) } : {}) } as const;
  return { clusterId: 2n ** 63n, memberId: 10n, instance, confirmedIds: [11n], formerIds: ['x'], pairId };
}

const textOf = (record: InstanceRecord | undefined) =>
  record === undefined
    ? '-'
    : `${record.instance.id?.[0] ?? ''}${record.pairId === undefined ? '' : `:${record.pairId}`}`;

const recordsOn = async (disk: WatchedDisk) =>
  `${textOf(await readInstanceRecord(disk, layout))} ${textOf(await readLogRecord(disk, layout))}`;

/** @param records those of the instance file, its spare and the log. A dash is a missing file. */
async function diskWith(records: string, hasDatabase = true): Promise<WatchedDisk> {
  const disk = new WatchedDisk();
  for (const path of ['/log/other', '/scratch/member/other', hasDatabase ? layout.database : '/other'])
    await disk.put(path);
  for (const [i, text] of records.split(' ').entries()) {
    if (text === '-') continue;
    await writeInstanceRecord(disk, layoutOf('/scratch'), recordOf(text));
    await disk.put(paths[i] as string, await disk.readFile(instancePath(layoutOf('/scratch'))));
  }
  return disk;
}

test('a log and a database open together only if their records or their contents show a pair', async () => {
  const cases: [records: string, withoutProof: string, withProof: string][] = [
    ['- - -', '- -', '- -'],
    ['a a -', 'a -', 'a -'],
    ['a: a: b:q', 'a: b:q', 'a: b:q'],
    ['a:p a:p a:p', 'a:p a:p', 'a:p a:p'],
    ['a:p a:p b:p', 'b:p b:p', 'b:p b:p'],
    ['a:p a:p a:q', 'a:q a:q', 'a:q a:q'],
    ['a a a:q', 'a:q a:q', 'a:q a:q'],
    [':p :p :q', 'refused', 'refused'],
    ['a:p a:p b:q', 'refused', 'refused'],
    ['a b:q b:q', 'refused', 'refused'],
    ['a:p a:p -', 'refused', 'a:p a:p'],
    ['- a:p b:p', 'refused', 'b:p b:p'],
    ['- a:p a:q', 'refused', 'refused'],
    ['- - a:p', 'refused', 'refused'],
  ];
  for (const [records, ...expected] of cases) {
    for (const [i, options] of [{}, { provesPair: async () => true }].entries()) {
      const disk = await diskWith(records);
      const check = (changes: object) =>
        checkLogPair(disk, layout, { ...options, ...changes }).then(
          () => {
            disk.losePower();
            return recordsOn(disk);
          },
          ({ code }) => code === 'datadir/foreign-log' && 'refused',
        );
      const before = await recordsOn(disk);
      assert.equal(await check({ isReadOnly: true }), expected[i] === 'refused' ? 'refused' : before, records);
      assert.equal(await check({}), expected[i], records);
    }
  }
});

test('a refusal advises to copy the record that exists, and a log inside the data directory needs no pair', async () => {
  const [own, , copy] = paths;
  const disk = await diskWith('a:p a:p -');
  await assert.rejects(checkLogPair(disk, layout), { message: new RegExp(`copy ${own} to ${copy}`) });
  await assert.rejects(checkLogPair(await diskWith('- - a:p'), layout), {
    message: new RegExp(`copy ${copy} to ${own}`),
  });
  await checkLogPair(disk, layoutOf('/data'));
});

test('each change of the record is durable, and reaches the log only while the two are paired', async () => {
  const disk = await diskWith('- - -');
  const steps: [() => Promise<unknown>, string][] = [
    [() => writeInstanceRecord(disk, layout, recordOf('a')), 'a -'],
    [() => pairWithLog(disk, layout, recordOf('a'), 'p'), 'a:p a:p'],
    [() => writeInstanceRecord(disk, layout, recordOf('b:p')), 'b:p b:p'],
    [() => unpairLog(disk, layout, recordOf('b:p')), 'b -'],
  ];
  await disk.put(`${paths[0]}.tmp`, 'x'.repeat(1000));
  for (const [step, expected] of steps) {
    await step();
    assert.deepEqual(disk.openPaths, []);
    disk.losePower();
    assert.deepEqual([await recordsOn(disk), await disk.text(paths[0])], [expected, await disk.text(paths[1])]);
  }
});

test('a record keeps all its fields, and needs the right checksum unless it has none', async () => {
  const disk = await diskWith('- - -');
  const record = { ...recordOf('a:p'), restoredRevision: 0 };
  await writeInstanceRecord(disk, layout, record);
  assert.deepEqual(await readInstanceRecord(disk, layout), record);
  const { checksum, ...fields } = JSON.parse(await disk.text(paths[2]));
  const cases: [string, object, string][] = [
    ['no checksum', fields, 'a:p'],
    ['a wrong checksum', { ...fields, memberId: 'b', checksum }, '-'],
    ['an unknown origin', { ...fields, instance: { origin: 'other' } }, '-'],
    ['a malformed cluster id', { ...fields, clusterId: 'x' }, '-'],
  ];
  for (const [name, content, expected] of cases) {
    await disk.put(paths[2], JSON.stringify(content));
    assert.equal(textOf(await readLogRecord(disk, layout)), expected, name);
  }
  disk.fail('read', '.instance');
  assert.equal(await recordsOn(disk), 'a:p -');
  disk.fail('read', '.instance', 'no-space');
  await assert.rejects(recordsOn(disk), { code: 'disk/no-space' });
});
