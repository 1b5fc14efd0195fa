import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfState } from '@quorate/raft';
import { LeaderChooser } from './leader-chooser.ts';
import { memberSpeed } from './testing/member-speed.ts';

/** Creates the choosers of the members 1 and 2. A transfer succeeds at once. */
function start() {
  const cluster = { leader: 1n, term: 2, match: 10, isRestoring: false, second: 0 };
  const transfers: { second: number; figures: object }[] = [];
  const choosers = [1n, 2n].map((memberId) => {
    const replica = {
      get isEstablishedLeader() {
        return cluster.leader === memberId;
      },
      get term() {
        return cluster.term;
      },
      committedIndex: 10,
      configuration: createConfState({ voters: [1n, 2n] }),
      successorsAmong: (voters: readonly bigint[]) => (cluster.isRestoring ? [] : [...voters]),
      matchOf: () => cluster.match,
    };
    const transfer = (to: bigint, _: string, figures: object) => {
      transfers.push({ second: cluster.second, figures });
      cluster.leader = to;
      cluster.term++;
    };
    return new LeaderChooser({ memberId, replica, nameOf: (id) => `m${id}`, transfer }, 1_000);
  });
  /** Runs one round in each second. The disk of the current leader takes `diskMs`. Member 3 is a fast learner. */
  const run = (seconds: number, diskMs = 300) => {
    for (const end = cluster.second + seconds; cluster.second < end; cluster.second++) {
      const speeds = [3n, 2n, 1n].map((id) => memberSpeed(id, { disk: id === cluster.leader ? diskMs : 1 }));
      // The clocks of the members differ.
      const nowMs = (place: number) => 1_000 * cluster.second + 1e9 * place;
      for (const [place, chooser] of choosers.entries()) {
        const record = choosers[1 - place]?.lastTransfer(nowMs(1 - place));
        if (record !== undefined) chooser.learn(record, nowMs(place));
        chooser.round(speeds, nowMs(place));
      }
    }
  };
  const pauses = () => transfers.slice(1).map(({ second }, i) => second - (transfers[i]?.second ?? 0));
  return { cluster, transfers, run, pauses };
}

test('a leader transfers to a voter that has been better for three seconds without a break, and tells the figures', () => {
  const { transfers, run } = start();
  run(3);
  run(1, 1);
  run(4);
  const figures = {
    to: 'm2',
    'leader-figures': 'disk 300.0ms, event-loop 0.0ms, network 0.0ms, reaches 2, priority 1',
    'successor-figures': 'disk 1.0ms, event-loop 0.0ms, network 0.0ms, reaches 2, priority 1',
    'next-transfer-after': '10s',
  };
  assert.deepEqual(transfers, [{ second: 7, figures }]);
});

test('a leader does not transfer to a voter that lags or restores a snapshot', () => {
  for (const trouble of [{ match: 9 }, { isRestoring: true }]) {
    const { cluster, transfers, run } = start();
    Object.assign(cluster, trouble);
    run(60);
    assert.deepEqual(transfers, []);
  }
});

test('the pauses between transfers double from leader to leader, and are short again after half an hour', () => {
  const { transfers, run, pauses } = start();
  run(1_000);
  assert.deepEqual(pauses(), [10, 20, 40, 80, 160, 300, 300]);
  run(1_800, 1);
  transfers.length = 0;
  run(40);
  assert.deepEqual(pauses(), [10, 20]);
});
