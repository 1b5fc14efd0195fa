import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { listenOnLoopback } from '../testing/servers.ts';
import { connectedMembers } from './metrics.ts';

test('the metrics name the connected members, and other responses name none', async (t) => {
  const metrics = [
    'etcd_network_active_peers{Local="a",Remote="b"} 1',
    'etcd_network_active_peers{Local="a",Remote="c"} 0',
    'quorate_network_peer_not_working{To="b"} 1',
    'etcd_server_id{server_id="a"} 1\n',
  ].join('\n');
  const bodies = [metrics, 'not found', metrics.padEnd(17 * 1024 * 1024)];
  const server = createServer((_, response) =>
    bodies.length > 0 ? response.end(bodies.shift()) : response.write(metrics),
  );
  const port = await listenOnLoopback(t, server);
  const read = (timeoutMs = 20_000) => connectedMembers(`127.0.0.1:${port}`, undefined, timeoutMs);
  assert.deepEqual(await read(), { connected: new Set([0xan, 0xbn]), notWorking: new Set([0xbn]) });
  assert.equal(await read(), undefined, 'no metrics');
  assert.equal(await read(), undefined, 'too long');
  assert.equal(await read(50), undefined, 'unfinished');
});
