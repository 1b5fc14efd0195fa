import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createConfState } from '@quorate/raft';
import { DatabaseSnapshots, type DatabaseSnapshotsDeps, type DatabaseSnapshotsOptions } from './database-snapshots.ts';

const mebibyte = 1024 * 1024;
const three = createConfState({ voters: [1n, 2n, 3n] });

/** Creates the policy of a leader. It knows the position of member 2, and only member 3 is not connected. */
function policyOf(options: Partial<DatabaseSnapshotsOptions> = {}, logBytes = Number.POSITIVE_INFINITY) {
  const clock = new ManualClock();
  const state = { match: 0, firstIndex: 1, databaseBytes: 0, connected: [2n], file: '', skippedThrough: 0 };
  const spilled = {
    bytes: 0,
    spillThrough: (index: number) => Object.assign(state, { file: `through ${index}` }),
    clear: () => Object.assign(state, { file: 'empty' }),
  };
  const deps = double<DatabaseSnapshotsDeps>({
    ...{ clock, spilled, logger: silentLogger },
    skipped: {
      firstIndex: () => state.firstIndex,
      compact: (skippedThrough: number) => Object.assign(state, { skippedThrough }),
    },
    node: { withProgress: (visit: (id: bigint, progress: object) => void) => visit(2n, { match: state.match }) },
    isConnected: (id: bigint) => state.connected.includes(id),
    state: {
      backend: { size: () => state.databaseBytes, commit: async () => {} },
      cluster: { state: { members: [], removedIds: [] } },
    },
  });
  const policy = new DatabaseSnapshots(deps, {
    ...{ snapshotCount: 10_000, snapshotCatchUpEntries: 5000 },
    memory: { logBytes, snapshotEveryBytes: 1000 },
    ...options,
  });
  const keptAfter = (appliedIndex: number, appliedBytes = appliedIndex, configuration = three) =>
    policy.keepAfter({ appliedIndex, appliedBytes, appliedTerm: 1 }, configuration);
  return { clock, state, spilled, policy, keptAfter };
}

test('the default count of entries waits for 15 seconds, up to 100,000 entries', async () => {
  const [usual, chosen] = [policyOf(), policyOf({ snapshotCount: 9999 })];
  assert.deepEqual(
    [usual.policy.isDue(10_000, 999), usual.policy.isDue(10_001, 0), usual.policy.isDue(1, 1000)],
    [false, true, true],
  );
  for (const { clock, policy } of [usual, chosen]) {
    clock.advance(1000);
    await policy.save();
    clock.advance(14_999);
  }
  assert.deepEqual(
    [usual.policy.isDue(100_000, 0), usual.policy.isDue(100_001, 0), chosen.policy.isDue(10_000, 0)],
    [false, true, true],
  );
  usual.clock.advance(1);
  assert.equal(usual.policy.isDue(10_001, 0), true);
});

test('only a member without any other member keeps 100 entries, or fewer if its flag says so', () => {
  const kept = (fields: object, snapshotCatchUpEntries = 5000) =>
    9000 - policyOf({ snapshotCatchUpEntries }).keptAfter(9000, 0, createConfState({ voters: [1n], ...fields }));
  assert.deepEqual(
    [kept({}), kept({}, 20), kept({ learners: [3n] }), kept({ votersOutgoing: [3n] })],
    [100, 20, 5000, 5000],
  );
});

test('a leader keeps entries for a connected follower only if it has all that the follower lacks', () => {
  const kept = (match: number, firstIndex: number, snapshotCatchUpEntries = 5000, connected = [2n]) => {
    const { state, keptAfter } = policyOf({ snapshotCatchUpEntries });
    Object.assign(state, { match, firstIndex, connected });
    const index = keptAfter(9000);
    assert.equal(state.skippedThrough, index);
    return index;
  };
  assert.deepEqual([kept(99, 100), kept(98, 100), kept(0, 1), kept(4001, 1)], [99, 4000, 4000, 4000]);
  assert.deepEqual([kept(99, 100, 6000), kept(99, 100, 4999), kept(99, 100, 5000, [])], [99, 4001, 4000]);
});

test('while all members are connected, 8 MiB of entries stay, unless a flag asks for a number of entries', () => {
  const kept = (match: number, snapshotCatchUpEntries = 5000) => {
    const { state, keptAfter } = policyOf({ snapshotCatchUpEntries });
    Object.assign(state, { match, connected: [2n, 3n], firstIndex: 60 });
    return [100, 200, 300].map((index) => keptAfter(index, (index / 100) * 8 * mebibyte)).at(-1);
  };
  assert.deepEqual([kept(300), kept(50), kept(0), kept(300, 250)], [200, 50, 200, 50]);
});

test('with the autopilot, as many entries stay as the database is large', () => {
  const { state, keptAfter } = policyOf({ autopilot: double({}) });
  state.databaseBytes = 128 * mebibyte;
  assert.deepEqual(
    [1, 2, 3, 4].map((step) => keptAfter(100 * step, 64 * step * mebibyte)),
    [0, 0, 100, 200],
  );
});

test('entries go to the file for a follower within them, until the file has 1 GiB and twice the size of the database', () => {
  const fileOf = (match: number, { firstIndex = 1, fileBytes = 0, databaseBytes = 0, logBytes = 1000 } = {}) => {
    const { state, spilled, keptAfter } = policyOf({ snapshotCatchUpEntries: 3000 }, logBytes);
    Object.assign(state, { match, firstIndex, databaseBytes });
    spilled.bytes = fileBytes;
    for (const index of [6000, 8000, 9000]) keptAfter(index);
    return state.file;
  };
  const [used, empty, gibibyte] = ['through 8000', 'empty', 1024 * mebibyte];
  assert.deepEqual(
    [5999, 6000, 7999, 8000].map((match) => fileOf(match)),
    [empty, used, used, empty],
  );
  assert.deepEqual(
    [7001, 7002].map((firstIndex) => fileOf(7000, { firstIndex })),
    [used, empty],
  );
  assert.deepEqual(
    [gibibyte - 1, gibibyte].map((fileBytes) => fileOf(7000, { fileBytes })),
    [used, empty],
  );
  assert.equal(fileOf(7000, { fileBytes: gibibyte, databaseBytes: gibibyte }), used);
  assert.equal(fileOf(7000, { logBytes: 3000 }), empty);
});

test('all entries stay until 30 seconds after the last transfer of a snapshot', () => {
  const { clock, state, policy, keptAfter } = policyOf();
  const releases = [policy.retainEntries(2n), policy.retainEntries(3n)];
  releases[0]?.();
  clock.advance(60_000);
  assert.deepEqual([keptAfter(9000), state.file], [0, 'empty']);
  releases[1]?.();
  clock.advance(29_999);
  assert.equal(keptAfter(9000), 0);
  clock.advance(1);
  assert.equal(keptAfter(9000), 4000);
});

test('the receiver of a snapshot keeps its entries only while it gains on the log in each period as long as its transfer', () => {
  const keptIn = (...steps: [afterMs: number, applied: number, match: number][]) => {
    const { clock, state, policy, keptAfter } = policyOf({ snapshotCatchUpEntries: 10 });
    clock.advance(5000);
    const release = policy.retainEntries(2n);
    clock.advance(40_000);
    release(100);
    return steps.map(([afterMs, applied, match]) => {
      clock.advance(afterMs);
      state.match = match;
      return keptAfter(applied);
    });
  };
  assert.deepEqual(keptIn([40_000, 1000, 100], [39_999, 2000, 100], [1, 2000, 1100]), [100, 100, 1990]);
  assert.deepEqual(keptIn([39_999, 1000, 100], [1, 2000, 100], [40_000, 2000, 101]), [100, 100, 101]);
  // A receiver that has caught up, or that lacks the snapshot, is a follower like any other.
  assert.deepEqual(keptIn([40_000, 1000, 990], [1, 2000, 990]), [990, 1990]);
  assert.deepEqual(keptIn([40_000, 1000, 99], [1, 1000, 100]), [990, 990]);
});
