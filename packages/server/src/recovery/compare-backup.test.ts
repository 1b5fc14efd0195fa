import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { type BackupMoment, planRecovery } from '@quorate/recovery';
import { memberIdText } from '@quorate/state-machine';
import { fakeBackup } from '../testing/fake-backup.ts';
import { databasePath, type Machine } from '../testing/machine.ts';
import type { ContinuousBackup, MemberRecoveryOptions } from './member-recovery.ts';
import { examine, planOf, singleMember, withoutMajority } from './testing/examine.ts';

type Client = Parameters<Parameters<Machine['run']>[0]>[0];
type Story = (client: Client) => Promise<unknown>;

const puts =
  (...keys: readonly string[]): Story =>
  (client) =>
    client.put(keys.map((key) => [key, 'value']));
const inTurn =
  (...stories: readonly Story[]): Story =>
  async (client) => {
    for (const story of stories) await story(client);
  };
const nothing = inTurn();
const compact: Story = (client) => client.compact();
const enableAuth: Story = (client) => client.enableAuth();
const loseMajority: Story = (client) => client.addVoter();
/** Without a majority, the put stays in the log and never succeeds. */
const uncommitted =
  (key: string): Story =>
  async (client) => {
    await loseMajority(client);
    puts(key)(client).catch(() => {});
    await new Promise(setImmediate);
  };

/** All machines begin as copies of one member with one key, so they have the same ids. */
async function after(story: Story): Promise<Machine> {
  const machine = await singleMember();
  if (story !== nothing) await machine.run(story);
  return machine;
}

/** Returns a backup of `saved` that `machine` can read. */
async function backupOf(machine: Machine, saved: Machine, more: Partial<BackupMoment> = {}): Promise<ContinuousBackup> {
  const { ids, instance, database } = (await examine(saved)).own.contents;
  const moment = {
    revision: database?.revision ?? 0,
    clusterId: memberIdText(ids?.clusterId ?? 0n),
    instanceId: instance.id,
  };
  const bytes = await saved.disk.readFile(databasePath);
  return fakeBackup((path) => machine.write(path, bytes), { ...moment, ...more });
}

async function verdictOf(machine: Machine, options: MemberRecoveryOptions): Promise<string> {
  const verdict = planRecovery(await examine(machine, options));
  if (verdict.kind === 'plan') return [verdict.summary, ...verdict.losses].join('\n');
  const choices = verdict.kind === 'refused' ? (verdict.choices ?? []) : [];
  return [verdict.reason, ...choices.map(({ flags }) => flags.join(' '))].join('\n');
}

const keepsMember = /^continue with the data in \/data.*\nThe backup ends at revision \d, and these files have all/;
const restores = (line: string) => new RegExp(`^restore revision \\d of the backup in /backup.*\\n${line}`, 's');
const stops = (why: string) =>
  new RegExp(`^Nothing proves .* the backup ${why}.*\\n--keep=/backup --timeline=one\\n--without-backup$`);

const cases: Record<string, readonly [member: Story, backup: Story, expected: RegExp, moment?: Partial<BackupMoment>]> =
  {
    'restores a backup that is ahead': [
      loseMajority,
      puts('a', 'key'),
      restores('.* at revision 2, and 2 later revisions'),
    ],
    'keeps a member that is ahead': [inTurn(puts('key', 'b'), loseMajority), nothing, keepsMember],
    'keeps a member that has the same writes': [inTurn(puts('a'), compact, loseMajority), puts('a'), keepsMember],
    'compares in spite of a compaction on one side': [
      inTurn(puts('key'), compact, loseMajority),
      puts('key', 'b'),
      restores(''),
    ],
    'keeps an uncommitted write after the backup': [uncommitted('a'), nothing, keepsMember],
    'keeps a member whose uncommitted write the backup has': [uncommitted('a'), puts('a'), keepsMember],
    'drops an uncommitted write that the backup contradicts': [
      uncommitted('a'),
      puts('b'),
      restores('.*has not committed'),
    ],
    'restores a backup with the same keys and newer users': [loseMajority, enableAuth, restores('.*newer users')],
    'keeps a member with the same keys and newer users': [inTurn(enableAuth, loseMajority), nothing, keepsMember],
    'stops for other keys behind equal ids': [
      inTurn(puts('a'), loseMajority),
      puts('b', 'c'),
      stops('has other keys at revision 3'),
    ],
    'stops for other keys in a member that is ahead': [
      inTurn(puts('a', 'c'), loseMajority),
      puts('b'),
      stops('has other keys'),
    ],
    'stops for another cluster id': [loseMajority, puts('a'), stops('is of another cluster'), { clusterId: '1' }],
    'stops for another instance id': [loseMajority, puts('a'), stops('has another instance id'), { instanceId: '1' }],
    'stops if the member has compacted the end of the backup': [
      inTurn(puts('a'), compact, loseMajority),
      nothing,
      stops('cannot be compared'),
    ],
    'stops if the backup lacks the revision of the member': [
      loseMajority,
      inTurn(puts('a'), compact),
      stops('cannot be compared'),
    ],
    'stops if no key and no instance id proves the history': [
      inTurn((client) => client.delete('key'), compact, loseMajority),
      inTurn((client) => client.delete('key'), puts('a')),
      stops('cannot be compared'),
      { instanceId: undefined },
    ],
    'stops for newer keys with older users': [
      inTurn(enableAuth, loseMajority),
      puts('a'),
      stops('has newer keys, but older users'),
    ],
    'accepts older users that the operator has chosen': [
      inTurn(enableAuth, loseMajority),
      puts('a'),
      restores(''),
      { hasChosenUsers: true },
    ],
    'stops for older keys with newer users': [
      inTurn(puts('a'), loseMajority),
      enableAuth,
      stops('has older keys, but newer users'),
    ],
    'restores the backup of a single member that was reset': [nothing, puts('a'), restores('')],
    'leaves a single member with all writes alone': [puts('a'), nothing, /^The files are usable.*as usual\.$/],
  };

for (const [name, [member, saved, expected, moment]] of Object.entries(cases))
  test(`the comparison with a backup ${name}`, async () => {
    const machine = await after(member);
    assert.match(await verdictOf(machine, { backup: await backupOf(machine, await after(saved), moment) }), expected);
  });

test('the comparison reads an earlier revision that the last moment has compacted', async () => {
  const machine = await withoutMajority();
  const earlier = await (await singleMember()).disk.readFile(databasePath);
  const saved = await after(inTurn(puts('key'), compact));
  const backup: ContinuousBackup = {
    ...(await backupOf(machine, saved, { instanceId: undefined })),
    writeRevision: (_, revision, path) => machine.write(path, earlier).then(() => revision === 2),
  };
  assert.match(await verdictOf(machine, { backup }), restores(''));
});

test('a recovery from a newer backup serves its keys above every saved revision, also after a power cut', async () => {
  const [before, saved] = [await after(loseMajority), await after(puts('later'))];
  for (const operations of [Infinity, 40, 70]) {
    const machine = await before.clone();
    const options = { backup: await backupOf(machine, saved), savedRevision: 5e14 };
    machine.operationsLeft = operations;
    await machine.recover(options).catch((error: unknown) => assert.ok(machine.disk.isStopped, String(error)));
    machine.operationsLeft = Infinity;
    if (machine.disk.isStopped) {
      machine.disk.crash(new SeededRandom(operations), 'synced');
      await machine.recover(options);
    }
    const { values, revision } = await machine.read();
    assert.deepEqual([values, revision], [{ key: 'value', later: 'value' }, 5e14 + 1e9]);
  }
});

test('a plan that may lose writes asks for a backup, unless the operator has none', async () => {
  const machine = await withoutMajority();
  const asks = async (options: MemberRecoveryOptions) => planOf(await examine(machine, options)).asksForBackup;
  assert.deepEqual([await asks({}), await asks({ isWithoutBackup: true })], [true, undefined]);
});

test('an empty directory and --keep get the backup without a comparison', async () => {
  const machine = await after(puts('a', 'b'));
  const backup = await backupOf(machine, await after(puts('c')));
  const keep = { kind: 'backup', text: '/backup' } as const;
  assert.match(await verdictOf(machine, { backup, keep }), restores('.*That directory is at revision 4'));
  await machine.disk.removeAll('/data');
  assert.match(await verdictOf(machine, { backup }), restores(''));
});

test('a salvage stops if it cannot use the last writes of the backup', async () => {
  const machine = await withoutMajority();
  const backup = await backupOf(
    machine,
    await after(inTurn(puts('other', 'x'), (client) => client.delete('x'), puts('y'), compact)),
  );
  assert.match(
    await verdictOf(machine, { backup, salvages: true }),
    /^The salvage cannot use the backup's writes after revision 2.*--salvage --without-backup$/s,
  );
});

test('a backup asks for a salvage only beside damaged files', async () => {
  const machine = await singleMember();
  const options = { backup: await backupOf(machine, machine) };
  assert.equal((await examine(machine, options)).wantsSalvage, false);
  await machine.disk.removeAll('/data/member/wal');
  assert.equal((await examine(machine, options)).wantsSalvage, true);
});

test('a salvage stops if it would bring back older users than the backup has', async () => {
  for (const story of [enableAuth, inTurn(enableAuth, puts('later'))]) {
    const machine = await withoutMajority();
    const backup = await backupOf(machine, await after(story));
    assert.match(
      await verdictOf(machine, { backup, salvages: true }),
      /^The salvage cannot use the backup's newer users/,
    );
  }
});
