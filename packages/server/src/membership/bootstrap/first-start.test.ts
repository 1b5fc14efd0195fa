import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { prepareFirstStart } from './first-start.ts';
import type { FirstStart } from './first-start-contract.ts';
import { FakePeers, firstStartDeps, listed, type PeerResponses } from './testing/peers.ts';

const a = 'http://127.0.0.1:23801';
const b = 'http://127.0.0.1:23802';
const c = 'http://127.0.0.1:23803';
const idOfA = 0x4036b1db24775ea0n;
const idOfB = 0x2737ecedbf2a9065n;

function start(peers: FakePeers, ...flags: string[]): Promise<FirstStart> {
  const cluster = `--initial-cluster=a=${a},b=${b}`;
  const own = ['--name=a', `--initial-advertise-peer-urls=${a}`, cluster, '--initial-cluster-token=tok'];
  return prepareFirstStart(firstStartDeps(peers), makeConfig(parseArguments([...own, ...flags])));
}

test('a new cluster gets the same ids as in etcd, and the first start asks the other members whether this one is bootstrapped', async () => {
  const peers = new FakePeers({});
  const first = await start(peers);
  assert.deepEqual([first.memberId, first.clusterId], [idOfA, 0xa70b7b723c713c11n]);
  const peerIds = first.firstPeers.map((member) => member.id);
  const addedIds = first.bootstrap?.changes.map((change) => change.nodeId);
  assert.deepEqual({ peerIds, addedIds }, { peerIds: [idOfB], addedIds: [idOfB, idOfA] });
  assert.deepEqual(peers.requests, [`members ${b} 1000`]);
});

const listing = (...members: ReturnType<typeof listed>[]): PeerResponses => ({ members: { clusterId: 1n, members } });

test('a member that the others list with client URLs must not bootstrap again', async () => {
  const known = listed(idOfA, a, { clientUrls: ['http://127.0.0.1:1'] });
  await assert.rejects(start(new FakePeers({ [b]: listing(known) })), {
    message: 'member 4036b1db24775ea0 has already been bootstrapped',
  });
  await start(new FakePeers({ [b]: listing(listed(idOfA, a)) }));
  await start(new FakePeers({ [b]: listing(listed(7n, c, { clientUrls: ['http://127.0.0.1:1'] })) }));
});

test('all members are asked at once, and the response of the first reachable one decides', async () => {
  const known = listing(listed(idOfA, a, { clientUrls: ['http://127.0.0.1:1'] }));
  const three = `--initial-cluster=a=${a},b=${b},c=${c}`;
  const peers = new FakePeers({ [b]: listing(listed(idOfA, a)), [c]: known });
  await start(peers, three);
  assert.deepEqual(peers.requests, [`members ${b} 1000`, `members ${c} 1000`]);
  await assert.rejects(start(new FakePeers({ [c]: known }), three), /already been bootstrapped/);
});

const existing = '--initial-cluster-state=existing';
const running = { server: '3.4.23', cluster: '3.4.0' };
const cluster = { clusterId: 9n, members: [listed(5n, b, { name: 'x' }), listed(6n, a)] };
const joinable: PeerResponses = { members: cluster, version: running };

test('a joining member gets its id and the cluster id from the first member that responds', async () => {
  const peers = new FakePeers({ [b]: { ...joinable, isDowngradeEnabled: false } });
  const first = await start(peers, existing, '--initial-advertise-peer-urls=http://localhost:1');
  assert.deepEqual([first.memberId, first.clusterId, first.bootstrap], [6n, 9n, undefined]);
  assert.deepEqual(first.firstPeers, [cluster.members[0]]);
  assert.deepEqual(peers.requests, [`members ${b} 10000`, `version ${b} 7000`, `isDowngradeEnabled ${b} 7000`]);
  const others = new FakePeers({
    [b]: { version: running },
    [c]: { members: { clusterId: 8n, members: [...cluster.members, listed(7n, c)] } },
  });
  const three = await start(others, existing, `--initial-cluster=a=${a},b=${b},c=${c}`);
  assert.deepEqual([three.memberId, three.clusterId, three.firstPeers.length], [6n, 8n, 2]);
});

test('a cluster that does not respond, or lists no members, is not joined', async () => {
  await assert.rejects(start(new FakePeers({}), existing), {
    message: 'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
  });
  await assert.rejects(start(new FakePeers({ [b]: listing() }), existing), {
    message: 'cannot fetch cluster info from peer urls: failed to get raft cluster member(s) from the given URLs',
  });
});

test('joining requires all members of the cluster in the configuration', async () => {
  const alone = new FakePeers({ [b]: listing(listed(5n, b, { name: 'x' })) });
  await assert.rejects(start(alone, existing), {
    message:
      'error validating peerURLs {ClusterID:1 Members:[&{ID:5 RaftAttributes:{PeerURLs:[http://127.0.0.1:23802] IsLearner:false} ' +
      'Attributes:{Name:x ClientURLs:[]}}] RemovedMemberIDs:[]}: member count is unequal',
  });
  const moved = new FakePeers({ [b]: listing(listed(5n, b), listed(6n, c)) });
  const why = `PeerURLs: no match found for existing member (6, [${c}]), last resolver error (resolved urls: "${c}" != "${b}")`;
  await assert.rejects(start(moved, existing), ({ message }: Error) =>
    message.endsWith(`RemovedMemberIDs:[]}: ${why}`),
  );
});

const current = { version: { server: '3.7.1', cluster: '3.7.0' } };
const newer = { version: { server: '3.8.0', cluster: '3.8.0' } };
const versions: readonly [what: string, responses: PeerResponses, isJoined: boolean][] = [
  ["this release's", current, true],
  ['older', { version: { server: '3.4.23', cluster: '3.0.0' } }, true],
  ['newer', newer, false],
  ['older than 3.0', { version: { server: '3.0.0', cluster: '2.3.0' } }, false],
  ['not decided', { version: { server: '3.7.1', cluster: undefined } }, false],
  ['unreachable', {}, false],
  ['being downgraded to this release', { ...newer, isDowngradeEnabled: true }, true],
  ['being downgraded to an older release', { ...current, isDowngradeEnabled: true }, false],
];
for (const [what, responses, isJoined] of versions) {
  test(`a cluster whose version is ${what} is ${isJoined ? 'joined' : 'not joined'}`, async () => {
    const joining = start(new FakePeers({ [b]: { members: cluster, ...responses } }), existing);
    if (isJoined) assert.equal((await joining).memberId, 6n);
    else await assert.rejects(joining, { message: 'incompatible with current running cluster' });
  });
}

test('a cluster with more learners than this member allows is not joined', async () => {
  const learners = { clusterId: 9n, members: [listed(5n, b), listed(6n, a, { isLearner: true })] };
  const peers = { [b]: { members: learners, version: running } };
  await start(new FakePeers(peers), existing);
  await assert.rejects(start(new FakePeers(peers), existing, '--max-learners=0'), {
    message: 'membership: too many learner members in cluster',
  });
});

test('a member founds no second cluster beside one that was restored with another cluster id', async () => {
  const beside = (clusterId: bigint, instance: string) => {
    const members = { clusterId, members: [], instance };
    return start(new FakePeers({ [b]: { members } }));
  };
  await assert.rejects(beside(1n, 'restored@5'), { code: 'bootstrap/restored-cluster' });
  await beside(1n, 'founded');
  await beside(0xa70b7b723c713c11n, 'restored@5');
});

test('a joining member takes the instance of its cluster only if that has an id', async () => {
  const id = 'a'.repeat(16);
  for (const [instance, expected] of [
    [`forced/${id}`, { origin: 'forced', id }],
    ['founded', undefined],
  ] as const) {
    const members = { ...cluster, instance };
    assert.deepEqual((await start(new FakePeers({ [b]: { members, ...current } }), existing)).instance, expected);
  }
});
