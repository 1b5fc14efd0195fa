import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMessage, MessageType } from '@quorate/raft';
import { electionMs, heartbeatMs, startReplicas } from './testing/make-replica.ts';

type Cluster = Awaited<ReturnType<typeof startReplicas>>;

const hang = () => new Promise<void>(() => {});
const write = ({ member }: Cluster, id: number) =>
  member(id).replica.propose(4, new Uint8Array(1), { applied() {}, failed() {} });

test('a leader that needs a hanging disk for its quorum steps down for a healthy majority', async () => {
  const cluster = await startReplicas([1, 1, 1, 1, 1]);
  const { clock, links, member, leaders } = cluster;
  member(2).setup.sync = hang;
  links.isCut = ({ from, to }) => (from === 1n && to > 3n) || (to === 1n && from > 3n);
  write(cluster, 1);
  await clock.advanceAsync(6 * electionMs);
  assert.deepEqual(leaders().slice(2), [3n, 3n, 3n]);
  assert.equal(member(3).replica.committedIndex, member(3).replica.lastIndex);
});

test('a leader keeps its role beside hanging disks if it can commit, or if no other leader could', async () => {
  for (const [size, hanging, cut] of [
    [5, [2], [3n]],
    [5, [2, 3], [4n]],
    [3, [2], [3n]],
    [3, [2, 3], []],
  ] as [number, number[], bigint[]][]) {
    const cluster = await startReplicas(Array(size).fill(1));
    const { replica } = cluster.member(1);
    const { term } = replica;
    for (const id of hanging) cluster.member(id).setup.sync = hang;
    cluster.links.isCut = ({ from, to }) => cut.includes(from) || cut.includes(to);
    write(cluster, 1);
    await cluster.clock.advanceAsync(6 * electionMs);
    assert.deepEqual([replica.isLeader, replica.term], [true, term], `${size} members, ${hanging} hang, ${cut} cut`);
  }
});

test('a member that has lost its log does not work until it takes part in raft again', async () => {
  const { clock, links, member } = await startReplicas([1, 1, 1]);
  links.isCut = ({ from }) => from === 3n;
  await clock.advanceAsync(heartbeatMs);
  for (const to of [1n, 2n])
    member(Number(to)).replica.receive(createMessage({ type: MessageType.MsgPreVote, from: 3n, to, term: 1 }));
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual([member(1).replica.workingSince(3n), member(2).replica.workingSince(3n)], [undefined, undefined]);
  assert.deepEqual(member(1).replica.successorsAmong(), [2n]);
  links.isCut = () => false;
  await clock.advanceAsync(2 * heartbeatMs);
  assert.equal(member(1).replica.workingSince(3n), 0);
  // The other follower gets no message from that member.
  await clock.advanceAsync(3 * electionMs);
  assert.equal(member(2).replica.workingSince(3n), 0);
});

test('a member whose disk hangs does not work, in its own view and in that of the leader', async () => {
  const { clock, member } = await startReplicas([1, 1, 1]);
  const views = () => [1, 2].map((id) => [1n, 2n, 3n].filter((other) => member(id).replica.isWorking(other)));
  for (const hangs of [true, false]) {
    member(2).replica.candidacy.setObstacle('hanging-disk', hangs);
    await clock.advanceAsync(2 * heartbeatMs);
    const working = hangs ? [1n, 3n] : [1n, 2n, 3n];
    assert.deepEqual(views(), [working, working]);
  }
});

test('pauses of all members cause no election', async () => {
  const { clock, member, leaders } = await startReplicas([1, 1, 1]);
  const { term } = member(1).replica;
  for (let i = 0; i < 6; i++) {
    clock.skip(2.2 * electionMs);
    await clock.advanceAsync(1.3 * electionMs);
  }
  assert.deepEqual([leaders(), member(1).replica.term], [[1n, 1n, 1n], term]);
});

test('each attempt of a read has a new context, and the response to any attempt ends the read', async () => {
  const { clock, links, member } = await startReplicas([1, 1, 1]);
  const contexts: string[] = [];
  links.isCut = ({ type, entries }) => type === MessageType.MsgReadIndex && contexts.push(`${entries[0]?.data}`) < 2;
  let result = 'waits';
  member(2).replica.linearizableRead({ readable: () => (result = 'readable'), failed: () => (result = 'failed') });
  await clock.advanceAsync(6 * electionMs);
  assert.deepEqual([result, contexts.length, new Set(contexts).size], ['readable', 2, 2]);
});
