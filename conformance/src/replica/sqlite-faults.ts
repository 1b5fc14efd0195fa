import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { drawVictims, ids } from './examples.ts';
import type { Project } from './project.ts';
import { SqliteCluster } from './sqlite-cluster.ts';

const operations = [repair, upgrade, recoverFromBackup, recoverFromSurvivor];

/** Kills, repairs, upgrades and recovers the example under load. A diverged node stops, which fails the scenario. */
export async function killDatabases(project: Project, rounds: number): Promise<string> {
  const cluster = await new SqliteCluster(project, 100).found({ version: 1, electionMs: 300, snapshotEvery: 100 });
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
  return `${rounds} rounds, ${cluster.kills} kills, a repair, an upgrade and two recoveries; each of ${size} rows exists once on every node`;
}

async function killSome(cluster: SqliteCluster, round: number): Promise<void> {
  await cluster.progress(randomInt(10, 100));
  const victims = drawVictims(round);
  await cluster.kill(...victims);
  for (const id of victims) cluster.start(id);
  if (round % 5 !== 0) return;
  // This kill meets a node that catches up.
  await cluster.node(victims[0]).call('status');
  await cluster.kill(victims[0]);
  cluster.start(victims[0]);
}

async function repair(cluster: SqliteCluster): Promise<void> {
  const id = randomInt(1, 4);
  await cluster.kill(id);
  cluster.moveDirectory(id);
  await cluster.start(id, { join: true }).call('read');
}

async function upgrade(cluster: SqliteCluster): Promise<void> {
  let oldKeys: number[] = [];
  for (const id of ids) {
    await cluster.progress(20);
    oldKeys = [...cluster.acknowledged.keys()];
    await cluster.kill(id);
    await cluster.start(id, { version: 2 }).call('read');
  }
  await cluster.project.until('version 2', async () =>
    (await cluster.statuses()).every(({ version }) => version === 2),
  );
  const newKey = ++cluster.lastKey;
  await cluster.add(newKey);
  const notes = await cluster.verify();
  const isTrimmed = (key: number) => !notes.get(key)?.text.startsWith(' ');
  assert.ok(!oldKeys.some(isTrimmed), 'version 2 was used while a node had version 1');
  assert.ok(isTrimmed(newKey), 'version 1 was used after the upgrade');
}

async function recoverFromBackup(cluster: SqliteCluster): Promise<void> {
  const saved = new Set(cluster.acknowledged.keys());
  await cluster.node(randomInt(1, 4)).call('backup', 'notes.backup');
  // The databases get ahead of the backup.
  await cluster.progress(20);
  await cluster.kill(...ids);
  for (const id of ids) cluster.moveDirectory(id);
  await Promise.all(ids.map((id) => cluster.start(id, { from: 'notes.backup', join: false }).call('read')));
  await repeatOthers(cluster, saved);
}

async function recoverFromSurvivor(cluster: SqliteCluster): Promise<void> {
  const survivor = randomInt(1, 4);
  const lost = ids.filter((id) => id !== survivor);
  const saved = new Set(cluster.acknowledged.keys());
  await cluster.node(survivor).call('read');
  await cluster.kill(...lost);
  await cluster.kill(survivor);
  // The nodes share this object, so their later starts name all members.
  const peers = { [survivor]: cluster.peerUrl(survivor) };
  await cluster.start(survivor, { from: cluster.moveDirectory(survivor), peers, join: false }).call('read');
  for (const id of lost) {
    peers[id] = cluster.peerUrl(id);
    cluster.moveDirectory(id);
    cluster.removeDatabase(id);
    cluster.start(id, { peers, join: true });
    await cluster.node(survivor).call('add', id, cluster.peerUrl(id));
  }
  await repeatOthers(cluster, saved);
}

/** Repeats the notes that the source of a recovery may lack. They keep their keys, so no note may exist twice. */
async function repeatOthers(cluster: SqliteCluster, saved: ReadonlySet<number>): Promise<void> {
  const others = [...cluster.acknowledged.keys()].filter((key) => !saved.has(key));
  while (others.length > 0) await Promise.all(others.splice(0, 50).map((key) => cluster.add(key)));
}

/** Waits until the library has compared the state of each node. */
async function awaitComparison(cluster: SqliteCluster): Promise<void> {
  // Load lengthens the pause between two comparisons, but new processes compare after ten election timeouts.
  await cluster.kill(...ids);
  for (const id of ids) cluster.start(id);
  const areEqual = async () => {
    // If a node misses a comparison, the next comparison needs a change.
    await cluster.add();
    const texts = (await cluster.statuses()).map(({ metrics }) => metrics);
    for (const text of texts) assert.doesNotMatch(text, /comparisons_total\{outcome="undecided"\} [1-9]/);
    return texts.every((text) => /comparisons_total\{outcome="equal"\} [1-9]/.test(text));
  };
  await cluster.project.until('a comparison of the states', areEqual, 300_000);
}
