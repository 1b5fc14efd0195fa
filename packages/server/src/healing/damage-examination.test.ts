import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { RepairPlan } from '@quorate/recovery';
import type { MvccStore } from '@quorate/state-machine';
import { MetricsRegistry } from '@quorate/telemetry';
import { ServingState } from '../contracts/serving-state.ts';
import { RecordedLog, seriesOf } from '../start/testing/observations.ts';
import { DamageMonitor } from './damage-monitor.ts';

const pauseMs = 1000;
const reportText = 'the database has damaged pages that nothing can repair; serving the intact ones';

/** A member whose page 7 is damaged. By default, it leads a working cluster, and nothing repairs the page. */
class DamagedMember {
  readonly clock = new ManualClock();
  readonly log = new RecordedLog();
  readonly serving = new ServingState(this.log);
  readonly monitor: DamageMonitor;
  damagedPages = [7];
  mendedBy: 'a copy' | 'a bit' | undefined;
  repair: RepairPlan['kind'] = 'give-up';
  mayRestart = true;
  isFollowing = false;
  commit = async () => {};
  duringPrediction = async (_restoreBits: () => Promise<boolean>, _stopped: Promise<void>): Promise<unknown> => 0;
  duringSearch = () => {};
  holdsCommits = false;
  avoidsLeadership = false;
  predictions = 0;
  restarts = 0;
  private readonly metrics = new MetricsRegistry();

  constructor(changes: Partial<DamagedMember> = {}) {
    Object.assign(this, changes);
    const backend = { protection: this, commit: () => this.commit() };
    const store = double<MvccStore>({ backend, slices: { finish: async () => {} } });
    const deps = { clock: this.clock, logger: this.log, metrics: this.metrics, serving: this.serving };
    this.monitor = new DamageMonitor(
      {
        ...deps,
        store: () => store,
        mayRestart: async () => this.mayRestart,
        predictRepair: async (restoreBits, stopped) => {
          assert.equal(this.holdsCommits, true, 'a healing may need the older commits');
          this.predictions++;
          await this.duringPrediction(restoreBits, stopped);
          return this.repair;
        },
        hasWorkingMajority: () => true,
        isFollowing: () => this.isFollowing,
        avoidLeadership: (avoids) => {
          this.avoidsLeadership = avoids;
        },
        restart: () => this.restarts++,
      },
      pauseMs,
    );
  }

  holdKeptCommits(holds: boolean): void {
    this.holdsCommits = holds;
  }

  async scrub(id: number, skipsDamage: boolean, restoresBits: boolean) {
    if (this.mendedBy === 'a copy' || (this.mendedBy === 'a bit' && restoresBits))
      this.damagedPages = this.damagedPages.filter((each) => each !== id);
    else if (!skipsDamage) throw new Error(`page ${id} is damaged`);
    return {};
  }

  async findHoles(): Promise<never[]> {
    this.duringSearch();
    return [];
  }

  async find(): Promise<this> {
    this.monitor.found(new Error('page 7'));
    await this.clock.advanceAsync(0);
    return this;
  }

  /** Returns what the member, its cluster and its operator see. */
  get state() {
    return {
      pages: seriesOf(this.metrics, 'quorate_damaged_pages'),
      keepsDamage: this.serving.keepsDamage,
      avoidsLeadership: this.avoidsLeadership,
      holdsCommits: this.holdsCommits,
      timers: this.clock.timerCount,
      restarts: this.restarts,
    };
  }
}

const intact = { pages: 0, keepsDamage: false, avoidsLeadership: false, holdsCommits: false, timers: 0, restarts: 0 };
const damaged = { ...intact, pages: 1, keepsDamage: true, avoidsLeadership: true, timers: 1 };

test('a member holds its older commits as soon as a read finds damage, and examines the damage once', async () => {
  const member = new DamagedMember();
  for (let i = 0; i < 2; i++) member.monitor.found(new Error('page 7'));
  assert.deepEqual([member.holdsCommits, member.predictions], [true, 0]);
  await member.clock.advanceAsync(5 * pauseMs);
  assert.deepEqual([member.state, member.predictions, member.log.takeProblems()], [damaged, 1, [reportText]]);
});

test('a good copy of a page ends the examination before a commit', async () => {
  const member = await new DamagedMember({ mendedBy: 'a copy', commit: () => assert.fail() }).find();
  assert.deepEqual([member.state, member.predictions, member.log.lines], [intact, 0, []]);
});

test('a member restarts once for a healing or a salvage', async () => {
  for (const repair of ['heal', 'salvage'] as const) {
    const member = await new DamagedMember({ repair }).find();
    assert.deepEqual(member.state, { ...intact, holdsCommits: true, restarts: 1 });
    await member.clock.advanceAsync(700_000);
    assert.deepEqual([member.restarts, member.log.lines], [1, []]);
  }
});

test('a follower leaves for its replacement, and a leader first hands over without a report', async () => {
  const member = await new DamagedMember({ repair: 'replace' }).find();
  assert.deepEqual([member.state, member.log.lines], [{ ...damaged, keepsDamage: false }, []]);
  member.isFollowing = true;
  await member.clock.advanceAsync(pauseMs);
  assert.deepEqual([member.restarts, member.state.timers], [1, 0]);
});

test('a member that has restarted too often keeps running, and restores a flipped bit', async () => {
  const member = await new DamagedMember({ repair: 'heal', mayRestart: false, isFollowing: true }).find();
  assert.deepEqual([member.state, member.predictions], [damaged, 0]);
  assert.deepEqual((await new DamagedMember({ mayRestart: false, mendedBy: 'a bit' }).find()).state, intact);
});

test('a member does not restart if its damage has gone during the prediction', async () => {
  const member = new DamagedMember({ repair: 'heal', mendedBy: 'a bit' });
  member.duringPrediction = async (restoreBits) => assert.equal(await restoreBits(), true);
  await member.find();
  assert.deepEqual([member.state, member.log.lines], [intact, []]);
});

test('a new damaged page is examined at once, and a known one after ten minutes', async () => {
  const member = await new DamagedMember().find();
  member.damagedPages = [7, 8];
  await member.clock.advanceAsync(pauseMs);
  assert.deepEqual([member.predictions, member.state], [2, { ...damaged, pages: 2 }]);
  member.damagedPages = [8];
  await member.clock.advanceAsync(600_000 - pauseMs);
  assert.deepEqual([member.predictions, member.state], [2, damaged]);
  await member.clock.advanceAsync(pauseMs);
  assert.equal(member.predictions, 3);
  const reported = member.log.fieldsOf(reportText).map(({ pages }) => pages);
  assert.deepEqual(reported, [[7], [7, 8], [8]]);
});

test('the pages that the search for lost keys finds need no further examination', async () => {
  const member = new DamagedMember();
  member.duringSearch = () => member.damagedPages.push(9);
  await member.find();
  assert.deepEqual(member.state, { ...damaged, pages: 2 });
  await member.clock.advanceAsync(5 * pauseMs);
  assert.equal(member.predictions, 1);
});

test('a member reports the end of its damage, and examines later damage again', async () => {
  const member = await new DamagedMember().find();
  member.damagedPages = [];
  await member.clock.advanceAsync(pauseMs);
  assert.deepEqual([member.state, member.log.fieldsOf('no damaged pages any more').length], [intact, 1]);
  member.damagedPages = [7];
  await member.find();
  assert.deepEqual([member.state, member.predictions], [damaged, 2]);
});

test('a failed examination is logged, and not repeated at once', async () => {
  const member = await new DamagedMember({ duringPrediction: () => Promise.reject(new Error('no space')) }).find();
  await member.clock.advanceAsync(5 * pauseMs);
  assert.deepEqual(member.log.takeProblems(), ['failed to examine the damaged database', reportText]);
  assert.deepEqual([member.state, member.predictions], [damaged, 1]);
});

test('a stop ends an examination at any step, and keeps the older commits for the next start', async () => {
  const steps: Partial<DamagedMember>[] = [
    { commit: () => new Deferred().promise },
    { duringPrediction: (_, stopped) => stopped },
    { duringPrediction: (_, stopped) => stopped.then(() => assert.fail('the member stops')) },
  ];
  for (const [i, step] of steps.entries()) {
    const member = await new DamagedMember({ repair: 'heal', ...step }).find();
    await member.monitor.stop();
    await member.clock.advanceAsync(0);
    const expected = [{ ...intact, holdsCommits: true }, i === 0 ? 0 : 1, []];
    assert.deepEqual([member.state, member.predictions, member.log.lines], expected);
  }
});

test('a member that stops begins no examination', async () => {
  const [early, late] = [new DamagedMember({ mendedBy: 'a copy' }), new DamagedMember()];
  early.monitor.found(new Error('page 7'));
  for (const { monitor } of [early, late]) await monitor.stop();
  for (const member of [early, late]) await member.find();
  assert.deepEqual([early.damagedPages, early.state.timers, late.state], [[7], 0, intact]);
});
