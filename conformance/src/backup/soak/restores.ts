import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import type { Machine } from '../../autopilot/machine.ts';
import { restoreFlags, startAll } from '../../autopilot/site.ts';
import { request } from '../requests.ts';
import { assertSameState, readState, type State } from './history.ts';
import { addSingle, connectTo, type Soak } from './soak.ts';

export type Moment = Readonly<{ timeline: string; revision: number; mayFail?: boolean }>;
type Restored = Readonly<{ expected: State; revision: number; isBumped: boolean; what: string }>;

const defaultBump = 1_000_000_000;
/** A lease gets this TTL if it has ended before the job could ask for its own TTL. */
const unknownTtl = 60;

/** Restores each moment, and starts Quorate and etcd in turn on the directories. Returns a summary. */
export async function checkRestores(soak: Soak, moments: readonly Moment[], flags: readonly string[]): Promise<string> {
  const counts = {
    attempts: 0,
    exact: 0,
    bumped: 0,
    leases: 0,
    unknownTtls: 0,
    stopped: 0,
    wrongUsers: 0,
    laterUsers: 0,
  };
  const queue = [...moments];
  const named = new Set<string>();
  const check = async (machine: Machine, { timeline, revision, mayFail }: Moment) => {
    const attempt = counts.attempts++;
    const isBumped = attempt % 5 === 0;
    machine.kind = attempt % 2 === 0 ? 'quorate' : 'etcd37';
    const bumpFlags = isBumped ? (machine.kind === 'etcd37' ? ['--mark-compacted'] : []) : ['--bump-revision=0'];
    const moment = [`--timeline=${timeline}`, `--revision=${revision}`, ...bumpFlags];
    const what = `restore ${moment.join(' ')} into ${machine.name}`;
    machine.removeData();
    const args = ['restore', ...moment, ...restoreFlags(machine, [machine]), ...flags, '--write-out=json'];
    const { target } = soak.deps.store;
    const first = await target.tryRun(...args, '--users-from=moment');
    const hasStopped = first.stderr.includes('the users and roles of this moment are unknown');
    const choice = /--users-from=\S+/.exec(first.stderr)?.[0] ?? '';
    const { exit, stdout, stderr } = hasStopped ? await target.tryRun(...args, choice) : first;
    if (exit !== 0) {
      assert.ok(mayFail && exit === 1, `${what} ends with ${exit}: ${stderr}`);
      assert.ok(!existsSync(`${machine.dataDir}/member`), `${what} fails and leaves a member`);
      const nearest = [...stderr.matchAll(/revision (\d+),.* in timeline (\S+)/g)];
      assert.ok(stderr.includes('nearest') && nearest.length > 0, `${what} names no moment: ${stderr}`);
      // The named moments must restore. Several failures name the same moment.
      for (const [, number, name = ''] of nearest) {
        if (!named.has(`${number} ${name}`)) queue.push({ timeline: name, revision: Number(number) });
        named.add(`${number} ${name}`);
      }
      return;
    }
    const { bump, ...printed } = JSON.parse(stdout) as Moment & { bump: number; snapshot: string; usersFrom: string };
    assert.deepEqual([printed.timeline, printed.revision], [timeline, revision]);
    // Each restore goes above the earlier restores.
    assert.ok(isBumped ? bump >= defaultBump : bump === 0, `${what} has the bump ${bump}`);
    const history = soak.histories.find(({ timelines }) => timelines.has(timeline));
    const expected = history?.stateAt(revision) ?? assert.fail(`the timeline ${timeline} belongs to no cluster`);
    const ttls = await startAndCompare(soak, machine, { expected, revision: revision + bump, isBumped, what });
    const hasUsers = await history?.users.isRestored(machine, revision);
    await machine.kill();
    assert.ok(hasUsers || hasStopped, `${what} has other users or passwords, and does not stop: ${stdout}${stderr}`);
    counts.stopped += Number(hasStopped);
    counts.wrongUsers += Number(!hasUsers);
    counts.laterUsers += Number(printed.usersFrom !== printed.snapshot);
    counts.exact++;
    counts.bumped += Number(isBumped);
    counts.leases += ttls.length;
    counts.unknownTtls += ttls.filter((ttl) => ttl === unknownTtl).length;
  };
  const work = async (machine: Machine) => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await check(machine, next);
  };
  // The second machine works while the first machine waits for a disk or an election.
  const machines = [await addSingle(soak.deps.site), await addSingle(soak.deps.site)];
  await Promise.all(machines.map(work)).finally(() => queue.splice(0));
  const { attempts, exact, bumped, leases, unknownTtls, stopped, wrongUsers, laterUsers } = counts;
  // A restore that always stops would pass the check of its users.
  assert.ok(stopped < exact, `all ${exact} restores stop for their users`);
  const users = `${laterUsers} with the users of another snapshot; ${stopped} stop for their users, which differ in ${wrongUsers}`;
  const details = `${bumped} bumped; ${leases} leases, ${unknownTtls} with the default TTL; ${users}`;
  return `${exact} restores are exact (${details}); ${attempts - exact} name a nearest revision that restores`;
}

/** Compares the keys and leases of a restored member with the record, and returns the TTLs of the leases. */
async function startAndCompare({ deps }: Soak, machine: Machine, restored: Restored): Promise<number[]> {
  const { expected, revision, isBumped, what } = restored;
  const startMs = performance.now();
  await startAll([machine]);
  const client = deps.cleanup.add(connectTo(machine));
  const ids = [...new Set([...expected.values()].map(({ lease }) => lease))].filter((id) => id !== 0n);
  const leases = await Promise.all(ids.map((id) => request(machine, 'Lease.LeaseTimeToLive', { ID: String(id) })));
  const ttls = leases.map(({ grantedTTL }) => Number(grantedTTL));
  assertSameState((await readState(client, revision)).state, expected, what);

  // Only the expiry of a lease may follow the restored revision. It deletes the lease's keys in one revision.
  const { state, currentRevision } = await readState(client);
  const elapsedSeconds = (performance.now() - startMs) / 1000;
  const expired = new Set([...expected].filter(([key]) => !state.has(key)).map(([, { lease }]) => lease));
  assertSameState(state, new Map([...expected].filter(([, { lease }]) => !expired.has(lease))), what);
  assert.equal(currentRevision, revision + expired.size, `${what} has later revisions`);
  assert.ok(!expired.has(0n), `${what} has later deletions`);

  for (const [i, id] of ids.entries()) {
    const { TTL, end } = deps.load.leases.get(String(id)) ?? assert.fail(`nobody has granted the lease ${id}`);
    const isUnknown = ttls[i] === unknownTtl && end !== 'never';
    if (expired.has(id)) assert.ok(elapsedSeconds >= TTL, `${what}: the lease ${id} ends early`);
    else assert.ok(ttls[i] === TTL || isUnknown, `${what}: the lease ${id} has the TTL ${ttls[i]}, not ${TTL}`);
  }
  if (isBumped) await assert.rejects(readState(client, revision - 1), /compacted/, what);
  await client.close();
  return ttls;
}
