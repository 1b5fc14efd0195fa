import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { makePeerTransport } from '../peer-transport.ts';
import { FakeNetwork } from '../testing/fake-network.ts';
import { RecordingSource } from '../testing/recording-source.ts';
import { ForeignPeers, foreignPeersMax, foreignPeerTimeoutMs } from './foreign-peers.ts';

const seriesIn = (metrics: MetricsRegistry) => metrics.expose().match(/^quorate_network_foreign_peer\{.*/gm) ?? [];

test('a member reports a member of another cluster for as long as that member calls it', async (t) => {
  const clock = new ManualClock();
  const network = new FakeNetwork(clock);
  const member = (id: bigint, clusterId: bigint, url: string) => {
    const [source, metrics] = [new RecordingSource(id, clusterId), new MetricsRegistry()];
    const deps = { clock, logger: silentLogger, metrics, dialer: network };
    const transport = makePeerTransport(deps, { peerUrls: [url] }, source, source);
    network.handlers.set(url, transport.handler);
    t.after(() => transport.stop());
    return { transport, metrics };
  };
  const { metrics } = member(0xan, 1n, 'http://a:1');
  const [own, former] = [member(0xbn, 1n, 'http://b:1'), member(0xcn, 2n, 'http://c:1')];
  for (const { transport } of [own, former]) transport.setPeer(0xan, ['http://a:1']);
  await clock.advanceAsync(1.5 * foreignPeerTimeoutMs);
  assert.deepEqual(seriesIn(metrics), [
    'quorate_network_foreign_peer{cluster_id="2",foreign_url="http://c:1",program="etcd"} 1',
  ]);
  await former.transport.stop();
  await clock.advanceAsync(foreignPeerTimeoutMs + 1);
  assert.deepEqual(seriesIn(metrics), []);
});

test('a member ignores invalid senders, and senders beyond the limit', () => {
  const metrics = new MetricsRegistry();
  const peers = new ForeignPeers({ clock: new ManualClock(), metrics });
  const record = (clusterId: string, url: string) =>
    peers.record((name) => ({ 'x-etcd-cluster-id': clusterId, 'x-peerurls': url })[name]);
  record('no id', 'http://a:1');
  record('2', '');
  record('2', `http://${'a'.repeat(1_000)}:1`);
  assert.deepEqual(seriesIn(metrics), []);
  for (let port = 0; port <= foreignPeersMax; port++) record('2', `http://a:${port}`);
  assert.equal(seriesIn(metrics).length, foreignPeersMax);
});
