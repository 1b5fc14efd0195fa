import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { defaultPeerLimits } from '../peer-limits.ts';
import { makePeerTransport } from '../peer-transport.ts';
import { FakeNetwork } from '../testing/fake-network.ts';
import { RecordingSource } from '../testing/recording-source.ts';

test('a peer is reachable while a probe succeeds at one of its current URLs', async (t) => {
  const clock = new ManualClock();
  const network = new FakeNetwork(clock);
  const member = (id: bigint, url: string) => {
    const [source, metrics] = [new RecordingSource(id, 1n), new MetricsRegistry()];
    const deps = { clock, logger: silentLogger, metrics, dialer: network };
    const transport = makePeerTransport(deps, { peerUrls: [url] }, source, source);
    network.handlers.set(url, transport.handler);
    t.after(() => transport.stop());
    return { transport, metrics };
  };
  const { transport, metrics } = member(0xan, 'http://a:1');
  member(0xbn, 'http://b:1');
  const after = async (probes: number) => {
    await clock.advanceAsync(probes * defaultPeerLimits.probeMs + 1);
    return /^quorate_network_peer_reachable\{To="b"\} (.*)/m.exec(metrics.expose())?.[1];
  };
  assert.ok(metrics.expose().includes('quorate_network_advertised_peer_url{url="http://a:1"} 1'));
  transport.setPeer(0xbn, ['http://b:1']);
  assert.deepEqual([await after(0), await after(1)], [undefined, '1']);
  transport.setPeer(0xbn, ['http://absent:1']);
  assert.deepEqual([await after(0), await after(2)], ['0', '0']);
  transport.setPeer(0xbn, ['http://absent:1', 'http://b:1']);
  assert.equal(await after(2), '1');
  network.handlers.delete('http://b:1');
  assert.deepEqual([await after(1), await after(1)], ['1', '0']);
});
