import assert from 'node:assert/strict';
import { cpSync, readdirSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { runProgram } from '../../command-line/testing/run-program.ts';
import { runCtl } from '../main.ts';

type Member = Awaited<ReturnType<typeof startQuorate>>;

function setUp(t: TestContext) {
  const [folder, data] = [scratchDir('rotate'), scratchDir('rotate-data')];
  const files = () => readdirSync(folder).filter((name) => name.includes('.db'));
  const start = async (name: string, ...keys: string[]) => {
    const member = await startQuorate({ dataDir: join(data, name) });
    t.after(() => member.stop());
    for (const key of keys) await member.client().put(key, '');
    return member;
  };
  const ctl = async ({ clientUrls }: Member, ...words: string[]) => {
    const args = ['snapshot', ...words, `--endpoints=${clientUrls}`];
    const { code, stdout, stderr } = await runProgram((program) => runCtl('ctl', args, program));
    assert.equal(code, 0, stderr);
    return basename(/saved at (.*)/.exec(stdout)?.[1] ?? '');
  };
  const age = () => {
    for (const name of files()) utimesSync(join(folder, name), 0, 0);
  };
  const rotate = (member: Member) => ctl(member, 'rotate', join(folder, 'etcd'));
  const expect = (...names: string[]) => assert.deepEqual(files().sort(), names.sort());
  return { folder, data, start, ctl, age, rotate, expect };
}

test('a snapshot expires when a later one continues it, also after a compaction of all its keys', async (t) => {
  const { folder, start, age, rotate, expect } = setUp(t);
  const member = await start('a', 'a');
  const client = member.client();
  const early = [await rotate(member), await rotate(member)];
  expect(...early);
  await client.delete('a');
  await client.compact((await client.put('b', '')).revision, { physical: true });
  for (const name of ['etcd-killed.db.part', 'manual.db']) writeFileSync(join(folder, name), '');
  age();
  expect(await rotate(member), 'manual.db');
});

test('the last intact snapshot stays when a member starts empty, also at a higher revision', async (t) => {
  const { folder, start, age, rotate, expect } = setUp(t);
  const member = await start('a', 'a');
  const [, intact, damaged] = [await rotate(member), await rotate(member), await rotate(member)];
  truncateSync(join(folder, damaged), 10_000);
  const empty = await start('b', 'a', 'b', 'c');
  await rotate(empty);
  age();
  expect(await rotate(empty), intact, damaged);
});

test('the last snapshot stays when the member returns to an old copy of its directory', async (t) => {
  const { data, start, age, rotate, expect } = setUp(t);
  await (await start('a', 'a')).stop();
  cpSync(join(data, 'a'), join(data, 'copy'), { recursive: true });
  const last = await rotate(await start('a', 'lost'));
  const copy = await start('copy', 'b', 'b');
  age();
  await rotate(copy);
  await copy.client().compact(4, { physical: true });
  age();
  expect(await rotate(copy), last);
});

test('files without a record expire only if their keys prove the history', async (t) => {
  const { folder, start, ctl, age, rotate, expect } = setUp(t);
  const [member, other] = [await start('a', 'a'), await start('b', 'b')];
  const foreign = await ctl(other, 'save', join(folder, 'etcd-1.db'));
  await ctl(member, 'save', join(folder, 'etcd-2.db'));
  await rotate(member);
  rmSync(join(folder, 'etcd.json'));
  age();
  expect(await rotate(member), foreign);
});

test('with several endpoints, a member that responds gives the snapshot, and two clusters give none', async (t) => {
  const { folder, start, expect } = setUp(t);
  const [member, other] = [await start('a', 'a'), await start('b', 'b')];
  const rotate = (...endpoints: readonly (readonly string[])[]) => {
    const args = ['snapshot', 'rotate', join(folder, 'etcd'), `--endpoints=${endpoints}`, '--command-timeout=3s'];
    return runProgram((program) => runCtl('ctl', args, program));
  };
  const mixed = await rotate(member.clientUrls, other.clientUrls);
  assert.deepEqual([mixed.code, /have different histories/.test(mixed.stderr)], [1, true], mixed.stderr);
  await other.stop();
  const { code, stdout, stderr } = await rotate(other.clientUrls, member.clientUrls, member.clientUrls);
  assert.equal(code, 0, stderr);
  expect(basename(/saved at (.*)/.exec(stdout)?.[1] ?? ''));
});
