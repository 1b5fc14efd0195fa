import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerVersion } from '@quorate/rafthttp';
import { MemberReleases } from './member-releases.ts';
import { urlOf, VersionSetup } from './testing/version-setup.ts';

const etcd = { server: '3.6.1', cluster: undefined };
const quorate = { ...etcd, isQuorate: true };

/** The members from id 2 on have started and are connected. A member without a version does not respond. */
function start(...versions: (PeerVersion | undefined)[]) {
  const ids = versions.map((_, i) => BigInt(i + 2));
  const setup = new VersionSetup(...ids);
  const connections = new Map(ids.map((id) => [id, 0]));
  for (const [i, id] of ids.entries()) {
    const version = versions[i];
    setup.cluster.setAttributes(id, `m${id}`, ['client']);
    setup.peers.responses.set(urlOf(id), version === undefined ? {} : { version });
  }
  const releases = new MemberReleases({ ...setup, activeSince: (id) => connections.get(id) }, 1_000);
  const asked = async () => {
    await setup.clock.advanceAsync(0);
    return setup.peers.requests
      .splice(0)
      .map((line) => /m(\d)/.exec(line)?.[1])
      .join();
  };
  return { setup, connections, releases, asked };
}

test('a disconnected member is not asked, and one that has not started is left out', async () => {
  const { setup, connections, releases, asked } = start(quorate, etcd, etcd, quorate);
  connections.delete(5n);
  setup.add(6n);
  assert.deepEqual([await releases.readPrograms(), await asked()], [['quorate', 'etcd', 'etcd', 'unknown'], '2,3,4']);
  assert.deepEqual(
    [2n, 3n, 5n].map((id) => releases.isQuorate(id)),
    [true, false, false],
  );
  assert.deepEqual([...(await releases.readVersions()).values()], ['3.6.1', '3.6.1', '3.6.1', '3.6.1', undefined]);
});

test('a member is asked again when it connects again, and a silent one also after ten seconds', async () => {
  const { setup, connections, releases, asked } = start(etcd, undefined);
  const readAfter = async (durationMs: number) => {
    setup.clock.advance(durationMs);
    await Promise.all([releases.read(), releases.read()]);
    return asked();
  };
  assert.deepEqual([await readAfter(5), await readAfter(9_999), await readAfter(1)], ['2,3', '', '3']);
  connections.set(2n, 5);
  assert.equal(await readAfter(0), '');
  connections.set(2n, 6);
  assert.equal(await readAfter(0), '2');
});

test('all members count as Quorate only while each has reported that since it has connected', async () => {
  const { setup, connections, releases, asked } = start(quorate, quorate);
  assert.deepEqual([releases.areAllQuorate(), await asked(), releases.areAllQuorate()], [false, '2,3', true]);
  setup.clock.advance(1);
  connections.set(3n, 1);
  setup.peers.responses.set(urlOf(3n), { version: etcd });
  assert.deepEqual([releases.areAllQuorate(), await asked(), releases.areAllQuorate()], [false, '3', false]);
});

test('an update asks only its member, only if that is connected, and a read waits for the members that it lacks', async () => {
  const { connections, releases, asked } = start(etcd, etcd, etcd);
  connections.delete(2n);
  releases.update(2n);
  releases.update(3n);
  assert.equal(await asked(), '3');
  releases.update(4n);
  assert.deepEqual(
    [[...(await releases.readVersions()).values()], await asked()],
    [['3.6.1', '3.6.1', '3.6.1'], '4,2'],
  );
});

test('in a cluster of the newest version, a silent member may only stop on invalid text', async () => {
  for (const [version, expected] of [
    ['3.7.0', [true, false]],
    ['3.5.0', [true, true]],
  ] as const) {
    const { setup, releases } = start(undefined, quorate);
    setup.cluster.setClusterVersion(version);
    const differences = (await releases.read()).map(({ has }) => [has('invalid-text'), has('learner-update')]);
    assert.deepEqual(differences, [expected, [false, false]]);
  }
});
