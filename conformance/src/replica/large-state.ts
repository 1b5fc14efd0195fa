import assert from 'node:assert/strict';
import { reusablePorts } from '@quorate/testing/network';
import type { LargeActions } from './nodes/large-node.ts';
import type { Project } from './project.ts';

/** The limit for the peak resident memory of a process, Node.js included, minus the bytes of the records. */
const extraMebibytesMax = 200;

/** Adds a fourth node to a cluster with a large state. */
export async function sendLargeState(project: Project, megabytes: number): Promise<string> {
  const urls = (await reusablePorts(4)).map((port) => `127.0.0.1:${port}`);
  const start = (id: number) => {
    const options = { id, peers: { ...urls.slice(0, Math.max(3, id + 1)) }, dataDir: `large-${id}`, join: id === 3 };
    return project.start<LargeActions>('large-node.ts', JSON.stringify(options));
  };
  const nodes = [start(0), start(1), start(2)] as const;
  await nodes[0].call('fill', megabytes * 1e6);
  const { term, leader } = await nodes[0].call('status');
  const [sender, receiver] = [nodes[Number(leader)] ?? assert.fail('there is no leader'), start(3)];
  const sinceMs = performance.now();
  const slowestMs = Math.round(await nodes[0].call('add', 3, urls[3] as string));
  const seconds = ((performance.now() - sinceMs) / 1000).toFixed(1);
  const [sent, received] = [await sender.call('status'), await receiver.call('status')];
  const extra = [sent, received].map(({ peakBytes, stateBytes }) => Math.round((peakBytes - stateBytes) / 2 ** 20));
  const memory = `beyond the state: sender ${extra[0]} MiB, receiver ${extra[1]} MiB`;
  const text = `${megabytes} MB reach a new node in ${seconds} s; slowest command ${slowestMs} ms; ${memory}`;
  for (const node of [...nodes, receiver])
    assert.equal((await node.call('status')).term, term, `there was an election: ${text}`);
  assert.ok(received.snapshotIndex > 0 && received.stateBytes === megabytes * 1e6, `no complete snapshot: ${text}`);
  assert.equal(await receiver.call('digest'), await sender.call('digest'));
  assert.ok(Math.max(...extra) < extraMebibytesMax, text);
  return `${text}; no election`;
}
