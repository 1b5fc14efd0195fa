import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicaOptions } from '../api.ts';
import { descriptionOf, makeContext, memberOf, peersOf, urlOf } from '../testing/make-context.ts';
import { ClusterMonitor } from './cluster-monitor.ts';
import type { Description } from './description.ts';

function setUp(own: Partial<Description> = {}, options: Partial<ReplicaOptions> = {}) {
  const setup = makeContext(options);
  const node = { hasLeader: true, isRecovering: false, isRestoring: false };
  const monitor = new ClusterMonitor(setup.context, {
    describe: () => descriptionOf(1, own),
    hasLeader: () => node.hasLeader,
    isRecovering: () => node.isRecovering,
    isRestoring: () => node.isRestoring,
  });
  return { ...setup, node, monitor };
}

/** Returns the error of a start beside the nodes 2 and 3, or 'runs'. */
async function startBeside(own: Partial<Description>, ...others: Partial<Description>[]): Promise<string> {
  const { monitor, respond } = setUp(own);
  for (const [i, other] of others.entries()) respond(i + 2, descriptionOf(i + 2, other));
  return monitor.start().then(
    () => 'runs',
    ({ code, message }) => `${code}: ${message}`,
  );
}

test('a start warns of peers that do not fit the members, and refuses another URL', () => {
  const cases: [string, number[], Partial<ReplicaOptions>, RegExp][] = [
    ['the same peers and members', [1, 2, 3], {}, /^$/],
    ['peers that are some of the members', [1, 2, 3, 4], { peers: peersOf(1, 2) }, /^$/],
    ['a single member', [1], { peers: peersOf(1) }, /^$/],
    [
      'no other member among the peers',
      [1, 2],
      { peers: peersOf(1) },
      /^peers has none of the other members.*\["2"\]}$/,
    ],
    ['a peer that is no member', [1, 2], {}, /^some peers are not known as members.*\["3"\]}$/],
    [
      'unknown peers of a node that joins',
      [1, 4],
      { join: true },
      /^some peers are not known as members.*\["2","3"\]}$/,
    ],
    ['no members yet', [], {}, /^$/],
  ];
  for (const [name, ids, options, expected] of cases) {
    const { monitor, problems } = setUp({ members: ids.map((id) => memberOf(id)) }, options);
    monitor.checkOptions();
    assert.match(problems.join(), expected, name);
  }
  const { monitor } = setUp({}, { peers: { ...peersOf(1, 2), 3: urlOf(9) } });
  assert.throws(() => monitor.checkOptions(), { code: 'replica/other-cluster', message: /node 3 has the URL/ });
});

test('a node stops only if a majority runs another cluster, or half has another initial state', async () => {
  const other = { instance: 'other' };
  const founder = (initial: number, clusterId = '77') => ({ instance: undefined, initial, clusterId });
  const cases: [string, Partial<Description>, Partial<Description>[], RegExp][] = [
    ['all nodes run the same cluster', {}, [{}, {}], /^runs/],
    ['one node runs another instance', {}, [other, {}], /^runs/],
    [
      'a majority runs another instance',
      {},
      [other, other],
      /^replica.other-cluster: .data belongs to another cluster than the nodes 2, 3/,
    ],
    ['a majority has another cluster id or instance', {}, [{ clusterId: '8' }, other], /another cluster than/],
    ['one of two foreign nodes does not run yet', {}, [founder(1, '8'), other], /^runs/],
    ['this node has no instance yet', { instance: undefined }, [other, other], /^runs/],
    ['one founder has another initial state', founder(1), [founder(2), founder(1)], /^runs/],
    ['one founder differs, and the other node runs', founder(1), [founder(2), {}], /^runs/],
    ['one of two different founders has another cluster id', founder(1), [founder(2), founder(2, '8')], /^runs/],
    ['this node runs, and the founders differ', {}, [founder(2), founder(2)], /^runs/],
    [
      'both other founders have another initial state',
      founder(1),
      [founder(2), founder(3)],
      /another initial state than that of node 2, 3.*add the others.*join: true/,
    ],
    [
      'half of four founders have another initial state',
      { ...founder(1), members: [1, 2, 3, 4].map((id) => memberOf(id)) },
      [founder(2), founder(2)],
      /initial state/,
    ],
  ];
  for (const [name, own, others, expected] of cases) assert.match(await startBeside(own, ...others), expected, name);
});

test('the advice for two clusters discards no side that has commands', async () => {
  const cases: [Partial<Description>, (number | undefined)[], string, boolean, boolean][] = [
    [{ position: 2, unconfirmed: 1 }, [0, 0], '3 commands, and they have 0.', true, false],
    [{ position: 0 }, [0, 4], '0 commands, and they have 4.', false, true],
    [{ position: 1 }, [1, 0], '1 commands, and they have 1.', true, true],
    [{ position: 0 }, [0, 0], '0 commands, and they have 0.', true, true],
    [{ position: 1 }, [undefined, 0], '1 commands.', true, true],
  ];
  for (const [own, positions, counts, keepsOwn, keepsTheirs] of cases) {
    const others = positions.map((position) => ({ instance: 'other', ...(position !== undefined && { position }) }));
    const text = await startBeside(own, ...others);
    const parts = [`This node has ${counts}`, 'To keep the data of this node, stop all', 'move the directory aside'];
    assert.deepEqual(
      parts.map((part) => text.includes(part)),
      [true, keepsOwn, keepsTheirs],
      text,
    );
  }
  const others = [{ instance: 'other' }, { instance: 'other' }];
  assert.match(await startBeside({ position: 1, members: [memberOf(1)] }, ...others), /stop the nodes 2, 3, move/);
  assert.match(await startBeside({ position: 1, members: [memberOf(1), memberOf(2)] }, ...others), /stop all nodes/);
});

test('a node asks the others only while it has no leader, and warns after 5 seconds and then each minute', async () => {
  const { monitor, node, clock, asked, problems, respond } = setUp();
  respond(2, descriptionOf(2, { instance: 'other' }));
  await monitor.start();
  assert.match(monitor.explain(), /^the cluster is slow.*; node 3 at .*refused; node 2 at .*another cluster/);
  asked.length = 0;
  await clock.advanceAsync(7_000);
  assert.deepEqual([asked, monitor.explain().includes(';')], [[], false]);
  node.hasLeader = false;
  const warnings: number[] = [];
  for (const seconds of [4, 1, 59, 1]) {
    await clock.advanceAsync(seconds * 1_000);
    warnings.push(problems.length);
  }
  assert.deepEqual(warnings, [0, 1, 1, 2]);
  assert.match(problems[0] ?? '', /^there is no leader; node 3/);
  node.isRecovering = true;
  assert.match(monitor.explain(), /^this node has lost its directory/);
  node.isRestoring = true;
  assert.match(monitor.explain(), /^this node is restoring/);
  monitor.stop();
  assert.equal(clock.timerCount, 0);
  assert.match(setUp({ members: [memberOf(2)] }).monitor.explain(), /needs addMember/);
});

test('a node that has founded a cluster of one stops when its earlier cluster calls', async () => {
  for (const [ids, caller, stops] of [
    [[1], { instance: 'earlier' }, true],
    [[1], {}, false],
    [[1], { instance: 'earlier', clusterId: '8' }, false],
    [[1, 3], { instance: 'earlier' }, false],
  ] as const) {
    const own = { members: ids.map((id) => memberOf(id)) };
    const { monitor, context, clock, respond, failures } = setUp(own, { peers: peersOf(1) });
    await monitor.start();
    respond(2, descriptionOf(2, caller));
    context.contacts.add({ urls: [urlOf(2)] });
    await clock.advanceAsync(1_000);
    assert.deepEqual(
      failures.map(({ message }) => /than the nodes 2\./.test(message)),
      stops ? [true] : [],
    );
  }
});
