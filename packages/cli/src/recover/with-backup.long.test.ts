import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { startBackup } from '@quorate/backup';
import { repositoryDir, run, scratchDir } from '@quorate/harness';
import { chooseRevision } from '@quorate/recovery';
import { reusablePorts } from '@quorate/testing/network';
import { startQuorate } from 'quorate';

const original = scratchDir('recover-backup');

/** `old` is a copy of the member at revision 2, and `backup` reaches revision 4. */
before(async () => {
  const dataDir = join(original, 'data');
  const first = await startQuorate({ dataDir });
  await first.client().put('key', 'two');
  await first.stop();
  cpSync(dataDir, join(original, 'old'), { recursive: true });
  const member = await startQuorate({ dataDir });
  const backup = await startBackup({ client: member.client(), to: join(original, 'backup') });
  await backup.flush();
  for (const value of ['three', 'four']) await member.client().put('key', value);
  await backup.flush();
  await backup.stop();
  await member.stop();
});

async function prepare() {
  const folder = scratchDir('recover');
  cpSync(original, folder, { recursive: true });
  const [backup, dataDir, summary] = [join(folder, 'backup'), join(folder, 'old'), join(folder, 'summary.json')];
  const [port] = await reusablePorts(1);
  const usual = [`--data-dir=${dataDir}`, `--initial-advertise-peer-urls=http://127.0.0.1:${port}`];
  async function recover(flags: readonly string[], stdin = '') {
    const args = ['recover', ...flags, ...usual];
    const { exit, stdout, stderr } = await run(join(repositoryDir, 'bin', 'quorate'), args, { stdin });
    return `${stdout}${stderr}exit ${exit}`;
  }
  async function read() {
    await recover(['--dry-run', `--summary-file=${summary}`]);
    const { revision } = JSON.parse(readFileSync(summary, 'utf8'));
    const member = await startQuorate({ dataDir });
    const value = (await member.client().get('key'))?.value;
    await member.stop();
    return { value, revision };
  }
  return { backup, dataDir, recover, read };
}

test('one command restores a revision, and writes nothing to the backup', async () => {
  const { backup, recover, read } = await prepare();
  const flags = [`--keep=${backup}`, '--revision=3'];
  assert.match(await recover([...flags, '--dry-run']), /Plan: restore revision 3 of .*exit 0$/s);
  const files = readdirSync(backup, { recursive: true });
  const least = chooseRevision(Date.now(), 0);
  assert.match(await recover(flags, 'y\n'), /Done\..*exit 0$/s);
  const { value, revision } = await read();
  assert.deepEqual([value, revision >= least], ['three', true]);
  assert.deepEqual(readdirSync(backup, { recursive: true }), files);
});

test('the revision is above a restore that an earlier release has recorded in the backup', async () => {
  const { backup, recover, read } = await prepare();
  mkdirSync(join(backup, 'restores'));
  writeFileSync(join(backup, 'restores', '1-499999999999999-0000000a-0000000b.json'), '{}');
  assert.match(await recover([`--backup=${backup}`, '--yes']), /exit 0$/s);
  assert.deepEqual(await read(), { value: 'four', revision: 5e14 + 1e9 });
});

test('a printed choice that drops the asked time also drops --yes', async () => {
  const { backup, recover } = await prepare();
  const wiped = await startQuorate({ inMemory: true });
  const job = await startBackup({ client: wiped.client(), to: backup });
  await job.flush();
  const time = `--time=${new Date().toISOString()}`;
  await job.flush();
  await job.stop();
  await wiped.stop();
  const commands = (await recover([`--keep=${backup}`, time, '--yes'])).match(/^ {2}quorate recover .*/gm) ?? [];
  const flagsOf = (command: string) => command.match(/--yes|--time=/g)?.join(' ');
  assert.deepEqual(commands.map(flagsOf), [undefined, '--yes --time=']);
});

test('the command accepts a loss only after the answer that there is no backup', async () => {
  const { recover } = await prepare();
  const flags = ['--salvage', '--user=root:secret'];
  const stopped = await recover(flags, 'y\ny\n');
  assert.match(stopped, /\n\s+quorate recover --backup=LOCATION --salvage --data-dir=.*exit 1$/s);
  assert.doesNotMatch(stopped, /secret/);
  assert.match(await recover(flags, 'n\ny\n'), /continuous backup\? .*Done\..*exit 0$/s);
});

test('an earlier recovery does not make the comparison ask for a timeline', async () => {
  const { backup, dataDir, recover } = await prepare();
  assert.match(await recover(['--salvage', '--yes']), /exit 0$/);
  const member = await startQuorate({ dataDir });
  const job = await startBackup({ client: member.client(), to: backup });
  await job.flush();
  await job.stop();
  await member.stop();
  assert.match(await recover([`--backup=${backup}`, '--dry-run']), /The backup in .*Nothing to recover.*exit 0$/s);
});
