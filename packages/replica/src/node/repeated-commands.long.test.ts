import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { hasRole, listCluster } from './testing/list-cluster.ts';

const portOf = (url: string) => Number(url.split(':')[1]);

/**
 * Listens at the URL of a node, whose messages travel in its responses. From the first copy of `text` on, the proxy
 * keeps them until it has the second copy. It then delivers both and closes the connection.
 * @returns a function that tells whether this has happened
 */
async function delayUntilRepeated(t: TestContext, url: string, nodeUrl: string, text: string) {
  const sockets = new Set<Socket>();
  let isRepeated = false;
  const proxy = createServer((peer) => {
    const node = connect(portOf(nodeUrl), '127.0.0.1');
    for (const socket of [peer, node]) sockets.add(socket.on('error', () => {}));
    node.on('close', () => peer.end());
    peer.on('close', () => node.destroy()).pipe(node);
    let kept = Buffer.alloc(0);
    node.on('data', (data: Buffer) => {
      kept = Buffer.concat([kept, data]);
      const copies = isRepeated ? 0 : kept.toString('latin1').split(text).length - 1;
      if (copies === 1) return;
      peer.write(kept);
      kept = Buffer.alloc(0);
      if (copies === 0) return;
      isRepeated = true;
      node.destroy();
    });
  });
  await once(proxy.listen(portOf(url), '127.0.0.1'), 'listening');
  t.after(() => {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  });
  return () => isRepeated;
}

test('a command that reaches the leader twice is applied once', async (t) => {
  const { peers, spareUrl, start } = await listCluster(t, 3);
  const isRepeated = await delayUntilRepeated(t, peers[3] as string, spareUrl, 'delayed');
  const nodes = await Promise.all([start(1), start(2), start(3, { listen: spareUrl })]);
  const [leader, , follower] = nodes;
  await leader.transferLeadership('1');
  await hasRole(leader, 'leader');
  await follower.propose('first');
  assert.equal(await follower.propose('delayed'), 2);
  assert.ok(isRepeated());
  assert.equal(await follower.propose('last'), 3);
  for (const node of nodes) assert.deepEqual(await node.list(), ['first', 'delayed', 'last']);
});
