import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { mvccpb } from '@quorate/api';
import { type CodedError, hasCode, latin1ToBytes } from '@quorate/base';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import type { Question } from './choices.ts';
import type { Moment } from './contract.ts';
import { withSettledPlan } from './settle-moment.ts';
import { settleUsers } from './settle-users.ts';
import { writeDatabase } from './write-database.ts';

/** Describes a restore, or its choices. Timelines and snapshots have numbers in their order, from 1. */
async function outcomeOf(setup: SimulatedSetup, moment: Moment = {}, recordedBump?: number) {
  const deps = await setup.deps();
  // The restores of earlier releases have written such a file.
  const record = `restores/4-${recordedBump}-0000000a-0000000b.json`;
  if (recordedBump !== undefined) await deps.store.write(record, new Uint8Array(1));
  const ids = (await setup.timelines()).map(({ id }) => id);
  const numberOf = (name: string) => setup.names('snapshots').findIndex((one) => one.endsWith(name)) + 1 || name;
  try {
    return await withSettledPlan(deps, moment, async (plan, { later }) => {
      const { snapshot } = await settleUsers(deps, plan, moment, later);
      await writeDatabase(deps, { ...plan, usersFrom: snapshot }, '/db');
      return `timeline ${ids.indexOf(plan.period.timeline.id) + 1}, users ${numberOf(snapshot.name)}`;
    });
  } catch (error) {
    if (!hasCode(error, 'backup/choice')) throw error;
    const { choices } = (error as CodedError<string, Question>).data as Question;
    const names = choices.map(({ change: { timeline = '', revision, usersFrom, snapshot } }) => {
      if (snapshot !== undefined) return `snapshot ${numberOf(snapshot)}`;
      if (revision !== undefined) return `revision ${revision}`;
      return usersFrom === undefined ? `timeline ${ids.indexOf(timeline) + 1}` : `users ${numberOf(usersFrom)}`;
    });
    return `choose ${names.join(' or ')}`;
  } finally {
    setup.files.delete(record);
  }
}

/** Runs a job for these changes. */
async function save(setup: SimulatedSetup, ...changes: string[]): Promise<void> {
  const job = await setup.run();
  await setup.write(...changes);
  await setup.stop(job);
  await setup.pass(5000);
}

/** Saves the revisions 2 to 4. */
async function saved(t: TestContext, ...users: string[]): Promise<SimulatedSetup> {
  const setup = new SimulatedSetup(t);
  for (const name of users) setup.cluster.addUser(name);
  await save(setup, 'a=2', 'a=3', 'a=4');
  return setup;
}

/** Gives the cluster another instance id, and a history that begins at this revision. */
function replaceCluster({ cluster }: SimulatedSetup, revision = 1): void {
  const fields = { key: latin1ToBytes('a'), modRevision: revision, createRevision: revision, version: 1 };
  cluster.events = revision === 1 ? [] : [mvccpb.Event.create({ kv: mvccpb.KeyValue.create(fields) })];
  cluster.instance += ' again';
}

function compactUnsaved({ cluster }: SimulatedSetup): void {
  for (const change of ['b=1', 'b=2', 'b=3']) cluster.write(change);
  cluster.compactRevision = cluster.revision;
}

const bumpStep = 1_000_000_000;

test('a restore stops if a newer timeline is that of a wiped cluster, whatever that cluster writes', async (t) => {
  const setup = await saved(t);
  const oldMs = setup.wallMs - 5500;
  replaceCluster(setup);
  await save(setup);
  const both = 'choose timeline 1 or timeline 2';
  assert.equal(await outcomeOf(setup), both);
  assert.equal(await outcomeOf(setup, { timeMs: setup.wallMs - 5000 }), both);
  assert.equal(await outcomeOf(setup, { timeMs: oldMs }), 'timeline 1, users 1');
  assert.equal(await outcomeOf(setup, { revision: 4 }), 'timeline 1, users 1');
  assert.equal(await outcomeOf(setup, { timeline: (await setup.timelines())[1]?.id }), 'timeline 2, users 2');
  await save(setup, 'c=2', 'c=3', 'c=4', 'c=5');
  // A restore that was only a test explains no timeline.
  assert.equal(await outcomeOf(setup, {}, bumpStep), both);
  compactUnsaved(setup);
  await save(setup);
  assert.equal(await outcomeOf(setup), 'choose timeline 1 or timeline 3');
});

test('a timeline counts as replaced once a wiped cluster has had keys, and not after a compaction', async (t) => {
  const setup = await saved(t);
  const timeline = (await setup.timelines())[0]?.id;
  const isReplaced = async () =>
    withSettledPlan(await setup.deps(), { timeline }, async (_, found) => found.isReplaced);
  compactUnsaved(setup);
  await save(setup);
  replaceCluster(setup);
  setup.cluster.compactRevision = 0;
  await save(setup);
  assert.equal(await isReplaced(), false);
  await save(setup, 'c=2');
  assert.equal(await isReplaced(), true);
});

test('a restore does not stop after a compaction, or after a cluster that has never had a key', async (t) => {
  const setup = new SimulatedSetup(t);
  await save(setup);
  replaceCluster(setup);
  await save(setup, 'a=2');
  assert.equal(await outcomeOf(setup), 'timeline 2, users 2');
  compactUnsaved(setup);
  await save(setup);
  assert.equal(await outcomeOf(setup), 'timeline 3, users 3');
});

test('a restore does not stop after a restore that an earlier release has recorded, until that cluster is wiped too', async (t) => {
  const setup = await saved(t);
  replaceCluster(setup);
  await save(setup, 'c=2');
  replaceCluster(setup, bumpStep + 4);
  await save(setup);
  assert.equal(await outcomeOf(setup, {}, bumpStep), 'timeline 3, users 3');
  assert.equal(await outcomeOf(setup, {}, 5 * bumpStep), 'choose timeline 1 or timeline 2 or timeline 3');
  replaceCluster(setup);
  await save(setup);
  assert.equal(await outcomeOf(setup, {}, bumpStep), 'choose timeline 3 or timeline 4');
});

test('a restore stops if the users have changed since its moment, also in a later timeline', async (t) => {
  for (const hasGap of [false, true]) {
    const setup = await saved(t, 'leaver');
    setup.cluster.addUser('successor');
    if (hasGap) compactUnsaved(setup);
    await save(setup, 'a=5');
    assert.equal(await outcomeOf(setup, { revision: 2 }), 'choose users latest or users moment');
    assert.equal(await outcomeOf(setup, { revision: 2, usersFrom: 'latest' }), 'timeline 1, users 2');
    assert.equal(await outcomeOf(setup, { revision: 2, usersFrom: 'moment' }), 'timeline 1, users 1');
    assert.equal(await outcomeOf(setup), `timeline ${hasGap ? 2 : 1}, users 2`);
  }
});

test('the users of a wiped cluster are not the latest users of the earlier cluster', async (t) => {
  const setup = await saved(t, 'root');
  replaceCluster(setup);
  setup.cluster.users.length = 0;
  await save(setup);
  for (const usersFrom of [undefined, 'latest'])
    assert.equal(await outcomeOf(setup, { revision: 4, usersFrom }), 'timeline 1, users 1');
});

test('a moment that no job has seen needs a choice only if the cluster has users', async (t) => {
  for (const [users, expected] of [
    [[], 'timeline 1, users 1'],
    [['root'], 'choose users latest or users 1 or revision 3 or revision 6'],
  ] as const) {
    const setup = await saved(t, ...users);
    for (const change of ['a=5', 'a=6']) setup.cluster.write(change);
    await save(setup, 'a=7');
    assert.equal(await outcomeOf(setup, { revision: 5 }), expected);
    // A restart of the job is no change of the users.
    assert.equal(await outcomeOf(setup, { revision: 2 }), 'timeline 1, users 1');
  }
});

test('a cluster that fails during writes restores with the users of the last poll, unless that poll is old', async (t) => {
  for (const [count, expected] of [
    [2, 'timeline 1, users 1'],
    [20, 'choose users latest or revision 2'],
  ] as const) {
    const setup = new SimulatedSetup(t);
    setup.cluster.addUser('root');
    await setup.run();
    await setup.write('a=2', 'a=3');
    setup.cluster.onCall = (name) => (name === 'AuthStatus' ? Promise.reject(new Error('no response')) : undefined);
    await setup.write(...Array.from({ length: count }, (_, i) => `b=${i}`));
    assert.equal(await outcomeOf(setup), expected);
    assert.match(await outcomeOf(setup, { usersFrom: 'moment' }), /^choose /);
  }
});

test('a restore stops if the only snapshot with the latest users is damaged', async (t) => {
  const setup = await saved(t, 'leaver');
  setup.cluster.addUser('successor');
  await save(setup, 'a=5');
  setup.files.get(setup.names('snapshots')[1] ?? '')?.fill(1, 100, 200);
  for (const usersFrom of [undefined, 'latest'])
    assert.equal(await outcomeOf(setup, { usersFrom }), 'choose users 1 or revision 3');
});

test('a restore stops before it uses the snapshot of a member that had a CORRUPT alarm later', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run();
  await setup.write('a=2');
  setup.cluster.errors = ['memberID:1 alarm:CORRUPT'];
  await setup.write('a=3', 'a=4');
  assert.equal(await outcomeOf(setup), 'choose snapshot 1');
  const snapshot = setup.names('snapshots')[0]?.split('/').at(-1);
  assert.equal(await outcomeOf(setup, { snapshot }), 'timeline 1, users 1');
});
