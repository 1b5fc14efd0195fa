// Kills, repairs, upgrades and recovers the SQLite example under load. A node that stops by itself, such as a diverged
// node, fails the check.
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { until } from './project.mjs';
import { ids, SqliteCluster } from './sqlite-cluster.mjs';

const operations = [repair, upgrade, recoverFromBackup, recoverFromSurvivor];

/** @param {import('./project.mjs').Project} project @param {number} rounds */
export async function killDatabases(project, rounds) {
  const options = { version: 1, electionMs: 300, snapshotEvery: 100 };
  const cluster = await SqliteCluster.start(project, { name: 'sqlite-faults', noteBytes: 100, options });
  await cluster.underLoad(async () => {
    let round = 0;
    for (const [i, operation] of operations.entries()) {
      await cluster.progress(20);
      await operation(cluster);
      await cluster.verify();
      for (; round < (rounds * (i + 1)) / operations.length; round++) await killSome(cluster, round);
      await cluster.verify();
    }
  });
  await awaitComparison(cluster);
  const { size } = await cluster.verify();
  assert.equal(size, cluster.lastKey);
  return `sqlite: ${rounds} rounds, ${cluster.kills} kills, a repair, an upgrade and two recoveries; each of ${size} rows exists once on every node`;
}

/** @param {SqliteCluster} cluster @param {number} round */
async function killSome(cluster, round) {
  await cluster.progress(randomInt(10, 100));
  const first = randomInt(3);
  const victims = ids.slice(0, [1, 1, 2, 3][round % 4]).map((id) => ids[(first + id) % 3]);
  await cluster.kill(...victims);
  for (const id of victims) cluster.start(id);
  if (round % 5 !== 0) return;
  // This kill meets a node that catches up.
  await cluster.call(victims[0], 'status');
  await cluster.kill(victims[0]);
  cluster.start(victims[0]);
}

/** @param {SqliteCluster} cluster */
async function repair(cluster) {
  const id = randomInt(1, 4);
  await cluster.kill(id);
  cluster.moveDirectory(id);
  cluster.start(id, { join: true });
  await cluster.call(id, 'read');
}

/** @param {SqliteCluster} cluster */
async function upgrade(cluster) {
  /** @type {number[]} */
  let oldKeys = [];
  for (const id of ids) {
    await cluster.progress(20);
    oldKeys = [...cluster.acknowledged.keys()];
    await cluster.kill(id);
    cluster.start(id, { version: 2 });
    await cluster.call(id, 'read');
  }
  await until(async () => (await cluster.callAll('status')).every(({ version }) => version === 2));
  const newKey = ++cluster.lastKey;
  await cluster.add(newKey);
  const notes = await cluster.verify();
  const isTrimmed = (/** @type {number} */ key) => !notes.get(key)?.text.startsWith(' ');
  assert.ok(!oldKeys.some(isTrimmed), 'version 2 was used while a node had version 1');
  assert.ok(isTrimmed(newKey), 'version 1 was used after the upgrade');
}

/** @param {SqliteCluster} cluster */
async function recoverFromBackup(cluster) {
  const saved = new Set(cluster.acknowledged.keys());
  await cluster.call(randomInt(1, 4), 'backup', 'notes.backup');
  // The databases get ahead of the backup.
  await cluster.progress(20);
  await cluster.kill(...ids);
  for (const id of ids) {
    cluster.moveDirectory(id);
    cluster.start(id, { from: 'notes.backup', join: false });
  }
  await cluster.callAll('read');
  await repeatOthers(cluster, saved);
}

/** @param {SqliteCluster} cluster */
async function recoverFromSurvivor(cluster) {
  const survivor = randomInt(1, 4);
  const lost = ids.filter((id) => id !== survivor);
  const saved = new Set(cluster.acknowledged.keys());
  await cluster.call(survivor, 'read');
  await cluster.kill(...lost);
  await cluster.kill(survivor);
  const peers = { [survivor]: cluster.peers[survivor] };
  cluster.start(survivor, { from: cluster.moveDirectory(survivor), peers, join: false });
  await cluster.call(survivor, 'read');
  for (const id of lost) {
    peers[id] = cluster.peers[id];
    cluster.moveDirectory(id);
    cluster.start(id, { peers, join: true });
    await cluster.call(survivor, 'add', { id, url: peers[id] });
  }
  // The nodes share the object `peers`, so their later starts name all members.
  await repeatOthers(cluster, saved);
}

/**
 * Sends the notes again that the source of a recovery may lack. The idempotency keys continue, so no note may exist
 * twice afterwards.
 * @param {SqliteCluster} cluster
 * @param {Set<number>} saved the keys of the notes that the source must have
 */
async function repeatOthers(cluster, saved) {
  const others = [...cluster.acknowledged.keys()].filter((key) => !saved.has(key));
  while (others.length > 0) await Promise.all(others.splice(0, 50).map((key) => cluster.add(key)));
}

/** Waits until the library has compared the state of each node. @param {SqliteCluster} cluster */
async function awaitComparison(cluster) {
  // The pause between two comparisons grows with their duration under load. New processes compare after ten election
  // timeouts.
  await cluster.kill(...ids);
  for (const id of ids) cluster.start(id);
  await until(async () => {
    // If a node misses a comparison, the next comparison needs a change.
    await cluster.add(++cluster.lastKey);
    const texts = (await cluster.callAll('status')).map(({ metrics }) => metrics);
    for (const text of texts) assert.doesNotMatch(text, /comparisons_total\{outcome="undecided"\} [1-9]/);
    return texts.every((text) => /comparisons_total\{outcome="equal"\} [1-9]/.test(text));
  }, 300_000);
}
