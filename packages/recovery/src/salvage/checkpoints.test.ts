import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CleanupStack, latin1FromBytes, latin1ToBytes, readUint64LE } from '@quorate/base';
import { createEntry, EntryType } from '@quorate/raft';
import { encodeRestoreMarker } from '@quorate/state-machine';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import { failBlock } from '../testing/disk-files.ts';
import {
  type Deps,
  layout,
  type MemberFiles,
  names,
  pageSize,
  positionsOf,
  putUpTo,
  runMember,
} from '../testing/member-files.ts';
import { revisionsOf } from './positions.ts';
import { readSources } from './read-sources.ts';
import { salvageFiles } from './testing/salvage-files.ts';

/** Describes the first checkpoint: its index, its revision, and the revisions of its runs. */
async function newestOf(deps: Deps): Promise<string> {
  const [opened, disk] = [new CleanupStack(), new TolerantDisk(deps.disk)];
  const { checkpoints } = await readSources({ ...deps, disk }, [{ kind: 'snapshot', path: layout.database }], opened);
  await opened.close();
  const { index, revision, runs, isNewest, damagedBuckets } = checkpoints[0] ?? assert.fail();
  const spans = runs.map(revisionsOf).map(({ first, last }) => `${first}-${last}`);
  const notes = [!isNewest && 'older', damagedBuckets.size > 0 && 'damaged'];
  return [`index ${index}`, `revision ${revision}`, ...spans, ...notes].filter(Boolean).join(', ');
}

async function pagesOf({ disk }: Deps) {
  const bytes = (await disk.readFile(layout.database)).slice();
  const pages = Array.from({ length: bytes.length / pageSize }, (_, id) =>
    bytes.subarray(id * pageSize).slice(0, pageSize),
  );
  const idsOf = (isWanted: (page: Uint8Array) => boolean) =>
    [...pages.keys()].filter((id) => isWanted(pages[id] as Uint8Array));
  const [zero = 0, one = 0] = pages.slice(0, 2).map((page) => readUint64LE(page, 64));
  const newestMeta = Number(one > zero);
  return {
    newestMeta,
    newestRoot: readUint64LE(pages[newestMeta] as Uint8Array, 32),
    branches: idsOf((page) => page[8] === 1),
    leavesOf: (key: string) => idsOf((page) => latin1FromBytes(page).includes(`<${key}>`)),
    lose(...ids: number[]) {
      for (const id of ids) disk.damage(layout.database, id * pageSize, new Uint8Array(pageSize));
    },
    /** The copy has the id of its new place, as an old page in that place has. */
    copy([from = 0]: number[], targets: number[]) {
      for (const id of targets)
        disk.damage(layout.database, id * pageSize + 8, (pages[from] as Uint8Array).subarray(8));
    },
  };
}

type Pages = Awaited<ReturnType<typeof pagesOf>>;

const twoCommits = (member: MemberFiles) => putUpTo(11, 21)(member).then(() => member.purgeLog());

async function compacted(member: MemberFiles): Promise<void> {
  await member.put(names(2, 21));
  await member.apply({ compaction: etcdserverpb.CompactionRequest.create({ revision: 15 }) });
  await member.commit();
  await member.replay.store.whenCompacted();
  await member.purgeLog();
}

/** Writes a marker after revision 9, which names `previous` as the revision before its gap. */
const withGap =
  (previous: number, lastValueBytes = 0) =>
  async (member: MemberFiles) => {
    await member.put([...names(2, 8), `k09=${'v'.repeat(lastValueBytes)}`]);
    const { store } = member.replay;
    store.backend.putRevision(1000, 0, false, encodeRestoreMarker(previous, 1000));
    store.currentRevision = 1000;
    await member.put(names(30, 35));
    await member.purgeLog();
  };

const rows: readonly (readonly [string, typeof compacted, (pages: Pages) => void, string, boolean?])[] = [
  ['an intact tree is one run', twoCommits, () => {}, 'index 21, revision 21, 2-21'],
  [
    'a root without a meta page is the newest commit if it has the last record',
    twoCommits,
    (p) => p.lose(0, 1),
    'index 21, revision 21, 2-21',
  ],
  [
    'a root without a meta page has no runs if later records exist',
    twoCommits,
    (p) => p.lose(0, 1, p.newestRoot),
    'index 11, revision undefined, older',
  ],
  [
    'a commit is not the newest one if a later one has lost its root',
    twoCommits,
    (p) => p.lose(p.newestRoot),
    'index 11, revision 11, 2-11, older',
  ],
  [
    'a root without a meta page has no runs if a leaf replaces its branch',
    twoCommits,
    (p) => {
      p.lose(0, 1);
      p.copy(p.leavesOf('k21'), p.branches.slice(-1));
    },
    'index 21, revision undefined, older',
  ],
  [
    'a tree is stale if it ends before the compaction, although later records exist',
    compacted,
    (p) => p.copy(p.leavesOf('k02'), p.branches),
    'index 22, revision undefined',
  ],
  ['the gap of a restore is no hole within a leaf', withGap(9), () => {}, 'index 15, revision 1006, 2-1006'],
  ['the gap of a restore is no hole between two leaves', withGap(9, 630), () => {}, 'index 15, revision 1006, 2-1006'],
  [
    'records that are missing before a marker are a hole',
    withGap(12),
    () => {},
    'index 15, revision 1006, 2-7, 1002-1006',
  ],
  ['a compaction does not make an intact tree stale', compacted, () => {}, 'index 22, revision 21, 2-21'],
  [
    'an earlier leaf in the place of another one is a hole',
    twoCommits,
    (p) => p.copy(p.leavesOf('k02'), p.leavesOf('k15')),
    'index 21, revision 21, 2-13, 17-21',
  ],
  [
    'a later leaf in the place of another one is a hole',
    twoCommits,
    (p) => p.copy(p.leavesOf('k21'), p.leavesOf('k15')),
    'index 21, revision 21, 2-13, 17-21',
  ],
  [
    'a lost last leaf makes the revision unknown',
    twoCommits,
    (p) => p.lose(...p.leavesOf('k21')),
    'index 21, revision undefined, 2-19',
  ],
  [
    'checksums find the leaves of a lost branch',
    twoCommits,
    (p) => p.lose(...p.branches),
    'index 21, revision 21, 2-21',
    false,
  ],
];

for (const [name, script, damage, expected, isEtcd = true] of rows) {
  test(name, async () => {
    const deps = await runMember(script, { isEtcd });
    damage(await pagesOf(deps));
    assert.equal(await newestOf(deps), expected);
  });
}

test('a stale root with a higher index does not hide the records within the newest root', async () => {
  const putShort = (member: MemberFiles, key: string) =>
    member.apply({ put: etcdserverpb.PutRequest.create({ key: latin1ToBytes(key) }) });
  const script = async (member: MemberFiles) => {
    await putShort(member, 'a');
    await member.commit();
    await putShort(member, 'b');
    await member.purgeLog();
  };
  const deps = await runMember(script, { isEtcd: true });
  const pages = await pagesOf(deps);
  // A restore lowers the index, so the roots from before the restore have the higher one.
  const name = 'consistent_index\0\0\0\0\0\0\0\x02';
  const [position = 0] = await positionsOf(deps, layout.database, name);
  deps.disk.damage(layout.database, position + name.length - 1, Uint8Array.of(9));
  pages.lose(0, 1);
  assert.equal(await newestOf(deps), 'index 9, revision undefined, older');
  assert.deepEqual((await salvageFiles(deps)).summary.end, 'lost');
});

test('a salvage reports an unreadable block, and loses only its records', async () => {
  const deps = await runMember((member) => member.put(names(2, 41)).then(() => member.purgeLog()));
  const [position = 0] = await positionsOf(deps, layout.database, '<k20>');
  const block = (await deps.disk.readFile(layout.database)).subarray(position - (position % 4096)).subarray(0, 4096);
  const left = names(2, 41).filter((key) => !latin1FromBytes(block).includes(`<${key}>`));
  failBlock(deps.disk, layout.database, position);
  const { keys, result } = await salvageFiles(deps);
  assert.deepEqual([keys, result.losses[0]], [left, `The device cannot read 1 block of ${layout.database}.`]);
});

test('a salvage falls back to the database alone if each replay of the log fails', async () => {
  const deps = await runMember(async (member) => {
    await putUpTo(5, 6)(member);
    member.wal.append({ term: 2, vote: 1n, commit: 7 }, [createEntry(2, 7, EntryType.ConfChange, Uint8Array.of(0xff))]);
    await member.wal.sync();
  });
  const { keys, doubts, summary, result } = await salvageFiles(deps);
  assert.deepEqual([keys, doubts, summary.end, result.losesWrites], [names(2, 5), ['k06 lost-write'], 'lost', true]);
});

test('a salvage uses the leaves of a commit that has lost its meta page or its root, or has a stale tree', async () => {
  const damages: readonly (readonly [
    name: string,
    typeof compacted,
    (pages: Pages) => void,
    number,
    string[],
    string,
  ])[] = [
    // The leaves after a commit do not show whether their last revision has further records.
    ['a lost meta page', twoCommits, (p) => p.lose(p.newestMeta), 20, [], 'lost'],
    [
      'the loss of both meta pages and the root',
      twoCommits,
      (p) => p.lose(0, 1, p.newestRoot),
      21,
      ['21-null'],
      'lost',
    ],
    ['a stale tree', compacted, (p) => p.copy(p.leavesOf('k02'), p.branches), 21, ['2-15', '21-null'], 'complete'],
  ];
  for (const [name, script, damage, last, ...expected] of damages) {
    const deps = await runMember(script, { isEtcd: true });
    damage(await pagesOf(deps));
    const { keys, lost, summary } = await salvageFiles(deps);
    assert.deepEqual([keys, summary.revision, lost, summary.end], [names(2, last), last, ...expected], name);
  }
});

test('a salvage switches authentication on if only an older commit shows that it was off', async () => {
  for (const losesRoot of [false, true]) {
    const deps = await runMember(twoCommits, { isEtcd: true });
    const pages = await pagesOf(deps);
    if (losesRoot) pages.lose(pages.newestRoot);
    await deps.disk.removeAll(layout.wal);
    const { isAuthEnabled, summary } = await salvageFiles(deps);
    assert.deepEqual([isAuthEnabled, summary.end], [losesRoot, 'lost']);
  }
});

test('a salvage replays the log from before a hole, and the later records confirm that replay', async () => {
  const deps = await runMember(async (member) => {
    await member.put(names(2, 5));
    await member.purgeLog();
    await putUpTo(21, 22)(member);
  });
  const pages = await pagesOf(deps);
  pages.lose(...pages.leavesOf('k15'));
  const { keys, result } = await salvageFiles(deps);
  assert.deepEqual([keys, result.losesWrites, result.facts.state.isConfirmed], [names(2, 22), false, true]);
});
