import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageType } from '../message.ts';
import { StateType } from '../state.ts';
import { LocalCluster } from '../testing/local-cluster.ts';
import { ReadOnlyOption } from './config.ts';

const options = { checkQuorum: true, readOnlyOption: ReadOnlyOption.LeaseBased };
const context = Uint8Array.of(7);

test('a leader does not use its lease after it has told another node to campaign', () => {
  const cluster = new LocalCluster(3, options);
  const old = cluster.elect(1n);
  // From here on the old leader gets no messages. The others elect the new leader at once, because a transfer ignores
  // leases.
  cluster.filter = ({ to }) => to === 1n;
  old.raw.transferLeader(2n);
  cluster.settle();
  const next = cluster.node(2n);
  next.raw.propose(Uint8Array.of(1));
  cluster.settle();
  assert.equal(old.raft.role.state, StateType.Leader);
  assert.ok(next.raft.log.committed > old.raft.log.committed);
  old.raw.readIndex(context);
  cluster.settle();
  assert.deepEqual(old.reads, []);
});

test('after an unsuccessful transfer a quorum confirms lease-based reads', () => {
  const cluster = new LocalCluster(3, options);
  const leader = cluster.elect(1n);
  cluster.filter = ({ to }) => to === 2n;
  leader.raw.transferLeader(2n);
  cluster.settle();
  cluster.filter = ({ to }) => to !== 1n;
  leader.raw.readIndex(context);
  cluster.settle();
  assert.deepEqual(leader.reads, []);
  for (const message of cluster.filtered.splice(0)) if (message.to === 3n) cluster.node(3n).raw.step(message);
  cluster.settle();
  assert.deepEqual(leader.reads, [{ index: leader.raft.log.committed, requestContext: context }]);
});

test('hasOfferedLeadership holds from MsgTimeoutNow to the end of the term, even if the transfer fails', () => {
  const cluster = new LocalCluster(3);
  const { raw } = cluster.elect(1n);
  const offers: boolean[] = [];
  const after = (action: () => void) => {
    action();
    cluster.settle();
    offers.push(raw.hasOfferedLeadership);
  };
  cluster.filter = ({ to }) => to === 2n;
  raw.propose(Uint8Array.of(1));
  // Node 2 lacks an entry, so the leader does not ask that node yet.
  after(() => raw.transferLeader(2n));
  cluster.filter = ({ type }) => type === MessageType.MsgTimeoutNow;
  after(() => raw.transferLeader(3n));
  after(() => {
    for (let i = 0; i < 10; i++) raw.tick();
    assert.equal(raw.basicStatus().leadTransferee, 0n);
  });
  after(() => cluster.elect(3n));
  after(() => cluster.elect(1n));
  assert.deepEqual([offers, raw.basicStatus().softState.state], [[false, true, true, false, false], StateType.Leader]);
});
