import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import { waitFor } from '../support/wait-for.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, idOf, type Site, startAll, stopAll, type Three, tryTool } from './site.ts';

const quotaBytes = 16 * 1024 * 1024;
const quotaFlag = `--quota-backend-bytes=${quotaBytes}`;
/** A hundred values fill the quota. */
const value = Buffer.alloc(quotaBytes / 100 - 2_000, 'x');
/** A follower compacts one election timeout after it has found that necessary. No event shows that it does not. */
const reactionMs = 2_000;

async function call(machine: Machine, method: string, request: Message): Promise<Message> {
  const result = await machine.call(method, request, TIMEOUT_MS);
  assert.ok(result.ok, `${method} has failed: ${JSON.stringify(result)}`);
  return result.message;
}

const revisionOf = ({ header }: Message): number => Number((header as Message).revision);

/** Writes about this percentage of the quota, and returns the last revision. Every put must succeed. */
async function write(machine: Machine, percent: number, kind: 'live' | 'history'): Promise<number> {
  let revision = 0;
  for (let i = 0; i < percent; i++) {
    const key = Buffer.from(kind === 'live' ? `live/${i}` : 'overwritten');
    revision = revisionOf(await call(machine, 'KV.Put', { key, value }));
  }
  return revision;
}

async function expectReadable(machine: Machine, revision: number): Promise<void> {
  await call(machine, 'KV.Range', { key: Buffer.from('any'), revision });
}

/** Returns the machines with the leader first. */
async function leaderFirst(machines: Three): Promise<Three> {
  const leader = await waitFor('a leader', TIMEOUT_MS, async () => {
    const statuses = await Promise.all(machines.map((machine) => machine.status()));
    return machines[statuses.findIndex((status) => status !== undefined && status.memberId === status.leaderId)];
  });
  return [leader, ...machines.filter((machine) => machine !== leader)] as Three;
}

/** A member that stops cleanly has all records in its database, so it replays none at its next start. */
async function restartAll(machines: Three): Promise<void> {
  await stopAll(machines);
  await startAll(machines);
}

async function raiseCorrupt(machine: Machine, hexId: string): Promise<void> {
  const memberID = BigInt(`0x${hexId}`).toString();
  await call(machine, 'Maintenance.Alarm', { action: 'ACTIVATE', memberID, alarm: 'CORRUPT' });
}

async function alarmCount(machine: Machine): Promise<number> {
  return ((await call(machine, 'Maintenance.Alarm', { action: 'GET' })).alarms as Message[]).length;
}

async function doctorText(machine: Machine): Promise<string> {
  return (await tryTool('etcdctl', `--endpoints=${machine.endpoint}`, 'doctor')).stdout.replaceAll(/\s+/g, ' ');
}

/** Starts a cluster whose members have never compacted, and then leaves the compactions to their autopilots. */
async function foundWithData(site: Site, livePercent: number, historyPercent: number) {
  // With the priority 0, only the scenario moves the leadership, also on a busy machine.
  const machines = await site.addThree([...site.autopilotFlags, quotaFlag, '--leader-priority=0']);
  for (const machine of machines) machine.start('--auto-compaction-retention=0');
  await startAll(machines);
  await write(machines[0], livePercent, 'live');
  const revision = await write(machines[0], historyPercent, 'history');
  await restartAll(machines);
  return { machines, revision };
}

/** @param announce makes the client evident, and returns the oldest revision that it needs */
async function expectRespect(site: Site, announce: (machine: Machine, revision: number) => Promise<number>) {
  const machines = await site.found(quotaFlag);
  const [leader] = await leaderFirst(machines);
  const needed = await announce(leader, await write(leader, 50, 'live'));
  await write(leader, 38, 'history');
  await setTimeout(reactionMs);
  await expectReadable(leader, needed);
  await restartAll(machines);
  await setTimeout(reactionMs);
  await expectReadable(leader, needed);
  await write(leader, 60, 'history');
  await waitUntil('a compaction', TIMEOUT_MS, async () => machines.some(({ log }) => log.includes('cannot wait for')));
  assert.equal(await alarmCount(leader), 0);
}

export const spaceScenarios: readonly Scenario[] = [
  {
    name: 'space: live data of 75% of the quota causes no compaction, also after the restart of a follower',
    isQuick: true,
    async run(site) {
      const machines = await site.found(quotaFlag);
      const [leader, follower] = await leaderFirst(machines);
      await write(leader, 75, 'live');
      await write(leader, 3, 'history');
      await follower.kill();
      await startAll(machines);
      await setTimeout(reactionMs);
      await expectReadable(leader, 1);
    },
  },
  {
    name: 'space: members that start with much live data keep their history',
    async run(site) {
      const { machines } = await foundWithData(site, 75, 3);
      await setTimeout(reactionMs);
      await expectReadable(machines[0], 1);
    },
  },
  {
    name: 'space: an early compaction keeps the newest history from before the start, and is not taken for that of a client',
    async run(site) {
      const { machines, revision } = await foundWithData(site, 40, 45);
      const [leader, successor] = await leaderFirst(machines);
      await successor.expectLog(/finished scheduled compaction/);
      await expectReadable(leader, revision - 10);
      await call(leader, 'Maintenance.MoveLeader', { targetID: (await successor.status())?.memberId });
      await write(successor, 30, 'history');
      assert.doesNotMatch(await successor.expectLog(/autopilot compacts history/), /client/);
    },
  },
  {
    name: 'space: deleted keys count as history',
    async run(site) {
      const [leader] = await leaderFirst(await site.found(quotaFlag));
      await write(leader, 75, 'live');
      await expectReadable(leader, 1);
      await call(leader, 'KV.DeleteRange', { key: Buffer.from('live/'), range_end: Buffer.from('live0') });
      await leader.expectLog(/autopilot compacts history/);
    },
  },
  {
    name: 'space: the autopilot overtakes a client that compacts only when the database is full, also after a restart',
    run: (site) =>
      expectRespect(site, async (machine, revision) => {
        await call(machine, 'KV.Compact', { revision });
        return revision;
      }),
  },
  {
    name: 'space: the autopilot waits for the first compaction of Kubernetes',
    run: (site) =>
      expectRespect(site, async (machine) => {
        await machine.put('compact_rev_key', '0');
        return 1;
      }),
  },
  {
    name: 'space: writes continue beside a client that compacts too late, although live data and history share their pages',
    async run(site) {
      const machine = await site.add(...site.autopilotFlags, quotaFlag);
      await startAll([machine]);
      await machine.put('compact_rev_key', '0');
      const put = (key: string) => ({ request_put: { key: Buffer.from(key), value: value.subarray(0, 200) } });
      // Each transaction has about 32 KiB, and every third record stays live.
      for (let round = 0; round < (1.8 * quotaBytes) / 32_768; round++) {
        const success = Array.from({ length: 128 }, (_, i) => put(i % 3 === 0 ? `live/${round}/${i}` : `old/${i}`));
        await call(machine, 'KV.Txn', { success });
      }
      await machine.expectLog(/cannot wait for the compaction of a client/);
    },
  },
  {
    name: 'alarms: NOSPACE ends while the member that raised it is down, and returns with that member',
    isQuick: true,
    async run(site) {
      const machines = await site.addThree([...site.autopilotFlags, quotaFlag]);
      const [first, , small] = machines;
      small.flags = [...small.flags, `--quota-backend-bytes=${quotaBytes / 8}`];
      await startAll(machines);
      const fill = async () => {
        let count = 0;
        await waitUntil('the alarm', TIMEOUT_MS, async () => {
          await small.call('KV.Put', { key: Buffer.from(`live/${count++}`), value }, TIMEOUT_MS);
          return (await alarmCount(first)) > 0 && small.log.includes('cannot free enough space');
        });
      };
      await fill();
      await small.kill();
      await first.put('key', 'the others have space');
      assert.ok(machines.some(({ log }) => /disarms alarm NOSPACE.*is down/.test(log)));
      await startAll(machines);
      await fill();
    },
  },
  {
    name: 'alarms: CORRUPT ends when its member is replaced, and stays if it names no member',
    async run(site) {
      const machines = await site.found();
      const [leader, damaged] = await leaderFirst(machines);
      await leader.put('key', 'before');
      await raiseCorrupt(leader, await idOf(damaged));
      await damaged.kill();
      damaged.removeData();
      await startAll(machines);
      await leader.put('key', 'after');
      assert.ok(machines.some(({ log }) => /disarms alarm CORRUPT.*is removed/.test(log)));

      await raiseCorrupt(leader, '0');
      await damaged.expectLog(/leaves alarm CORRUPT active.*which member/);
      assert.match(await doctorText(leader), /When all members have the same data, end the alarm: .*alarm disarm/);
      assert.equal(await alarmCount(leader), 1);
      await ctl(leader, 'alarm', 'disarm');
      await leader.put('key', 'at last');
    },
  },
];
