import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import { withPlan } from './plan.ts';

/** Returns the revision of a time, or the error with the revisions that it offers. */
async function revisionAt(setup: SimulatedSetup, timeMs: number): Promise<number | string> {
  return withPlan(await setup.deps(), { timeMs }, async ({ revision }) => revision).catch(({ message }: Error) =>
    message.replace(/\d{12,}/g, 'TIME').replace(/, TIME, in timeline \S+|\n /g, ''),
  );
}

const nearest = 'the nearest that the backup has:';

test('a time gives the last revision that had happened by then', async (t) => {
  const setup = new SimulatedSetup(t);
  const startMs = setup.wallMs;
  const job = await setup.run({ timing: { mergeMs: 8000 } });
  const timesMs: number[] = [];
  for (const pauseMs of [130, 40, 700, 12_000, 10, 3000, 900]) {
    await setup.pass(pauseMs);
    setup.cluster.write('a=1');
    timesMs.push(setup.wallMs);
  }
  await setup.stop(job);
  for (const timeMs of [startMs, startMs + 9000, ...timesMs.flatMap((ms) => [ms - 1, ms])])
    assert.equal(await revisionAt(setup, timeMs), 1 + timesMs.filter((ms) => ms <= timeMs).length, `${timeMs}`);
  assert.equal(await revisionAt(setup, startMs - 1), `TIME cannot be restored; ${nearest} revision 1`);
  assert.equal(await revisionAt(setup, setup.wallMs + 1500), 8);
  assert.equal(await revisionAt(setup, setup.wallMs + 2001), `TIME cannot be restored; ${nearest} revision 8`);
});

test('a time in which no job ran is known only if the cluster was idle', async (t) => {
  for (const changes of [[], ['a=2', 'a=3']]) {
    const setup = new SimulatedSetup(t);
    setup.cluster.write('a=1');
    await setup.stop(await setup.run());
    const stoppedMs = setup.wallMs;
    await setup.write(...changes);
    await setup.pass(60_000);
    await setup.stop(await setup.run());
    const unknown = `the job could not see the cluster at TIME, so the revision of that time is unknown; ${nearest}`;
    const expected = changes.length === 0 ? 2 : `${unknown} revision 2 revision 4`;
    assert.deepEqual(
      [await revisionAt(setup, stoppedMs + 1000), await revisionAt(setup, stoppedMs + 30_000)],
      [2, expected],
    );
  }
});

test('a time that a jump of the clock has skipped or repeated is refused', async (t) => {
  const setup = new SimulatedSetup(t);
  const startMs = setup.wallMs;
  const job = await setup.run();
  await setup.write('a=2', 'a=3', 'a=4', 'a=5');
  setup.wallErrorMs = 100_000;
  await setup.pass(1000);
  await setup.write('a=6');
  assert.equal(await revisionAt(setup, startMs + 50_000), `TIME cannot be restored; ${nearest} revision 5 revision 5`);
  assert.equal(await revisionAt(setup, setup.wallMs - 500), 6);
  setup.wallErrorMs = -setup.time.nowMs();
  await setup.pass(4000);
  await setup.stop(job);
  assert.match(`${await revisionAt(setup, startMs + 2000)}`, /shown TIME twice, at revision 3 and at revision 6 /);
});

test('a time chooses its timeline, and a revision that two timelines have needs a choice', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.write('a=old', 'b=old');
  await setup.stop(job);
  const endMs = setup.wallMs;
  await setup.pass(500);
  setup.cluster.rollBack(1);
  setup.cluster.write('a=new');
  await setup.run();
  assert.deepEqual(await setup.keysAt({ timeMs: endMs + 400 }), ['a=old', 'b=old']);
  assert.deepEqual(await setup.keysAt({ timeMs: endMs + 500 }), ['a=new']);
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=old', 'b=old']);
  assert.deepEqual(await setup.keysAt({ revision: 1 }), []);
  const choice = /^several timelines have this moment:\n.*\(revisions 1 to 3, .*\n.*\(revisions 2 to 2, /;
  await assert.rejects(setup.keysAt({ revision: 2 }), { message: choice });
});

test('without changes of keys, a time chooses the users', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.pass(7000);
  const changedMs = setup.wallMs;
  setup.cluster.addUser('ann');
  await setup.pass(14_000);
  await setup.stop(job);
  assert.deepEqual(await setup.usersAt({ timeMs: changedMs - 5000 }), { names: [] });
  assert.deepEqual(await setup.usersAt({ timeMs: changedMs + 6000 }), { names: ['ann'] });
  const { names, doubt } = await setup.usersAt({ timeMs: changedMs });
  assert.deepEqual([names, /they have changed after/.test(doubt ?? '')], [[], true]);
});
