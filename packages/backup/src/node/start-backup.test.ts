import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkOptionSlips, harmless, needsValue, scratchDir } from '@quorate/harness';
import { BackupSetup } from '../testing/backup-setup.ts';
import { FakeCluster } from '../testing/fake-cluster.ts';
import { createDecoding, createEncoding, generateKey } from './coding.ts';
import { type Backup, type BackupOptions, openBackup, startBackup } from './start-backup.ts';

test('wrong options are rejected by their names before anything starts', async (t) => {
  const { client } = new FakeCluster(new BackupSetup(t).clock);
  const rows: readonly (readonly [string, object, RegExp])[] = [
    ['a client without methods', { client: {} }, /client.call must be a function/],
    ['an empty target', { to: '' }, /to must be a string that is not empty/],
    [
      'a long string in place of the recipients',
      { recipients: `AGE-SECRET-KEY-1${'Q'.repeat(58)}` },
      /not a long string$/,
    ],
    ['a recipient that is no string', { recipients: [undefined] }, /recipients must be a list of strings/],
    ['recipients together with unencrypted', { recipients: ['a'], unencrypted: true }, /not both/],
    ['an interval of 0', { intervalMs: 0 }, /intervalMs must be a number above 0/],
    ['a negative hash interval', { hashIntervalMs: -1 }, /hashIntervalMs must be a number from 0 on/],
    ['a recipient that is no key', { recipients: ['a'], hashIntervalMs: 0 }, /recipient 1 is no public key/],
    ['a secret key as a recipient', { recipients: ['AGE-SECRET-KEY-1'] }, /recipient 1 is a secret key; give/],
  ];
  for (const [name, change, message] of rows)
    await assert.rejects(startBackup({ client, to: 'unused', ...change } as BackupOptions), message, name);
});

test('a slip in any option of a backup throws, or has the effect of the default', async (t) => {
  const setup = new BackupSetup(t);
  const { client } = new FakeCluster(setup.clock);
  const folder = scratchDir('slips');
  const refusal = { name: 'TypeError' };
  await checkOptionSlips<BackupOptions>({
    cases: {
      client: needsValue(),
      to: needsValue('string'),
      recipients: needsValue('list'),
      unencrypted: harmless('boolean'),
      intervalMs: harmless('number'),
      snapshotIntervalMs: harmless('number'),
      hashIntervalMs: harmless('number'),
      retentionMs: needsValue('number'),
      env: harmless('object'),
      logger: harmless(),
    },
    valid: () => ({ client, to: join(folder, 'backup') }),
    refusal,
    state: () => readdirSync(folder),
    async call(options) {
      const { backup, job } = await openBackup(options, { waitsAtStart: false });
      await job.started;
      await backup.flush();
      const { savedRevision } = backup.status;
      await backup.stop();
      rmSync(options.to, { recursive: true });
      return savedRevision;
    },
  });
  const backup = await setup.start(client);
  await checkOptionSlips<NonNullable<Parameters<Backup['flush']>[0]>>({
    cases: { timeoutMs: harmless('number') },
    valid: () => ({}),
    call: (options) => backup.flush(options),
    refusal,
    state: () => {},
  });
});

test('an encrypted backup is restored only with one of its keys', async (t) => {
  const setup = new BackupSetup(t);
  const cluster = new FakeCluster(setup.clock);
  const [key, other] = [await generateKey(), await generateKey()];
  cluster.write('a=secret');
  const backup = await setup.start(cluster.client, { recipients: [key.recipient] }, { idleMs: 60_000 });
  cluster.write('b=2');
  await backup.flush();
  assert.match(backup.metrics(), /^quorate_backup_saved_revision 3$/m);
  assert.deepEqual([await backup.stop(), await backup.stop()], [true, true]);
  assert.ok([...setup.files.values()].every((bytes) => !Buffer.from(bytes).includes('secret')));
  await assert.rejects(setup.keysAt(), /give its secret key with --identity-file/);
  setup.identities = [other.identity];
  await assert.rejects(setup.keysAt(), /is encrypted for another key/);
  setup.identities.push(key.identity);
  assert.deepEqual(await setup.keysAt(), ['a=secret', 'b=2']);
  const [name = ''] = setup.names('snapshots');
  setup.files.set(name, new Uint8Array(setup.files.get(name)?.length ?? 0));
  assert.match((await setup.verify())[0]?.problem ?? '', /it cannot be decrypted/);
  await assert.rejects(createDecoding([key.identity, key.recipient]), /identity 2 is no secret key/);
  const keysOf = async (...recipients: string[]) => (await createEncoding(recipients)).keys;
  assert.equal(
    await keysOf(key.recipient, other.recipient),
    await keysOf(other.recipient, key.recipient, key.recipient),
  );
  assert.notEqual(await keysOf(key.recipient), await keysOf(other.recipient));
});

test('the disposal of a backup saves its last changes', async (t) => {
  const setup = new BackupSetup(t);
  const cluster = new FakeCluster(setup.clock);
  const backup = await setup.start(cluster.client, { intervalMs: 60_000 });
  cluster.write('a=1');
  await backup[Symbol.asyncDispose]();
  assert.deepEqual([await setup.keysAt(), setup.warnings], [['a=1'], []]);
});
