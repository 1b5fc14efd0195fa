// Restores revisions, starts a real server on each directory, and compares its keys and leases with the record.
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { services } from '@quorate/api';
import { connect } from '@quorate/client';
import { tryBackup } from './command.mjs';
import { assertSameState, readState } from './history.mjs';
import { Member } from './member.mjs';

/** @typedef {import('@quorate/client').Client} Client */
/** @typedef {import('./history.mjs').State} State */
/** @typedef {{ timeline: string, revision: number, mayFail?: boolean }} Moment */

const { LeaseTimeToLive } = services.Lease.methods;
const defaultBump = 1_000_000_000;
/** A lease gets this TTL if it has ended before the job could ask for its own. */
const unknownTtl = 60;
const workerCount = 2;

export class Checker {
  counts = { attempts: 0, exact: 0, bumped: 0, refused: 0, leases: 0, unknownTtls: 0 };
  /** @type {Set<string>} */
  checkedNearest = new Set();

  /** @param {import('./scenario.mjs').Scenario} scenario @param {{ programs: string[], flags: string[] }} options */
  constructor(scenario, options) {
    this.scenario = scenario;
    this.options = options;
  }

  /** @param {Moment[]} moments */
  async checkAll(moments) {
    const queue = [...moments];
    const work = async () => {
      for (let moment = queue.shift(); moment !== undefined; moment = queue.shift()) await this.check(moment);
    };
    // The second worker runs while the first one waits for a disk or an election.
    await Promise.all(Array.from({ length: workerCount }, work)).finally(() => queue.splice(0));
  }

  /** @param {Moment} moment */
  async check({ timeline, revision, mayFail }) {
    const { store } = this.scenario.deps;
    const { programs, flags } = this.options;
    const attempt = this.counts.attempts++;
    const isBumped = attempt % 5 === 0;
    const member = await Member.create(join(this.scenario.options.folder, `restored-${attempt}`));
    const moment = [`--timeline=${timeline}`, `--revision=${revision}`, ...(isBumped ? [] : ['--bump-revision=0'])];
    const what = `restore ${moment.join(' ')} into ${member.dataDir}`;
    const args = ['restore', ...moment, ...member.directoryFlags, ...flags, '-w', 'json'];
    const { code, stdout, stderr } = await tryBackup(store.target, args);
    if (code !== 0) {
      assert.ok(mayFail && code === 1, `${what} ends with ${code}: ${stderr}`);
      assert.ok(!existsSync(join(member.dataDir, 'member')), `${what} fails and leaves a member`);
      const nearest = [...stderr.matchAll(/revision (\d+),.* in timeline (\S+)/g)];
      assert.ok(stderr.includes('nearest') && nearest.length > 0, `${what} names no moment: ${stderr}`);
      this.counts.refused++;
      for (const [, named, namedTimeline] of nearest) {
        // Several failures name the same moment.
        if (this.checkedNearest.has(`${named} ${namedTimeline}`)) continue;
        this.checkedNearest.add(`${named} ${namedTimeline}`);
        await this.check({ timeline: namedTimeline, revision: Number(named) });
      }
      return;
    }
    const printed = JSON.parse(stdout);
    assert.deepEqual([printed.timeline, printed.revision], [timeline, revision]);
    // Each restore goes above the earlier ones.
    const { bump } = printed;
    assert.ok(isBumped ? bump >= defaultBump : bump === 0, `${what} has the bump ${bump}`);
    const history = this.scenario.histories.find(({ timelines }) => timelines.has(timeline));
    const expected = history?.stateAt(revision) ?? assert.fail(`the timeline ${timeline} belongs to no cluster`);
    const startMs = performance.now();
    await member.start(programs[attempt % programs.length]);
    const client = connect(member.url, { timeoutMs: 60_000 });
    await this.compare(client, { expected, revision: revision + bump, startMs, what });
    if (bump > 0) await assert.rejects(readState(client, revision + bump - 1), /compacted/, what);
    await client.close();
    await member.kill();
    rmSync(member.dataDir, { recursive: true });
    this.counts.exact++;
    if (bump > 0) this.counts.bumped++;
  }

  /** @param {Client} client @param {{ expected: State, revision: number, startMs: number, what: string }} restored */
  async compare(client, { expected, revision, startMs, what }) {
    const ids = [...new Set([...expected.values()].map(({ lease }) => lease))].filter((id) => id !== 0n);
    const leases = await Promise.all(
      ids.map((id) => client.call(LeaseTimeToLive, LeaseTimeToLive.request.create({ id }))),
    );
    assertSameState((await readState(client, revision)).state, expected, what);

    // Only the expiry of a lease may follow the restored revision. It deletes the lease's keys in one revision.
    const { state, currentRevision } = await readState(client);
    const elapsedSeconds = (performance.now() - startMs) / 1000;
    const expired = new Set([...expected].filter(([key]) => !state.has(key)).map(([, { lease }]) => lease));
    assertSameState(state, new Map([...expected].filter(([, { lease }]) => !expired.has(lease))), what);
    assert.equal(currentRevision, revision + expired.size, `${what} has later revisions`);
    assert.ok(!expired.has(0n), `${what} has later deletions`);

    for (const [index, id] of ids.entries()) {
      const { ttl, end } = this.scenario.deps.load.leases.get(id) ?? assert.fail(`nobody has granted the lease ${id}`);
      const { grantedTtl } = leases[index];
      const isUnknown = grantedTtl === unknownTtl && end !== 'never';
      if (expired.has(id)) assert.ok(elapsedSeconds >= ttl, `${what}: the lease ${id} ends early`);
      else assert.ok(grantedTtl === ttl || isUnknown, `${what}: the lease ${id} has the TTL ${grantedTtl}, not ${ttl}`);
      this.counts.leases++;
      if (isUnknown) this.counts.unknownTtls++;
    }
  }
}
