// Adds a fourth node to a cluster with a large state.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../packages/testing/dist/network/ports.js';

/**
 * The limit for the peak resident memory of a process in its whole life, Node.js included, minus the bytes of the
 * records.
 */
const extraMebibytesMax = 200;

/** @param {import('./project.mjs').Project} project @param {number} megabytes */
export async function sendLargeState(project, megabytes) {
  cpSync(new URL('large-node.mjs', import.meta.url), join(project.folder, 'large-node.mjs'));
  const urls = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const start = (/** @type {number} */ id) => {
    const peers = { ...urls.slice(0, Math.max(3, id + 1)) };
    const child = project.start(
      'large-node.mjs',
      JSON.stringify({ id, peers, dataDir: `large-${id}`, join: id === 3 }),
    );
    return async (/** @type {unknown[]} */ ...call) => {
      child.send(call);
      return (await once(child, 'message'))[0][0];
    };
  };
  const nodes = [0, 1, 2].map(start);
  await nodes[0]('fill', megabytes * 1e6);
  const { term, leader } = await nodes[0]('status');
  nodes.push(start(3));
  const sinceMs = performance.now();
  const slowestMs = await nodes[0]('add', { id: 3, url: urls[3] });
  const seconds = (performance.now() - sinceMs) / 1000;
  const statuses = await Promise.all(nodes.map((node) => node('status')));
  const [sender, receiver] = [statuses[leader], statuses[3]].map((each) =>
    Math.round((each.peakBytes - each.stateBytes) / 2 ** 20),
  );
  const text = `${megabytes} MB reach a new node in ${seconds.toFixed(1)} s; slowest command ${Math.round(slowestMs)} ms; beyond the state: sender ${sender} MiB, receiver ${receiver} MiB`;
  assert.ok(
    statuses.every((status) => status.term === term),
    `there was an election: ${text}`,
  );
  assert.ok(statuses[3].snapshotIndex > 0 && statuses[3].stateBytes === megabytes * 1e6);
  assert.equal(await nodes[3]('digest'), await nodes[leader]('digest'));
  assert.ok(Math.max(sender, receiver) < extraMebibytesMax, text);
  return `${text}; no election`;
}
