import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryDir, run, scratchDir } from '@quorate/harness';
import { chooseRevision } from '@quorate/recovery';
import { reusablePorts } from '@quorate/testing/network';
import { startQuorate } from 'quorate';

test('--summary-file describes the files from before the plan, and tells whether the plan has begun', async () => {
  const folder = scratchDir('summary');
  const [dataDir, file] = [join(folder, 'data'), join(folder, 'summary.json')];
  const member = await startQuorate({ dataDir });
  await member.client().put('key', 'value');
  await member.stop();
  const [port] = await reusablePorts(1);
  const flags = ['--name=m1', `--initial-advertise-peer-urls=http://127.0.0.1:${port}`, `--summary-file=${file}`];
  async function summarize(...args: string[]) {
    const { exit, stderr } = await run(join(repositoryDir, 'bin', 'quorate'), ['recover', ...flags, ...args]);
    assert.equal(exit, 0, stderr);
    const { state, owner, voters, revision, hasBegun } = JSON.parse(readFileSync(file, 'utf8'));
    return [state, owner, voters, revision, hasBegun];
  }
  const leastRevision = chooseRevision(Date.now(), 0);
  const copy = `--data-dir=${join(folder, 'copy')}`;
  const keep = `--keep=${join(dataDir, 'member', 'snap', 'db')}`;
  assert.deepEqual(await summarize(copy, keep, '--yes'), ['empty', undefined, [], 0, true]);
  const summary = await summarize(copy, '--dry-run');
  assert.deepEqual(summary, ['usable', 'm1', ['m1'], Math.max(summary[3], leastRevision), false]);
});
