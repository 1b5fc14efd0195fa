import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, type MemoryDisk } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import { type Progress, RecoveryFile, type Work } from '../directory/recovery-file.ts';
import { RepairHistory } from '../directory/repair-history.ts';
import { atEachCrash, cutPower, filesIn, pathsIn, withFiles } from '../testing/disk-files.ts';
import { layout, memberOf, newDeps } from '../testing/member-files.ts';
import { canResume, carryOut, findFormerFiles, type RecoverySteps } from './carry-out.ts';
import { copy, findingsOf, running } from './testing/findings.ts';
import type { Plan, Replacement } from './verdict.ts';

const other = layoutOf('/other');
const filesOf = ({ member }: typeof layout) =>
  ['quorate.instance', 'snap/1.snap', 'snap/2.snap.db', 'snap/db', 'snap/db.tmp', 'wal/0.tmp', 'wal/a.wal'].map(
    (name) => `${member}/${name}`,
  );
const both = [...filesOf(layout), ...filesOf(other)];
const keeping = { kind: 'continue', rebuilds: false, forces: false } as const;
const join = { clusterId: 7n, peerUrls: ['http://m2:2380'] };

async function run(disk: MemoryDisk, work: Work, more: Partial<Plan> = {}, refuses = false) {
  const calls: string[] = [];
  const steps: RecoverySteps = {
    force: async ({ peerUrls: urls, revision }) => void calls.push(`force ${urls} ${revision}`),
    beginCluster: async ({ revisionBump: bump }) => void calls.push(`begin ${bump}`),
    withMembership: ({ clusterId, clientUrls }, use) =>
      use({
        remove: async (id) => void calls.push(`remove ${id} from ${clusterId} at ${clientUrls}`),
        add: async (urls, isLearner) => {
          if (refuses) throw new Error('refused');
          calls.push(`add ${urls} ${isLearner}`);
          return memberOf(9n);
        },
      }),
  };
  const plan = { kind: 'plan', summary: '', losses: ['loss'], next: '', work, ...more } as const;
  return { ...(await carryOut({ ...newDeps(disk), ...steps }, findingsOf(copy(), []), plan)), calls };
}

/** Returns the files that a member would use, each with the directory that its content comes from. */
async function sourcesIn(disk: MemoryDisk): Promise<string[]> {
  return [...(await filesIn(disk, layout.member))]
    .filter(([path]) => !path.includes('aside'))
    .map(([path, bytes]) =>
      `${path.slice(layout.member.length + 1)} ${latin1FromBytes(bytes).split('/')[1] ?? ''}`.trim(),
    );
}

const copied = ['quorate.instance', 'snap/1.snap', 'snap/2.snap.db', 'snap/db', 'wal/a.wal'];

test('a recovery installs the chosen files and sets the own ones aside, also after a power cut', async () => {
  const work = { ...keeping, source: other, forces: true, peerUrls: ['new'], revision: 8 };
  await atEachCrash(
    both,
    ['rename'],
    async (disk) => {
      const aside = `${layout.snap}.aside-1000`;
      assert.deepEqual(await run(disk, work), { aside, report: undefined, calls: ['force new 8'] });
    },
    async (disk, hasEnded) => {
      const record = (await new RecoveryFile(disk, layout).load()) as Progress | undefined;
      if (record !== undefined) assert.ok(!hasEnded && (await canResume(disk, layout, record)));
      if (!hasEnded) await run(disk, record?.work ?? work, { progress: record });
      assert.deepEqual(
        await sourcesIn(disk),
        copied.map((name) => `${name} other`),
      );
      for (const path of ['snap.aside-1000/db', 'snap.aside-1000/quorate.instance', 'wal.aside-1000/a.wal'])
        assert.match(latin1FromBytes(await disk.readFile(`${layout.member}/${path}`)), /^\/data/);
    },
  );
});

test('each kind of work copies only the files that it needs', async () => {
  const outcomeOf = async (work: Work, ...more: string[]) => {
    const disk = await withFiles([...both, ...more]);
    const { calls, aside, report } = await run(disk, work);
    return [...(await sourcesIn(disk)), ...calls, aside && 'aside', report].filter(Boolean).join(', ');
  };
  assert.equal(
    await outcomeOf({ ...keeping, source: layout, rebuilds: true }),
    'quorate.instance data, wal/a.wal data, aside',
  );
  assert.equal(await outcomeOf({ kind: 'restore', source: layout, revisionBump: 5 }), 'snap/db data, begin 5, aside');
  const staged = layoutOf(`${layout.member}/salvage.tmp-3`);
  const salvage = { kind: 'restore', source: staged, revisionBump: 6, isSalvage: true } as const;
  assert.equal(
    await outcomeOf(salvage, staged.database, `${staged.member}/salvage.jsonl`),
    'salvage-1000.jsonl data, snap/db data, begin 6, aside, /data/member/salvage-1000.jsonl',
  );
});

test('a member that keeps its files loses only the marks against them', async () => {
  for (const mark of [{ damage: { kind: 'different', text: 'x' } }, { isMoving: true }, undefined] as const) {
    const disk = await withFiles(both);
    const history = new RepairHistory({ disk }, layout);
    if (mark !== undefined) await history.update({ ...mark, timesMs: [3] });
    const before = await pathsIn(disk);
    assert.deepEqual(await run(disk, keeping), { aside: undefined, report: undefined, calls: [] });
    const { damage, isMoving = false, timesMs } = await history.load();
    assert.deepEqual([await pathsIn(disk), damage, isMoving, timesMs], [before, undefined, false, mark ? [3] : []]);
  }
});

test('a rejoin takes its seat before it changes a file, and leaves that seat for the next start', async () => {
  const [self, peer, unstarted] = [memberOf(1n), memberOf(2n), memberOf(3n)];
  const cluster = running(2, { members: [self, peer, unstarted] });
  const usual: Replacement = {
    cluster,
    clientUrls: ['c2'],
    removedId: 1n,
    added: undefined,
    isLearner: true,
    promotes: true,
  };
  const rejoin = async (change?: Partial<Replacement>) => {
    const disk = await withFiles(both);
    const { calls } = await run(disk, { kind: 'rejoin', join }, { replacement: change && { ...usual, ...change } });
    cutPower(disk);
    assert.deepEqual(await sourcesIn(disk).then(({ length }) => length), 1);
    const record = await new RecoveryFile(disk, layout).load();
    const { seat, ...rest } = record?.kind === 'joining' ? record : assert.fail();
    assert.deepEqual(rest, { kind: 'joining', ...join });
    return [...calls, seat && `${seat.memberId} of ${seat.members.map(({ id }) => id)} ${seat.promotes}`];
  };
  assert.deepEqual(await rejoin(), [undefined]);
  assert.deepEqual(await rejoin({}), ['remove 1 from 7 at c2', 'add http://m1:2380 true', '9 of 2,3,9 true']);
  assert.deepEqual(await rejoin({ removedId: undefined, isLearner: false }), [
    'add http://m1:2380 false',
    '9 of 1,2,3,9 true',
  ]);
  assert.deepEqual(await rejoin({ removedId: undefined, added: unstarted, promotes: false }), ['3 of 1,2,3 false']);
  const disk = await withFiles(both);
  await assert.rejects(run(disk, { kind: 'rejoin', join }, { replacement: usual }, true), /refused/);
  disk.onOperation = (operation) => (operation === 'make-directory' ? 'fail' : undefined);
  await assert.rejects(run(disk, { kind: 'rejoin', join }, { replacement: usual }, true), { code: 'io/EIO' });
  assert.deepEqual(await pathsIn(disk), both);
});

test('an interrupted recovery continues only while its source has the needed files', async () => {
  const resumes = async (work: Work, isSetAside: boolean, ...files: string[]) =>
    canResume(await withFiles(files), layout, { work, timeMs: 5, isSetAside });
  const [log, source] = [`${other.wal}/a.wal`, { ...keeping, source: other }];
  const restore = { kind: 'restore', source: layout, revisionBump: 1 } as const;
  assert.ok((await resumes({ kind: 'rejoin', join }, true)) && (await resumes(keeping, true)));
  assert.ok(
    (await resumes(source, true, log, other.database)) && (await resumes({ ...source, rebuilds: true }, true, log)),
  );
  assert.ok(!(await resumes(source, true, log)) && !(await resumes(source, true, other.database)));
  assert.ok((await resumes(restore, false, layout.database)) && !(await resumes(restore, true, layout.database)));
  assert.ok((await resumes(restore, true, `${layout.snap}.aside-5/db`)) && !(await resumes(restore, false)));
});

test('the files of an interrupted move are found, and are brought together only with the permission', async () => {
  const disk = await withFiles(both);
  assert.equal(await findFormerFiles(disk, layout, true), undefined);
  await new RecoveryFile(disk, layout).save({ kind: 'working', work: keeping, timeMs: 5, isSetAside: false });
  assert.equal(await findFormerFiles(disk, layout, true), undefined);
  await disk.rename(layout.wal, `${layout.wal}.aside-5`);
  for (const mayChange of [false, true]) {
    const former = (await findFormerFiles(disk, layout, mayChange)) ?? assert.fail();
    assert.deepEqual([former.wal, await disk.exists(former.database)], [`${layout.wal}.aside-5`, mayChange]);
  }
});
