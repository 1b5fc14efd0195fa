import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { emptyConfState } from '@quorate/raft';
import { ConfChangeKind, encodeMember } from '@quorate/state-machine';
import { HeldNetwork } from './address/held-network.ts';
import { listed } from './bootstrap/testing/peers.ts';
import { ClusterPeers, type ClusterPeersDeps } from './cluster-peers.ts';
import { MembershipHistory } from './membership-history.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

const votersOf = (...voters: bigint[]) => ({ ...emptyConfState, voters });

/** Starts member 1 at entry 10, in a cluster with the members 2 and 3. Its first start has also named member 4. */
function start() {
  const setup = new VersionSetup(2n, 3n);
  const [connections, failures, calls] = [new Map<bigint, string>(), [] as unknown[], [] as string[]];
  const network = new HeldNetwork({
    send: () => void calls.push('send'),
    setPeer: (id, urls) => void connections.set(id, urls.join()),
    removePeer: (id) => void connections.delete(id),
    addRemote: () => void calls.push('remote'),
    activeSince: (id) => (id === 3n ? undefined : 0),
    stop: async () => void calls.push('stop'),
  });
  const replica = { network, configuration: votersOf(1n, 2n, 3n) };
  let appliedIndex = 10;
  const deps = { ...setup, replica, firstPeers: [listed(4n, urlOf(4n))], appliedIndex: () => appliedIndex };
  const peers = new ClusterPeers(
    double<ClusterPeersDeps>({
      ...deps,
      onFatal: (error: { code: string }) => failures.push(error.code),
    }),
  );
  peers.start();
  /** Applies the next entry. */
  const apply = (change: () => void) => {
    change();
    appliedIndex++;
  };
  const change = (type: number, id: bigint, url = urlOf(id)) =>
    apply(() =>
      peers.membershipChanged(
        setup.cluster.apply({ type, nodeId: id, context: encodeMember(listed(id, url)) }),
        votersOf(id),
      ),
    );
  const connected = () =>
    [...connections]
      .map(([id, url]) => `${id} ${new URL(url).hostname}`)
      .sort()
      .join(', ');
  return { ...setup, peers, network, calls, failures, apply, change, connected };
}

test('a member is connected to the other members, at their current URLs', () => {
  const { peers, change, connected } = start();
  assert.deepEqual([connected(), peers.activePeers()], ['2 m2, 3 m3, 4 m4', 1]);
  change(ConfChangeKind.addNode, 5n);
  change(ConfChangeKind.addNode, 6n, urlOf(5n));
  change(ConfChangeKind.updateNode, 2n, 'http://moved:1');
  change(ConfChangeKind.updateNode, 1n, 'http://own:1');
  change(ConfChangeKind.removeNode, 3n);
  assert.deepEqual([connected(), peers.activePeers()], ['2 moved, 4 m4, 5 m5', 2]);
});

test('a held network has no streams and sends nothing, and then connects to the members of that time', async () => {
  const { network, calls, change, connected } = start();
  network.hold();
  change(ConfChangeKind.addNode, 5n);
  change(ConfChangeKind.removeNode, 3n);
  network.send([]);
  network.addRemote(9n, []);
  assert.deepEqual([connected(), network.isHeld, calls], ['', true, ['remote']]);
  network.release();
  network.send([]);
  await network.stop();
  assert.deepEqual([connected(), network.isHeld, calls], ['2 m2, 4 m4, 5 m5', false, ['remote', 'send', 'stop']]);
});

test('a removed member fails once after a second, unless it stops before', () => {
  for (const stops of [true, false]) {
    const { clock, peers, change, failures } = start();
    change(ConfChangeKind.removeNode, 1n);
    peers.stopAfterRemoval(5);
    clock.advance(999);
    assert.equal(failures.length, 0);
    if (stops) peers.stop();
    clock.advance(1);
    assert.deepEqual(failures, stops ? [] : ['member/removed']);
  }
});

test('the history has the membership of exactly each index, and begins again with a snapshot', () => {
  const { cluster, peers, apply, change, connected } = start();
  apply(() => {});
  change(ConfChangeKind.removeNode, 3n);
  apply(() => {
    cluster.setAttributes(1n, 'named', []);
    peers.attributesChanged();
  });
  apply(() => {
    cluster.setClusterVersion('3.7.0');
    peers.clusterVersionChanged();
  });
  const at = (index: number) => {
    const { state, confState } = peers.history.at(index) ?? {};
    return (
      state && [state.members.length, confState?.voters.length, state.members[0]?.name, state.version].join(' ').trim()
    );
  };
  assert.deepEqual([9, 10, 11, 12, 13, 14, 99].map(at), [
    undefined,
    '3 3',
    '3 3',
    '2 1',
    '2 3 named',
    '2 3 named 3.7.0',
    '2 3 named 3.7.0',
  ]);

  cluster.replaceWith({
    members: [1n, 7n].map((id) => listed(id, urlOf(id))),
    removedIds: [2n, 4n],
    version: undefined,
  });
  peers.snapshotInstalled(double({ appliedIndex: 50 }), double({ configuration: votersOf(1n, 7n) }));
  assert.deepEqual([at(49), at(50), connected()], [undefined, '2 2  3.7.0', '7 m7']);
});

test('the history keeps the last 256 changes', () => {
  const history = new MembershipHistory();
  const state = { members: [], removedIds: [], version: undefined };
  for (let index = 1; index <= 257; index++) history.add({ index, confState: emptyConfState, state });
  assert.deepEqual([history.at(1), history.at(2)?.index], [undefined, 2]);
});
