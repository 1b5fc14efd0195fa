import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableList } from '../../node/testing/stored-list.ts';
import type { ReplicaOptions } from '../api.ts';
import { descriptionOf, makeContext, memberOf, peersOf, urlOf } from '../testing/make-context.ts';
import type { Description } from './description.ts';
import { findIdentity, type Identity } from './first-start.ts';

function machineAt(position: number, instance: string) {
  const machine = new DurableList();
  machine.restore([], { position, instance });
  return { machine };
}

function search(options: Partial<ReplicaOptions>, ...others: Description[]) {
  const setup = makeContext(options);
  for (const other of others) setup.respond(Number(other.id), other);
  const found: { identity?: Identity; error?: Error & { code: string } } = {};
  findIdentity(setup.context).then(
    (identity) => Object.assign(found, { identity }),
    (error) => Object.assign(found, { error }),
  );
  return { ...setup, found };
}

async function outcome(options: Partial<ReplicaOptions>, ...others: Description[]): Promise<string> {
  const { clock, found } = search(options, ...others);
  await clock.advanceAsync(0);
  if (found.error !== undefined) return `${found.error.code}: ${found.error.message}`;
  if (found.identity === undefined) return 'waits';
  return found.identity.isFounder ? 'founds' : `joins ${found.identity.clusterId}`;
}

test('an empty node joins a running cluster, and founds one only if neither it nor its machine has run', async () => {
  const running = descriptionOf(2);
  const withMember = (member: object) => descriptionOf(2, { members: [{ ...memberOf(1), ...member }] });
  const cases: [string, Partial<ReplicaOptions>, Description[], RegExp][] = [
    ['no peer responds', {}, [], /^founds/],
    ['the peer does not run a cluster yet', {}, [descriptionOf(2, { instance: undefined })], /^founds/],
    [
      'the option join without a running cluster',
      { join: true },
      [descriptionOf(2, { instance: undefined })],
      /^waits/,
    ],
    ['a machine that has run, without a cluster', machineAt(3, 'ours'), [], /^waits/],
    ['a machine without an instance, without a cluster', machineAt(3, ''), [], /^founds/],
    ['two peers of one cluster', {}, [running, descriptionOf(3)], /^joins 77/],
    [
      'peers of different clusters',
      {},
      [running, descriptionOf(3, { instance: 'other' })],
      /other-cluster: the nodes 2 and 3 belong to different/,
    ],
    [
      'another cluster name',
      { cluster: 'mine' },
      [running],
      /other-cluster: node 2 .* cluster "", not "mine".*use another address/,
    ],
    ['a machine of the running cluster', machineAt(3, 'ours'), [running], /^joins/],
    ['a machine that was recovered for the running cluster', machineAt(3, 'recovery-77'), [running], /^joins/],
    ['a machine without an instance beside a cluster', machineAt(3, ''), [running], /^joins/],
    ['a machine of another cluster at position 0', machineAt(0, 'other'), [running], /^replica.other-cluster/],
    ['a machine of an unfinished recovery', machineAt(3, 'recovery'), [running], /^replica.other-cluster/],
    [
      'a machine with a command of another cluster',
      machineAt(1, 'other'),
      [running],
      /other-cluster: the machine has the state of another .* command 1 .* reset its stored/,
    ],
    ['the cluster has removed this node', {}, [withMember({ stage: 'removed' })], /^replica.removed/],
    [
      'the cluster lists this node with another URL',
      {},
      [withMember({ url: urlOf(9) })],
      /other-cluster: .* node 1 has the URL http:..node-9/,
    ],
    ['the cluster lists this URL with another id', {}, [withMember({ id: '5' })], /^joins/],
  ];
  for (const [name, options, others, expected] of cases)
    assert.match(await outcome(options, ...others), expected, name);
});

test('founders get the same cluster id from the same options, and a joining node takes the current members', async () => {
  const members = [memberOf(2), memberOf(3, 'removed'), memberOf(4, 'learner')];
  const searches = [{}, { id: 2 }, { cluster: 'x' }, { peers: peersOf(1, 2) }].map((options) => search(options));
  const joining = search({}, descriptionOf(2, { members }));
  await joining.clock.advanceAsync(0);
  const ids = searches.map(({ found }) => found.identity?.clusterId);
  assert.deepEqual(
    ids.map((id) => id === ids[0]),
    [true, true, false, false],
  );
  assert.deepEqual(joining.found.identity?.firstPeers, [members[0], members[2]]);
});

test('a node without other peers waits for a call of a cluster that lists it', async () => {
  for (const [name, own, isFounder] of [
    ['listed as a member', memberOf(1), false],
    ['listed as removed', memberOf(1, 'removed'), true],
    ['listed with another URL', { ...memberOf(1), url: urlOf(9) }, true],
    ['listed with another id', { ...memberOf(1), id: '9' }, true],
  ] as const) {
    const { clock, context, found } = search({ peers: peersOf(1) }, descriptionOf(2, { members: [own, memberOf(2)] }));
    await clock.advanceAsync(250);
    context.contacts.add({ urls: [urlOf(2)] });
    await clock.advanceAsync(50);
    assert.equal(found.identity?.isFounder, isFounder, name);
  }
});

test('a waiting node says why every ten seconds, and ends its search at a stop', async () => {
  const waiting = 'waiting for a running cluster to join';
  for (const [name, options, atOnce] of [
    ['the option join', { join: true, ...machineAt(3, 'ours') }, /^$/],
    [
      'a machine that has run',
      machineAt(3, 'ours'),
      /^the machine has the state of a cluster.*If only the machines have the data/,
    ],
    [
      'a machine of an unfinished recovery',
      machineAt(3, 'recovery'),
      /^the machine has the state of a cluster.*call recoverReplica again/,
    ],
  ] as const) {
    const { clock, problems, found, stop } = search(options);
    await clock.advanceAsync(0);
    assert.match(problems.splice(0).join(), atOnce, name);
    await clock.advanceAsync(9_600);
    assert.deepEqual(problems, [], name);
    await clock.advanceAsync(200);
    assert.match(problems.join(), new RegExp(`^${waiting}.*node 2 at .*refused.*node 3 at `), name);
    const reason = new Error('stopped');
    stop(reason);
    await clock.advanceAsync(200);
    assert.equal(found.error, reason, name);
  }
});
