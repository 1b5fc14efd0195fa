import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  all,
  type Changes,
  codes,
  commands,
  directory,
  examine,
  hashes,
  listed,
  piloted,
  responder,
  textOf,
  three,
} from '../testing/examples.ts';

const members = [...three, listed(4n, { isLearner: true })];
const quorate = { isQuorate: true };
const five = [...three, listed(4n), listed(5n)];
const learner = (connected: bigint[]) => responder(4n, { members, isLearner: true, isQuorate: true, connected });

test('a learner without the autopilot of its cluster stays a learner', () => {
  const connected = [1n, 2n, 3n, 4n];
  const voters = all({ ...piloted, members, connected });
  assert.deepEqual(codes(examine([...voters, learner(connected)])), []);
  assert.deepEqual(codes(examine(voters)), ['note member-not-examined 4']);
  const refused = responder(4n, { ...piloted, members, isLearner: true });
  assert.deepEqual(commands(examine([...voters, refused])), ['c1:1,c2:1,c3:1 member promote 4']);
});

test('a cluster with a permanent learner needs room for another learner before it grows', () => {
  const two = [listed(1n), listed(4n, { isLearner: true })];
  const text = textOf(examine([responder(1n, { ...piloted, members: two }), learner([1n, 4n])]));
  assert.match(text, /--max-learners=2 or more. Then start another member with --autopilot --join=http:\/\/p1:1 /);
});

test('a Quorate member that has lost its data gets one command, with and without the autopilot', () => {
  const connected = [2n, 3n, 4n];
  for (const program of [piloted, quorate]) {
    assert.deepEqual(commands(examine([...all({ ...program, members, connected }, [2n, 3n]), learner(connected)])), [
      'quorate recover --keep=http://p2:1 <its usual flags>',
      'c2:1,c3:1 member remove 1',
    ]);
  }
});

test('a Quorate member with other data is replaced by the data of a member that does not differ', () => {
  const responders = all({ ...quorate, members: five, leader: 3n }, [1n, 2n, 3n, 4n, 5n]);
  const replace = 'quorate recover --keep=http://p3:1 --replace <its usual flags>';
  const diagnosis = examine(responders, hashes({ hash: 2 }, { hash: 2 }, {}, {}, {}));
  assert.deepEqual(commands(diagnosis)?.slice(-2), [replace, replace]);
});

test('a removed etcd member is added as a learner only if there is room for one', () => {
  const added = (diagnosis: ReturnType<typeof examine>) => textOf(diagnosis).match(/member add .*m\d/g);
  assert.deepEqual(added(examine(all({ members, connected: [2n, 3n, 4n] }, [2n, 3n]))), [
    'member add --peer-urls=http://p1:1 m1',
  ]);
  assert.deepEqual(added(examine(all({ members }))), ['member add --learner --peer-urls=http://p4:1 m4']);
  const both = ['member add --peer-urls=http://p4:1 m4', 'member add --peer-urls=http://p5:1 m5'];
  const differing = examine(all({ members: five }, [1n, 2n, 3n, 4n, 5n]), hashes({}, {}, {}, { hash: 2 }, { hash: 2 }));
  assert.deepEqual(added(differing), both);
  const down = examine(all({ members: five }));
  assert.deepEqual(added(down), both);
  assert.match(textOf(down), /First bring back or remove m5.*member remove 4/s);
});

test('after a recovery the other members join the member that has the data', () => {
  const recovery = [
    'quorate recover --backup=<location of the backup> <its usual flags>',
    'quorate recover --keep=http://p2:1 <its usual flags>',
  ];
  for (const program of [piloted, quorate]) {
    assert.deepEqual(
      commands(examine(all({ ...program, members, leader: 0n, connected: [] }, [2n])))?.slice(2),
      recovery,
    );
    assert.deepEqual(commands(examine(all(program), hashes({}, { hash: 2 }, { hash: 3 })))?.slice(-2), [
      'quorate recover --keep=FILE <its usual flags>',
      'quorate recover --keep=PEER-URL <its usual flags>',
    ]);
  }
  assert.deepEqual(
    commands(examine([], { directories: [directory(2n, 3, 20, { instance: 'a1' })] }))?.slice(2),
    recovery,
  );
});

test('only a member that runs etcd, or may run it, joins with member add', () => {
  const lost = { members: five, leader: 0n, connected: [] };
  const joins = (diagnosis: ReturnType<typeof examine>) =>
    textOf(diagnosis).match(/--keep=\S+|(?<=member add .* )m\d/g);
  const mixed = examine([responder(1n, { ...lost, committedIndex: 5_001 }), responder(2n, { ...lost, ...quorate })]);
  assert.deepEqual(joins(mixed), ['--keep=http://p1:1', 'm3', 'm4', 'm5']);
  assert.deepEqual(joins(examine([], { directories: [directory(2n, 3, 20)] })), ['m1', 'm3']);
});

test('a recovery of etcd adds the learners after the voters', () => {
  const learnerFirst = [listed(4n, { isLearner: true }), ...three];
  const lost = examine(all({ members: learnerFirst, leader: 0n, connected: [] }, [2n]));
  assert.deepEqual(textOf(lost).match(/(?<=member add .* )m\d/g), ['m1', 'm3', 'm4']);
});

test('an etcd that ignores the permissions in a snapshot restarts after it has joined, if the cluster has users', () => {
  const situations = (changes: Changes) => [
    examine(all(changes), hashes({}, { hash: 2 }, { hash: 3 })),
    examine(all(changes), hashes({}, {}, { hash: 3 })),
    examine(all({ ...changes, connected: [2n, 3n] }, [2n, 3n])),
    examine(all({ ...changes, leader: 0n, connected: [] }, [2n])),
  ];
  for (const [version, authRevision, isAdvised] of [
    ['3.5.5', 9, true],
    ['3.4.16', 9, true],
    ['3.5.5', 1, false],
    ['3.5.6', 9, false],
  ] as const) {
    for (const text of situations({ version, authRevision }).map(textOf))
      assert.equal(/member add.*Resume the writes only after that restart/s.test(text), isAdvised, text);
  }
});
