import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  commandOf,
  fileDigests,
  launch,
  prepareServer,
  run,
  scratchDir,
  serverProgram,
  skipWithout,
  toolProgram,
} from '@quorate/harness';
import { startQuorate } from 'quorate';

const [etcdctl, etcdutl] = [toolProgram('etcdctl', '3.7'), toolProgram('etcdutl', '3.7')];
const skip = skipWithout(serverProgram('etcd37'), etcdctl, etcdutl);
const quorate = (...args: string[]) => run(commandOf(serverProgram('quorate')), args);

const refusal = /has the revision \d{16,}, and Quorate takes only/;

/** Starts etcd at a high revision, and saves a snapshot before and after that jump. */
async function startHigh(t: TestContext, bump: bigint) {
  const folder = scratchDir('high-revision');
  const [low, high, dataDir] = [join(folder, 'low.db'), join(folder, 'high.db'), join(folder, 'data')];
  const ctl = (endpoint: string, ...args: string[]) => run(commandOf(etcdctl), [`--endpoints=${endpoint}`, ...args]);
  const source = await launch(await prepareServer('etcd37'));
  t.after(() => source.kill());
  await ctl(source.endpoint, 'put', 'key', 'old');
  await ctl(source.endpoint, 'snapshot', 'save', low);
  await run(commandOf(etcdutl), restoreArgs(low, dataDir, bump));
  const etcd = await launch(await prepareServer('etcd37', { dataDir }));
  t.after(() => etcd.kill());
  await ctl(etcd.endpoint, 'put', 'key', 'new');
  await ctl(etcd.endpoint, 'snapshot', 'save', high);
  return { etcd, folder, low, high, dataDir };
}

const restoreArgs = (snapshot: string, dataDir: string, bump: bigint) => [
  ...['snapshot', 'restore', snapshot, `--data-dir=${dataDir}`],
  ...[`--bump-revision=${bump}`, '--mark-compacted'],
];

async function assertRefused(message: RegExp, ...args: string[]): Promise<void> {
  const { exit, stdout, stderr } = await quorate(...args);
  assert.notEqual(exit, 0, args.join(' '));
  assert.match((stdout + stderr).replace(/\s+/g, ' '), message);
}

for (const bump of [2n ** 53n - 6n, 2n ** 56n]) {
  test(`a start and the tools refuse the revision ${bump}, and change no file`, { skip }, async (t) => {
    const { etcd, folder, low, high, dataDir } = await startHigh(t, bump);
    if (bump > Number.MAX_SAFE_INTEGER) {
      const doctor = await quorate('ctl', 'doctor', '--move', `--endpoints=${etcd.endpoint}`);
      assert.match(doctor.stdout, /has reached\s+2\^53/);
      assert.doesNotMatch(doctor.stdout, /recover/);
    }
    await etcd.stop();

    const before = fileDigests(dataDir);
    for (const flags of [{}, { autopilot: true }, { 'continue-after-damage': true }, { 'force-new-cluster': true }]) {
      const start = startQuorate({ dataDir, flags }).then((member) => member.stop());
      await assert.rejects(start, { code: 'member/revision-too-high' }, JSON.stringify(flags));
    }
    await assertRefused(refusal, 'recover', '--yes', `--data-dir=${dataDir}`);
    assert.deepEqual(fileDigests(dataDir), before);

    const other = join(folder, 'other');
    await assertRefused(refusal, 'utl', 'hashkv', high);
    await assertRefused(refusal, 'utl', 'snapshot', 'status', high);
    await assertRefused(refusal, 'utl', ...restoreArgs(high, other, 1000n));
    await assertRefused(/is too high/, 'utl', ...restoreArgs(low, other, bump));
    await (await startQuorate({ dataDir: other })).stop();
    const healthy = fileDigests(other);
    await assertRefused(refusal, 'recover', '--yes', `--data-dir=${other}`, `--keep=${high}`);
    assert.deepEqual(fileDigests(other), healthy);

    // Without the meta pages, only the leaves show the revision.
    writeFileSync(join(dataDir, 'member/snap/db'), new Uint8Array(8192), { flag: 'r+' });
    await assertRefused(refusal, 'recover', '--yes', `--data-dir=${dataDir}`);
  });
}

test('a member that begins below the limit goes on beyond it, and recover can still jump', { skip }, async (t) => {
  const { etcd, dataDir } = await startHigh(t, 9n * 10n ** 15n - 4n);
  await etcd.stop();
  const put = async () => {
    const member = await startQuorate({ dataDir });
    const { revision } = await member.client().put('key', 'newer');
    await member.stop();
    return revision;
  };
  assert.deepEqual([await put(), await put(), await put()], [9e15, 9e15 + 1, 9e15 + 2]);
  rmSync(join(dataDir, 'member/wal'), { recursive: true });
  const { exit, stdout, stderr } = await quorate('recover', '--yes', `--data-dir=${dataDir}`);
  assert.equal(exit, 0, stdout + stderr);
  assert.ok((await put()) > 9e15 + 1e9);
});
