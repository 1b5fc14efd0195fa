import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { decodeManifest, encodeManifest } from '../format/manifest.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';

const timing = { listMs: 1000, checkMs: 4000, probeMs: 500 };
const brief = { retentionMs: 6000, snapshotIntervalMs: 3000, timing: { probeMs: 500 } };
const damageReason = 'a file of the backup is damaged';

function flipBit({ files }: SimulatedSetup, name = ''): void {
  const bytes = (files.get(name) ?? assert.fail(name)).slice();
  bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] as number) ^ 1;
  files.set(name, bytes);
}

/** Returns a store that fails to read the snapshots while `code` returns a code. */
function failingReads(setup: SimulatedSetup, code: (name: string) => string | undefined): Partial<BackupStore> {
  const store = setup.openStore();
  return {
    read(name) {
      const failure = name.includes('/snapshots/') ? code(name) : undefined;
      if (failure !== undefined) throw new CodedError(failure, 'no read');
      return store.read(name);
    },
  };
}

for (const keys of ['', 'public'])
  for (const kind of ['snapshots', 'changes'] as const)
    for (const when of ['at its start', 'while it runs'])
      test(`a job finds damaged ${keys && 'encrypted '}${kind} ${when}, and saves a new snapshot`, async (t) => {
        const setup = new SimulatedSetup(t);
        let job = await setup.run({ timing, keys });
        await setup.write('a=1', 'b=1');
        if (when === 'at its start') {
          await setup.stop(job);
          // The job reads the last segments before it continues a timeline, unless their revisions are compacted.
          setup.cluster.compactRevision = 2;
        }
        flipBit(
          setup,
          setup.names(kind).find((name) => kind === 'snapshots' || /1-0+2-/.test(name)),
        );
        if (when === 'at its start') job = setup.launch({ timing, keys });
        await setup.pass(when === 'at its start' ? 2000 : 6000);
        assert.equal(setup.logged(/^a file of the backup is damaged.*its checksum is wrong/).length, 1);
        assert.equal(setup.snapshotReasons.length, 2);
        assert.deepEqual([job.status.healthy, setup.metric('damaged_files_total')], [true, 1]);
        assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1']);
        await setup.stop(job);
        await setup.run({ timing, keys });
        assert.ok(setup.metric('losses') > 0, 'a restart forgets the loss');
      });

test('a job is unhealthy while the target damages each snapshot, and tries ever more slowly', async (t) => {
  const setup = new SimulatedSetup(t);
  const store = setup.openStore();
  const write: typeof store.write = async (name, content) => {
    await store.write(name, content);
    if (name.includes('/snapshots/')) flipBit(setup, name);
  };
  const job = setup.launch({ timing, store: { write } });
  await setup.pass(10_000);
  assert.deepEqual(setup.snapshotReasons.slice(1), [damageReason]);
  assert.deepEqual([job.status.healthy, job.status.savedRevision], [false, 0]);
  assert.match(job.status.problem ?? '', /is damaged/);
});

test('one wrong read is no damage, and an idle job reads its snapshot once in each interval', async (t) => {
  const setup = new SimulatedSetup(t);
  const store = setup.openStore();
  let reads = 0;
  async function* read(name: string) {
    if (name.includes('/snapshots/') && reads++ === 0) yield Uint8Array.of(1);
    yield* store.read(name);
  }
  await setup.run({ timing, store: { read } });
  await setup.pass(7000);
  assert.deepEqual([reads, setup.snapshotReasons.length, setup.metric('damaged_files_total')], [3, 1, 0]);
  assert.ok(setup.metric('last_check_timestamp_seconds') > 0);
});

test('a job saves changes while a check waits for the target', async (t) => {
  const setup = new SimulatedSetup(t);
  const store = setup.openStore();
  let isWaiting = false;
  async function* read(name: string) {
    isWaiting ||= name.includes('/snapshots/');
    if (name.includes('/snapshots/')) await new Promise(() => {});
    yield* store.read(name);
  }
  const job = await setup.run({ timing, store: { read } });
  await setup.write('a=1', 'b=1');
  assert.deepEqual([isWaiting, job.status.savedRevision, await setup.stop(job)], [true, 3, undefined]);
});

test('a job that may not read its snapshots says so, and neither replaces nor removes them', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ ...brief, store: failingReads(setup, () => 'backup/target') });
  await setup.pass(12_000);
  assert.deepEqual([job.status.healthy, job.status.problem], [true, 'cannot read the backup back: no read']);
  assert.deepEqual([...new Set(setup.snapshotReasons.slice(1))], ['the interval is over']);
  assert.equal(setup.names('snapshots').length, setup.snapshotReasons.length);
  assert.equal(setup.metric('last_check_timestamp_seconds'), 0);
});

test('a job replaces a snapshot that the target cannot read', async (t) => {
  const setup = new SimulatedSetup(t);
  const store = failingReads(setup, (name) => (name === setup.names('snapshots')[0] ? 'backup/store' : undefined));
  const job = await setup.run({ timing, store });
  await setup.pass(12_000);
  assert.deepEqual(
    [setup.snapshotReasons.slice(1), job.status.problem],
    [['the last snapshot cannot be checked'], undefined],
  );
});

for (const [name, keys, isDamaged, reasons] of [
  ['keeps a plain snapshot', '', false, []],
  ['replaces a damaged plain snapshot', '', true, [damageReason]],
  ['replaces an encrypted snapshot', 'public', false, ['the last snapshot cannot be checked']],
] as const)
  test(`a job ${name} of a release that wrote no checksums`, async (t) => {
    const setup = new SimulatedSetup(t);
    const job = await setup.run({ keys });
    await setup.write('a=1');
    await setup.stop(job);
    for (const [file, bytes] of setup.files) {
      if (!file.includes('/manifests/')) continue;
      const manifest = decodeManifest(file, bytes);
      const snapshots = manifest.snapshots.map((entry) => ({ ...entry, checksum: undefined }));
      setup.files.set(file, encodeManifest({ ...manifest, snapshots }));
    }
    if (isDamaged) flipBit(setup, setup.names('snapshots')[0]);
    setup.launch({ keys });
    await setup.pass(2000);
    assert.deepEqual(setup.snapshotReasons.slice(1), reasons);
  });

test('the retention keeps the snapshot before a damaged one, until a later one is old enough', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run({ ...brief, timing: { ...brief.timing, checkMs: 2000 } });
  await setup.write('a=1', 'a=2', 'a=3', 'a=4', 'a=5', 'a=6', 'a=7');
  const [first = '', second] = setup.names('snapshots');
  flipBit(setup, second);
  await setup.write('a=8', 'a=9', 'a=10', 'a=11');
  assert.deepEqual([setup.metric('damaged_files_total'), await setup.keysAt({ revision: 6 })], [1, ['a=5']]);
  await setup.pass(4000);
  assert.deepEqual([setup.files.has(first), setup.files.has(second ?? ''), setup.metric('losses')], [false, false, 0]);
});

test('the retention proceeds although each check takes longer than the time between two snapshots', async (t) => {
  const setup = new SimulatedSetup(t);
  const store = setup.openStore();
  async function* read(name: string) {
    if (name.includes('/snapshots/')) await new Promise<void>((resolve) => setup.time.setTimer(1200, resolve));
    yield* store.read(name);
  }
  await setup.run({ ...brief, retentionMs: 2000, snapshotIntervalMs: 400, store: { read } });
  await setup.pass(3000);
  const early = setup.names('snapshots');
  await setup.pass(8000);
  assert.deepEqual(
    early.filter((name) => setup.files.has(name)),
    [],
  );
});

test('the last state of a replaced cluster stays with its last intact snapshot', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run(brief);
  await setup.write('a=1', 'a=2', 'a=3', 'a=4');
  await setup.stop(job);
  flipBit(setup, setup.names('snapshots')[1]);
  setup.cluster.instance = 'two';
  await setup.run(brief);
  await setup.pass(9000);
  assert.equal(setup.metric('damaged_files_total'), 1);
  assert.deepEqual(await setup.keysAt({ timeline: job.status.timeline }), ['a=4']);
});
