import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startQuorate } from 'quorate';
import { runProgram } from '../command-line/testing/run-program.ts';
import { runUtl } from './main.ts';
import { utl, utlWith } from './testing/run-utl.ts';
import { createStore, sampleSnapshot } from './testing/sample-store.ts';

async function start() {
  const { directory, snapshot, dataDir } = await sampleSnapshot();
  return { directory, snapshot, dataDir, restore: (...flags: string[]) => restore(snapshot, dataDir, ...flags) };
}

const restore = (snapshot: string, dataDir: string, ...flags: string[]) =>
  utl('snapshot', 'restore', snapshot, '--data-dir', dataDir, ...flags);

/** Starts a member on the directory, and reads the key `a` and the revision. */
async function readWithMember(dataDir: string) {
  const member = await startQuorate({ dataDir });
  try {
    const client = member.client();
    return { value: (await client.get('a'))?.value, revision: (await client.maintenance.status()).revision };
  } finally {
    await member.stop();
  }
}

test('a member starts with the keys of a restored snapshot', async () => {
  const { dataDir, restore } = await start();
  const { code, stdout, stderr } = await restore('--bump-revision=0');
  assert.deepEqual([code, stdout], [0, ''], stderr);
  assert.deepEqual(
    stderr.split('\n').map((line) => line.split('\t')[3]),
    ['restoring snapshot', 'added member', 'restored snapshot', undefined],
  );
  assert.deepEqual(await readWithMember(dataDir), { value: '3', revision: 5 });
});

test('by default, each restore of a single member has a higher revision than the restore before', async () => {
  const { directory, snapshot } = await start();
  let seen = 1_000_000_000;
  for (const dataDir of [join(directory, 'first'), join(directory, 'second')]) {
    assert.equal((await restore(snapshot, dataDir)).code, 0);
    const { value, revision } = await readWithMember(dataDir);
    assert.ok(value === '3' && revision > seen, `revision ${revision} follows ${seen}`);
    seen = revision;
  }
});

test('the revision of a restored snapshot can be raised, and older revisions are then compacted', async () => {
  const { dataDir, restore } = await start();
  assert.equal((await restore('--bump-revision=100', '--mark-compacted')).code, 0);
  // No member has finished the compaction yet.
  assert.match((await utl('inspect', dataDir)).stdout, / 105, compacted at 105\n/);
  assert.deepEqual(await readWithMember(dataDir), { value: '3', revision: 105 });
});

test('quorate utl restores one of several members only with the flags that it prints', async () => {
  const { snapshot, dataDir } = await start();
  const [url, cluster] = ['http://127.0.0.1:1', '--initial-cluster=a=http://127.0.0.1:1,b=http://127.0.0.1:2'];
  const words = ['snapshot', 'restore', snapshot, `--data-dir=${dataDir}`, '--name=a', cluster];
  const loadCtl = async () => (await import('../ctl/main.ts')).tree;
  const run = (...flags: string[]) =>
    runProgram((program) =>
      runUtl('quorate utl', [...words, `--initial-advertise-peer-urls=${url}`, ...flags], program, loadCtl),
    );
  const { code, stderr } = await run();
  assert.deepEqual([code, existsSync(dataDir)], [128, false], stderr);
  const flags = /--bump-revision=\d{13,}/.exec(stderr)?.[0] ?? assert.fail(stderr);
  const restored = await run(flags);
  assert.deepEqual([restored.code, restored.stderr.includes(`${flags} --mark-compacted`)], [0, true], restored.stderr);
  rmSync(dataDir, { recursive: true });
  assert.equal((await run(flags, '--mark-compacted')).code, 0);
  assert.match((await utl('inspect', dataDir)).stdout, / (\d{13,}), compacted at \1\n/);
});

test('the members of one restored cluster have the same cluster id and log', async () => {
  const { directory, snapshot } = await start();
  const urls = { a: 'http://127.0.0.1:1', b: 'http://127.0.0.1:2', c: 'http://127.0.0.1:3' };
  const cluster = Object.entries(urls).map((pair) => pair.join('='));
  const logs: string[] = [];
  for (const [name, url] of Object.entries(urls)) {
    const dataDir = join(directory, name);
    const flags = [`--name=${name}`, `--initial-cluster=${cluster}`, `--initial-advertise-peer-urls=${url}`];
    assert.equal((await restore(snapshot, dataDir, ...flags)).code, 0);
    assert.match(
      (await utl('inspect', dataDir)).stdout,
      / 1000000005, compacted at 3\n.* from revision 5, continued at 1000000005\n/,
    );
    logs.push((await utl('inspect', dataDir, '-w', 'json')).stdout);
  }
  const [first, ...others] = logs.map((log) => JSON.parse(log).log);
  assert.equal(first.committedIndex, 3);
  for (const log of others) {
    assert.notEqual(log.memberId, first.memberId);
    assert.deepEqual({ ...log, memberId: '', path: '' }, { ...first, memberId: '', path: '' });
  }
  // etcd's tool keeps the revision, so its member must belong to another cluster.
  const kept = join(directory, 'kept');
  await restore(
    snapshot,
    kept,
    '--name=a',
    `--initial-cluster=${cluster}`,
    `--initial-advertise-peer-urls=${urls.a}`,
    '--bump-revision=0',
  );
  assert.notEqual(JSON.parse((await utl('inspect', kept, '-w', 'json')).stdout).log.clusterId, first.clusterId);
});

test('a snapshot without a valid digest is rejected, and nothing is left of it', async () => {
  const { directory, snapshot, dataDir, restore: restoreSnapshot } = await start();
  const damaged = readFileSync(snapshot);
  damaged[5000] = 1;
  writeFileSync(snapshot, damaged);
  const { code, stderr } = await restoreSnapshot();
  assert.equal(code, 1);
  assert.match(stderr, /\nError: expected sha256 \[(?:\d+ ){31}\d+\], got \[(?:\d+ ){31}\d+\]\n$/);
  assert.equal(existsSync(dataDir), false);
  const plain = join(directory, 'plain.db');
  await createStore(plain);
  const refused = await restore(plain, dataDir);
  assert.match(refused.stderr, /\nError: snapshot missing hash but --skip-hash-check=false\n$/);
  assert.equal(existsSync(dataDir), false);
  assert.equal((await restore(plain, dataDir, '--skip-hash-check')).code, 0);
});

const refusals: readonly (readonly [flags: readonly string[], code: number, message: RegExp])[] = [
  [['--mark-compacted'], 128, /^Error: --mark-compacted required if --revision-bump > 0\n$/],
  [['--bump-revision=1'], 128, /^Error: --mark-compacted required if --revision-bump > 0\n$/],
  [['--name=x'], 1, /^Error: couldn't find local name "x" in the initial cluster configuration\n$/],
  [
    ['--initial-cluster=default=http://127.0.0.1:1', '--initial-advertise-peer-urls=http://127.0.0.1:2'],
    1,
    /^Error: --initial-cluster has default=http:\/\/127\.0\.0\.1:1 but missing from --initial-advertise-peer-urls=/,
  ],
  [
    ['--initial-advertise-peer-urls=localhost'],
    1,
    /^Error: URL scheme must be http, https, unix, or unixs: localhost\n$/,
  ],
];
for (const [flags, code, message] of refusals) {
  test(`a restore with ${flags.join(' ')} is rejected`, async () => {
    const { dataDir, restore } = await start();
    const outcome = await restore(...flags);
    assert.equal(outcome.code, code);
    assert.match(outcome.stderr, message);
    assert.equal(existsSync(dataDir), false);
  });
}

test('the environment can ask for a check of the restored directory', async () => {
  const { snapshot, dataDir } = await start();
  const args = ['snapshot', 'restore', snapshot, '--data-dir', dataDir, '--wal-dir', `${dataDir}-wal`];
  const { code, stderr } = await utlWith({ ETCD_VERIFY: 'all' }, ...args);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /\tverification of persisted state successful\t/);
});

test('a restore replaces no files', async () => {
  const { directory, dataDir, restore } = await start();
  const wal = join(directory, 'wal');
  mkdirSync(wal);
  writeFileSync(join(wal, 'file'), '');
  assert.equal((await restore('--wal-dir', wal)).stderr, `Error: wal-dir "${wal}" exists and is not empty\n`);
  mkdirSync(dataDir);
  writeFileSync(join(dataDir, 'file'), '');
  const { code, stderr } = await restore();
  assert.deepEqual([code, stderr], [1, `Error: data-dir "${dataDir}" not empty or could not be read\n`]);
  assert.deepEqual(readdirSync(dataDir), ['file']);
});
