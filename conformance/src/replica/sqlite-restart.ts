import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Project } from './project.ts';
import { SqliteCluster } from './sqlite-cluster.ts';

const noteBytes = 50_000;
/** A smaller run shares its machine with other tests, so it only reports its time. */
const goal = { megabytes: 1000, seconds: 3 };
const [savedSnapshot, partialSnapshot] = [/\.snap\.db$/, /^tmp\d/];

/** Measures the restart of a node of the SQLite example that has a large database and a long log. */
export async function restartLargeDatabase(project: Project, megabytes: number): Promise<string> {
  const cluster = await new SqliteCluster(project, noteBytes).found({ version: 2 });
  const sizeOf = (id: number, pattern: RegExp) => {
    const folder = join(project.directory, `notes-${id}/replica/snap`);
    const names = readdirSync(folder).filter((name) => pattern.test(name));
    return Math.max(0, ...names.map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0));
  };
  const id = await cluster.underLoad(async () => {
    await cluster.progress((megabytes * 1e6) / noteBytes, Infinity);
    // The time of a leader would include an election.
    const follower = 1 + (await cluster.statuses()).findIndex(({ role }) => role === 'follower');
    // The log is longest shortly before the next snapshot is complete.
    const isLogLong = () => sizeOf(follower, partialSnapshot) > sizeOf(follower, savedSnapshot);
    await project.until('the end of a snapshot', isLogLong, Infinity);
    await cluster.kill(follower);
    return follower;
  });
  // Real nodes have machines of their own, so the snapshots of the others must not take the disk and the processors.
  const isQuiet = () => [1, 2, 3].every((other) => other === id || sizeOf(other, partialSnapshot) === 0);
  await project.until('the snapshots of the other nodes', isQuiet, Infinity);
  const filledBytes = cluster.acknowledged.size * noteBytes;
  const [filled, inLog] = [filledBytes, filledBytes - sizeOf(id, savedSnapshot)].map((bytes) =>
    Math.round(bytes / 1e6),
  );
  const lastNote = `/${cluster.acknowledged.get(cluster.lastKey)}`;
  const sinceMs = performance.now();
  const node = cluster.start(id);
  await project.until('the last note', async () => (await cluster.request(id, lastNote))?.status === 200);
  const seconds = (performance.now() - sinceMs) / 1000;
  const text = `with ${filled} MB, of which ${inLog} MB are in the log, a killed follower serves ${seconds.toFixed(1)} s after its start`;
  assert.equal((await node.call('status')).restores, 0, `the node has restored a snapshot: ${text}`);
  await cluster.verify();
  assert.ok(megabytes < goal.megabytes || seconds <= goal.seconds, text);
  return text;
}
