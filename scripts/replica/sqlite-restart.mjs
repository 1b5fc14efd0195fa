// Measures the restart of a node of the SQLite example that has a large database and a long log.
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { until } from './project.mjs';
import { ids, SqliteCluster } from './sqlite-cluster.mjs';

const noteBytes = 50_000;
/** A smaller run shares its machine with other tests, so it only reports its time. */
const goal = { megabytes: 1000, seconds: 3 };

/** @param {import('./project.mjs').Project} project @param {number} megabytes */
export async function restartLargeDatabase(project, megabytes) {
  const cluster = await SqliteCluster.start(project, { name: 'sqlite-restart', noteBytes, options: { version: 2 } });
  const filledBytes = () => cluster.acknowledged.size * noteBytes;
  const id = await cluster.underLoad(async () => {
    await until(() => filledBytes() >= megabytes * 1e6, Number.POSITIVE_INFINITY);
    // The time of a leader would include an election.
    const follower = ids[(await cluster.callAll('status')).findIndex(({ role }) => role === 'follower')];
    // The log is longest shortly before the next snapshot is complete.
    await until(() => {
      const { savedBytes, partialBytes } = snapshotSizes(cluster, follower);
      return partialBytes > savedBytes;
    }, Number.POSITIVE_INFINITY);
    await cluster.kill(follower);
    return follower;
  });
  const logBytes = filledBytes() - snapshotSizes(cluster, id).savedBytes;
  const lastNote = `/${cluster.acknowledged.get(cluster.lastKey)}`;
  const sinceMs = performance.now();
  cluster.start(id);
  await until(async () => (await cluster.request(id, lastNote))?.status === 200);
  const seconds = (performance.now() - sinceMs) / 1000;
  const text = `sqlite: with ${Math.round(filledBytes() / 1e6)} MB, of which ${Math.round(logBytes / 1e6)} MB are in the log, a killed follower serves ${seconds.toFixed(1)} s after its start`;
  assert.equal((await cluster.call(id, 'status')).restores, 0, `the node has restored a snapshot: ${text}`);
  await cluster.verify();
  assert.ok(megabytes < goal.megabytes || seconds <= goal.seconds, text);
  return text;
}

/**
 * Returns the sizes of the last snapshot of a node and of the snapshot that it is writing.
 * @param {SqliteCluster} cluster
 * @param {number} id
 */
function snapshotSizes(cluster, id) {
  const folder = join(cluster.folder, `notes-${id}`, 'replica', 'snap');
  const names = readdirSync(folder);
  const largest = (/** @type {RegExp} */ pattern) =>
    Math.max(
      0,
      ...names
        .filter((name) => pattern.test(name))
        .map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    );
  return { savedBytes: largest(/\.snap\.db$/), partialBytes: largest(/tmp/) };
}
