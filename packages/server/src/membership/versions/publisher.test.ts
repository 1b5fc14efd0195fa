import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfChangeKind } from '@quorate/state-machine';
import { placeholderVersion } from './cluster-version.ts';
import { Publisher, type PublisherDeps } from './publisher.ts';
import { VersionSetup } from './testing/version-setup.ts';

function publisherOf(setup: VersionSetup, prepare?: PublisherDeps['prepare']): Publisher {
  return new Publisher({
    ...setup,
    prepare,
    name: 'a',
    firstCandidate: () => undefined,
    clientUrls: ['http://a:9'],
    pollTimeoutMs: 2_000,
    requestTimeoutMs: 7_000,
  });
}

const v3Request = 'clusterMemberAttrSet 1 a';
const v2Request = 'PUT /0/members/1/attributes {"name":"a","clientURLs":["http://a:9"]}';

test('a rejected proposal is retried after a pause, not in the turn that rejected it', async () => {
  const setup = new VersionSetup();
  setup.rejection = 'ErrGRPCRequestTooManyRequests';
  const publisher = publisherOf(setup);
  publisher.leaderKnown();
  publisher.leaderKnown();
  assert.deepEqual(setup.proposed, [v3Request]);
  setup.rejection = undefined;
  await setup.clock.advanceAsync(500);
  assert.equal(setup.proposed.length, 2);
  setup.applyLast();
  await publisher.published;

  setup.outcomes[1]?.failed('ErrGRPCTimeout');
  assert.equal(setup.clock.timerCount, 1);
  publisher.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('a cluster with a 3.4 member gets the attributes as a v2 request', async () => {
  const setup = new VersionSetup(2n, 3n);
  setup.setPeerVersions({ 2: '3.7.1', 3: '3.4.23' });
  publisherOf(setup).leaderKnown();
  await setup.clock.advanceAsync(0);
  assert.deepEqual(setup.proposed, [v2Request]);
});

test('in a cluster of version 3.5 or later no member is asked for its version', () => {
  const setup = new VersionSetup(2n);
  setup.cluster.setClusterVersion('3.5.0');
  publisherOf(setup).leaderKnown();
  assert.deepEqual([setup.proposed, setup.peers.requests], [[v3Request], []]);
});

test('the publisher waits for the versions of members that do not respond, but only for a limited time', async () => {
  const late = new VersionSetup(2n);
  publisherOf(late).leaderKnown();
  await late.clock.advanceAsync(2_000);
  late.setPeerVersions({ 2: '3.4.23' });
  await late.clock.advanceAsync(500);
  assert.deepEqual(late.proposed, [v2Request]);

  const never = new VersionSetup(2n);
  publisherOf(never).leaderKnown();
  await never.clock.advanceAsync(2_900);
  assert.deepEqual(never.proposed, []);
  await never.clock.advanceAsync(500);
  assert.deepEqual(never.proposed, [v3Request]);
});

test('a member that the log does not list yet publishes nothing', () => {
  const setup = new VersionSetup();
  setup.cluster.apply({ type: ConfChangeKind.removeNode, nodeId: 1n, context: new Uint8Array(0) });
  publisherOf(setup).leaderKnown();
  assert.deepEqual(setup.proposed, []);
});

test('a member that still applies its log does not take itself for the only member', async () => {
  const setup = new VersionSetup();
  let caughtUp = () => {};
  setup.reads.linearizableRead = ({ readable }) => {
    caughtUp = readable;
  };
  publisherOf(setup).leaderKnown();
  setup.add(2n);
  setup.setPeerVersions({ 2: '3.4.23' });
  caughtUp();
  await setup.clock.advanceAsync(0);
  assert.deepEqual(setup.proposed, [v2Request]);
});

test('a member warns after each request timeout until it begins to publish or stops', () => {
  for (const end of ['leaderKnown', 'stop'] as const) {
    const setup = new VersionSetup();
    const publisher = publisherOf(setup);
    publisher.start();
    setup.clock.advance(14_000);
    publisher[end]();
    setup.clock.advance(14_000);
    publisher.leaderKnown();
    assert.deepEqual([setup.warnings.length, setup.proposed.length], [2, end === 'stop' ? 0 : 1]);
  }
});

test('a failed proposal causes a warning and a retry, unless the member has stopped', () => {
  for (const [rejection, count] of [
    ['ErrGRPCTimeout', 1],
    ['ErrGRPCStopped', 0],
  ] as const) {
    const setup = new VersionSetup();
    setup.rejection = rejection;
    publisherOf(setup).leaderKnown();
    assert.deepEqual([setup.warnings.length, setup.clock.timerCount], [count, count]);
  }
});

test('an error of the preparation delays the attributes, and its failure ends the start', async () => {
  const setup = new VersionSetup();
  const errors = ['not yet'];
  publisherOf(setup, async () => errors.pop()).leaderKnown();
  await setup.clock.advanceAsync(499);
  assert.equal(setup.proposed.length, 0);
  await setup.clock.advanceAsync(1);
  assert.deepEqual(setup.proposed, [v3Request]);
  const failing = publisherOf(setup, () => Promise.reject(new Error('failed')));
  failing.leaderKnown();
  await assert.rejects(failing.whenPublished(), /failed/);
});

test('a member that stops during a preparation or a poll of the versions proposes nothing', async () => {
  for (const setup of [new VersionSetup(), new VersionSetup(2n)]) {
    setup.setPeerVersions({ 2: '3.7.1' });
    const publisher = publisherOf(setup, setup.cluster.members.length === 1 ? async () => undefined : undefined);
    publisher.leaderKnown();
    publisher.stop();
    await setup.clock.advanceAsync(0);
    assert.deepEqual(setup.proposed, []);
  }
});

test('a candidate is proposed only between the publication and the stop', () => {
  const setup = new VersionSetup();
  const publisher = publisherOf(setup);
  const counts = [() => publisher.leaderKnown(), () => setup.applyLast(), () => publisher.stop()].map((step) => {
    step();
    publisher.proposeCandidate({ instance: { origin: 'upgraded', id: 'a'.repeat(16) }, afterIndex: 3 });
    return setup.proposed.length;
  });
  assert.deepEqual(counts, [1, 2, 2]);
});

test('a member that has served before waits only for silent members that have served too', async () => {
  for (const [servedIds, expected] of [
    [[1n], [v3Request]],
    [[1n, 2n], []],
  ] as const) {
    const setup = new VersionSetup(2n);
    setup.cluster.setClusterVersion(placeholderVersion);
    for (const id of servedIds) setup.cluster.setAttributes(id, `m${id}`, ['http://a:9']);
    publisherOf(setup).leaderKnown();
    await setup.clock.advanceAsync(0);
    assert.deepEqual(setup.proposed, expected);
  }
});
