import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { SeededRandom } from '@quorate/base';
import { AlarmStore, type MvccStore, openStore, Quota } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { listed } from '../membership/bootstrap/testing/peers.ts';
import { Maintenance } from './maintenance.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

const { AlarmType } = etcdserverpb;

/** Creates member 1 of three with an empty store. `hashOf` returns the hashes of the other members. */
async function start(flags: readonly string[], hashOf: (url: string) => number = () => 0) {
  const setup = new MaintenanceSetup();
  const { clock, logger } = setup;
  const backend = createMemoryBackend({ clock });
  const store: MvccStore = await openStore({ backend, clock, logger, random: new SeededRandom(1) });
  const alarms = new AlarmStore(backend);
  const hashRequests: string[] = [];
  const database = { bytes: 0 };
  const maintenance = new Maintenance(
    {
      clock,
      logger,
      alarms,
      memberId: 1n,
      clusterId: 9n,
      cluster: { members: [1n, 2n, 3n].map((id) => listed(id, `http://m${id}:1`)) },
      peerClient: {
        hashKeys: async (url, revision) => {
          hashRequests.push(`${url} at ${revision}`);
          return { revision, hash: hashOf(url), compactRevision: -1, hashRevision: revision };
        },
      },
      replica: {
        ...setup.proposals,
        linearizableRead: (read) => read.readable(),
        get isLeader() {
          return setup.leads;
        },
      },
      quota: new Quota(() => database.bytes, 1000),
      store: () => store,
    },
    { ...makeConfig(parseArguments(flags)), requestTimeoutMs: 7_000 },
  );
  return { setup, maintenance, alarms, hashRequests, backend, database };
}

test('no maintenance task runs by default', async () => {
  const { setup, maintenance, hashRequests, backend } = await start([]);
  backend.setConsistentIndex(5, 1);
  await maintenance.checkInitially();
  maintenance.start();
  assert.equal(setup.clock.timerCount, 0);
  assert.deepEqual([hashRequests, setup.lines], [[], []]);
});

test('the enabled tasks run at their intervals, on the leader only, until they are stopped', async () => {
  const flags = ['--auto-compaction-retention=1m', '--corrupt-check-time=20s', '--auto-disarm-nospace'];
  const { setup, maintenance, alarms, hashRequests } = await start(flags, (url) => (url === 'http://m3:1' ? 7 : 0));
  setup.leads = false;
  maintenance.start();
  assert.deepEqual(setup.lines, ['enabled corruption checking']);
  await setup.clock.advanceAsync(20_000);
  assert.deepEqual([hashRequests, setup.proposed], [[], []]);
  setup.leads = true;
  await setup.clock.advanceAsync(20_000);
  assert.deepEqual(hashRequests, ['http://m2:1 at 1', 'http://m3:1 at 1']);
  assert.deepEqual(setup.proposed, ['raise CORRUPT of 2']);
  // The alarm is already raised, so it is not proposed again.
  alarms.activate(2n, AlarmType.CORRUPT);
  await setup.clock.advanceAsync(20_000);
  assert.deepEqual(setup.proposed.slice(1), ['compact 1']);
  alarms.activate(1n, AlarmType.NOSPACE);
  await setup.clock.advanceAsync(5_000);
  assert.deepEqual(setup.proposed.slice(2), ['lower NOSPACE of 1']);
  maintenance.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('a member disarms its own NOSPACE alarm and those of former members once a tenth of the quota is free', async () => {
  const { setup, maintenance, alarms, database } = await start(['--auto-disarm-nospace']);
  for (const id of [1n, 2n, 7n]) alarms.activate(id, AlarmType.NOSPACE);
  database.bytes = 900;
  maintenance.start();
  await setup.clock.advanceAsync(5_000);
  assert.deepEqual(setup.proposed, []);
  database.bytes = 899;
  setup.refusal = 'ErrGRPCTimeout';
  await setup.clock.advanceAsync(5_000);
  assert.deepEqual(setup.proposed, ['lower NOSPACE of 1', 'lower NOSPACE of 7']);
  assert.equal(setup.lines.at(-1), 'warn: failed to disarm alarm NOSPACE');
  maintenance.stop();
});

test('a check in progress raises no alarm after a stop', async () => {
  const { setup, maintenance } = await start(['--corrupt-check-time=20s'], () => 7);
  maintenance.start();
  const passing = setup.clock.advanceAsync(20_000);
  maintenance.stop();
  await passing;
  await setup.clock.settleAsync();
  assert.deepEqual(setup.proposed, []);
});

test('the initial check runs only on members that have data', async () => {
  const { maintenance, backend, setup } = await start(['--feature-gates=InitialCorruptCheck=true'], () => 7);
  await maintenance.checkInitially();
  assert.deepEqual(setup.lines, []);
  backend.setConsistentIndex(5, 1);
  await assert.rejects(maintenance.checkInitially(), { code: 'member/inconsistent' });
  assert.equal(setup.lines.at(-1), 'error: checkInitialHashKV failed');
  assert.deepEqual(setup.fields.at(-1), { error: '1 found data inconsistency with peers' });
});
