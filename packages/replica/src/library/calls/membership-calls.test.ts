import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { PendingRead } from '../../loop/outcomes.ts';
import { parseJson } from '../format/items.ts';
import { type Member, Membership } from '../state/membership.ts';
import { descriptionOf, makeContext, memberOf, urlOf } from '../testing/make-context.ts';
import { type Call, Calls } from './calls.ts';
import { MembershipCalls, type MembershipCallsDeps } from './membership-calls.ts';

/** Node 1 follows node 2. */
function setUp(members = [1, 2, 3].map((id) => memberOf(id))) {
  const setup = makeContext();
  const cluster = { membership: new Membership(members) };
  const steps: string[] = [];
  const [down, restoring] = [new Set<bigint>(), new Set<bigint>()];
  const since = (id: bigint) => (down.has(id) || id === 1n ? undefined : 0);
  const loop = {
    leader: 2n,
    get isLeader() {
      return loop.leader === 1n;
    },
    isEstablishedLeader: false,
    isRestoring: false,
    network: { activeSince: since },
    workingSince: since,
    canLead: (id: bigint) => !restoring.has(id),
    successorsAmong: (ids: bigint[]) => ids.filter((id) => id !== 1n && !restoring.has(id)),
    linearizableRead: (read: PendingRead<string>) => read.readable(),
    transferLeadership(id: bigint) {
      steps.push(`transfer ${id}`);
      return true;
    },
    proposeConfChange({ context }: { context: Uint8Array }) {
      const { id, stage } = parseJson<Member>(context);
      steps.push(`${stage} ${id}`);
      return () => steps.push('cancel');
    },
  };
  const deps = double<MembershipCallsDeps>({ loop, state: { cluster }, describe: () => descriptionOf(1) });
  const changes = new MembershipCalls(setup.context, deps);
  const calls = new Calls(setup.clock, () => '');
  const begin = async (run: (call: Call<void>) => void) => {
    const call = Object.assign(calls.begin<void>({ timeoutMs: Infinity }), { outcome: 'waits' });
    call.promise
      .then(
        () => 'done',
        ({ code, message }) => `${code}: ${message}`,
      )
      .then((outcome) => Object.assign(call, { outcome }));
    run(call);
    await setup.clock.settleAsync();
    return call;
  };
  /** Returns the steps up to the end of these ticks. */
  const stepsAfter = async (ticks: number) => {
    for (let i = 0; i < ticks; i++) {
      changes.tick();
      await setup.clock.settleAsync();
    }
    return steps.splice(0);
  };
  const apply = async (member: Member) => {
    cluster.membership = cluster.membership.after(member);
    changes.update();
    await setup.clock.settleAsync();
  };
  return { ...setup, loop, down, restoring, changes, begin, stepsAfter, apply };
}

test('a node is added once it responds, and the call ends when the node votes', async () => {
  const { changes, begin, stepsAfter, apply, respond, problems, loop } = setUp();
  const call = await begin((each) => changes.add(each, memberOf(4), false));
  assert.deepEqual([await stepsAfter(27), call.mayBeApplied, problems.length], [[], false, 0]);
  await stepsAfter(6);
  assert.match(problems.join('\n'), /^the new node is not added until it responds; node 4 at .*refused$/);
  respond(4, descriptionOf(4, { instance: undefined }));
  assert.deepEqual([await stepsAfter(2), await stepsAfter(1)], [[], ['catching-up 4']]);
  assert.deepEqual([call.mayBeApplied, call.waitsFor], [true, undefined]);
  assert.deepEqual(await stepsAfter(3), ['cancel', 'catching-up 4']);
  loop.leader = 0n;
  assert.deepEqual(await stepsAfter(3), ['cancel']);
  loop.leader = 2n;
  await apply(memberOf(4, 'catching-up'));
  assert.deepEqual([await stepsAfter(3), call.outcome], [[], 'waits']);
  const repeated = await begin((each) => changes.add(each, memberOf(4), false));
  assert.equal(repeated.mayBeApplied, true);
  assert.match(repeated.waitsFor ?? '', /becomes a voter once/);
  await apply(memberOf(4));
  assert.deepEqual([call.outcome, repeated.outcome], ['done', 'done']);
});

test('impossible changes are refused, and changes that are made already end at once', async () => {
  const members = [memberOf(1), memberOf(2, 'learner'), memberOf(3, 'removed')];
  const { changes, begin, stepsAfter, respond } = setUp(members);
  respond(4, descriptionOf(4, { id: '9' }));
  respond(5, descriptionOf(5, { url: urlOf(9) }));
  respond(6, descriptionOf(6, { instance: 'other' }));
  const cases: [name: string, (call: Call<void>) => void, RegExp][] = [
    ['adds a voter again', (call) => changes.add(call, memberOf(1), false), /^done/],
    ['adds a learner again', (call) => changes.add(call, memberOf(2), true), /^done/],
    ['adds a voter as a learner', (call) => changes.add(call, memberOf(1), true), /membership: node 1 is a voter/],
    ['adds a removed node', (call) => changes.add(call, memberOf(3), false), /membership: node 3 was removed/],
    [
      'adds a member with another URL',
      (call) => changes.add(call, { id: '2', url: urlOf(9) }, false),
      /membership: node 2 has the URL/,
    ],
    [
      'adds the URL of another member',
      (call) => changes.add(call, { id: '9', url: urlOf(2) }, false),
      /membership: .* is the URL of node 2/,
    ],
    [
      'adds a node that reports another id',
      (call) => changes.add(call, memberOf(4), false),
      /membership: .* has the id 9/,
    ],
    [
      'adds a node that reports another URL',
      (call) => changes.add(call, memberOf(5), false),
      /membership: .* has the id 5 and the URL http:..node-9/,
    ],
    [
      'adds a node of another cluster',
      (call) => changes.add(call, memberOf(6), false),
      /membership: node 6 belongs to another cluster/,
    ],
    ['removes a removed node', (call) => changes.remove(call, '3'), /^done/],
    ['removes an unknown node', (call) => changes.remove(call, '9'), /membership: node 9 is not a member/],
    ['removes the last voter', (call) => changes.remove(call, '1'), /membership: node 1 is the last voter/],
    ['transfers to a learner', (call) => changes.transferLeadership(call, '2'), /membership: node 2 is not a voter/],
    [
      'transfers to an unknown node',
      (call) => changes.transferLeadership(call, '9'),
      /membership: node 9 is not a voter/,
    ],
  ];
  for (const [name, run, expected] of cases) assert.match((await begin(run)).outcome, expected, name);
  assert.deepEqual(await stepsAfter(3), []);
});

test('a removal keeps a connected majority, and moves the leadership away first', async () => {
  const cases: [name: string, id: string, down: bigint[], restoring: bigint[], steps: string[], waitsFor?: RegExp][] = [
    ['a connected follower', '3', [], [], ['removed 3']],
    ['a follower that is down', '3', [3n], [], ['removed 3']],
    ['a voter that the majority needs', '1', [3n], [], [], /would be no majority/],
    ['a learner while the majority is down', '4', [2n, 3n], [], ['removed 4']],
    ['the leader', '2', [], [], ['transfer 1']],
    ['the leader while this node restores a snapshot', '2', [], [1n], ['transfer 3']],
    ['the leader while both followers restore a snapshot', '2', [], [1n, 3n], [], /restore a snapshot/],
  ];
  for (const [name, id, downIds, restoringIds, steps, waitsFor = /^$/] of cases) {
    const members = [...[1, 2, 3].map((each) => memberOf(each)), memberOf(4, 'learner')];
    const { changes, begin, stepsAfter, down, restoring, loop, apply } = setUp(members);
    for (const each of downIds) down.add(each);
    for (const each of restoringIds) restoring.add(each);
    loop.isRestoring = restoring.has(1n);
    const call = await begin((each) => changes.remove(each, id));
    assert.deepEqual([await stepsAfter(0), call.mayBeApplied, call.outcome], [steps, steps.length > 0, 'waits'], name);
    assert.match(call.waitsFor ?? '', waitsFor, name);
    await apply(memberOf(id, 'removed'));
    assert.equal(call.outcome, 'done', name);
  }
  const { changes, begin, stepsAfter } = setUp([memberOf(1), memberOf(2)]);
  await begin((call) => changes.remove(call, '1'));
  assert.deepEqual(await stepsAfter(0), ['removed 1'], 'one of two voters can leave');
});

test('the news of its own removal ends only the calls for that removal', async () => {
  const { changes, begin, clock, stepsAfter } = setUp();
  const [own, other] = [
    await begin((call) => changes.remove(call, '1')),
    await begin((call) => changes.remove(call, '3')),
  ];
  changes.removed();
  await clock.settleAsync();
  assert.deepEqual([own.outcome, other.outcome], ['done', 'waits']);
  assert.deepEqual((await stepsAfter(3)).slice(2), ['cancel', 'cancel', 'removed 3']);
});

test('a transfer begins only to a connected node that can lead, and ends when that node serves', async () => {
  const { changes, begin, stepsAfter, down, restoring, loop, clock } = setUp();
  down.add(3n);
  restoring.add(3n);
  const call = await begin((each) => changes.transferLeadership(each, '3'));
  assert.equal(call.waitsFor, 'node 3 is not connected');
  down.clear();
  assert.deepEqual([await stepsAfter(3), call.waitsFor], [[], 'node 3 restores a snapshot or its log']);
  restoring.clear();
  assert.deepEqual(await stepsAfter(3), ['transfer 3']);
  loop.leader = 3n;
  assert.deepEqual([await stepsAfter(1), call.outcome], [[], 'done']);

  const own = await begin((each) => changes.transferLeadership(each, '1'));
  const reads: PendingRead<string>[] = [];
  Object.assign(loop, { leader: 1n, linearizableRead: (read: PendingRead<string>) => reads.push(read) });
  assert.deepEqual([await stepsAfter(3), own.outcome, reads.length], [['transfer 1'], 'waits', 1]);
  loop.isEstablishedLeader = true;
  reads[0]?.readable();
  await clock.settleAsync();
  assert.equal(own.outcome, 'done');
});

test('only a leader with a successor resigns, and it stays for the election', async () => {
  const { changes, begin, stepsAfter, loop, down } = setUp();
  const resign = () => begin((call) => changes.resign(call));
  for (const leader of [2n, 0n]) {
    loop.leader = leader;
    assert.equal((await resign()).outcome, 'done');
  }
  loop.leader = 1n;
  down.add(2n).add(3n);
  assert.equal((await resign()).outcome, 'done');
  down.delete(3n);
  const call = await resign();
  loop.leader = 0n;
  assert.deepEqual([await stepsAfter(1), call.outcome], [['transfer 3'], 'waits']);
  loop.leader = 3n;
  assert.deepEqual([await stepsAfter(1), call.outcome], [[], 'done']);
});

test('a new node asks for its vote only if it reaches the commit index within an election timeout', async () => {
  const { changes, stepsAfter, loop, clock, apply } = setUp([memberOf(1, 'learner'), memberOf(2)]);
  const reads: PendingRead<string>[] = [];
  loop.linearizableRead = (read) => void reads.push(read);
  const measure = async (tookMs: number, failure?: string) => {
    const attempts = [changes.maybePromote(), changes.maybePromote()];
    clock.advance(tookMs);
    for (const read of reads.splice(0)) {
      if (failure === undefined) read.readable();
      else read.failed(failure);
    }
    await Promise.all(attempts);
    return stepsAfter(0);
  };
  assert.deepEqual(await measure(1), []);
  await apply(memberOf(1, 'catching-up'));
  assert.deepEqual([await measure(1_000), await measure(1, 'timeout'), await measure(999)], [[], [], ['voter 1']]);
});

test('a read before a change is repeated after a timeout, but not under overload or after a stop', async () => {
  for (const [failure, attempts, outcome] of [
    ['timeout', 2, /^done/],
    ['overloaded', 1, /^replica.overloaded/],
    ['stopped', 1, /^waits/],
  ] as const) {
    const { changes, begin, loop } = setUp();
    let reads = 0;
    loop.linearizableRead = (read) => (++reads === 1 ? read.failed(failure) : read.readable());
    assert.match((await begin((call) => changes.transferLeadership(call, '2'))).outcome, outcome, failure);
    assert.equal(reads, attempts, failure);
  }
});
