import { nextBelow, type Random } from '@quorate/base';
import { sourceOf } from '@quorate/simulated-io';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';

/** The time until the node restarts. */
const downMs = 50;
/** The maximum number of draws for a byte that is not zero: most of the file may be free pages. */
const drawsMax = 50;

/**
 * Returns whether a node may lose data: only one at a time, in a cluster of at least three members that are all
 * running, because the others must still have the data.
 */
export function mayCorrupt({ nodes, corruptedNodes }: SimulatedCluster): boolean {
  return nodes.length >= 3 && corruptedNodes.size === 0 && nodes.every(({ isServing }) => isServing);
}

/** Inverts bits of a log segment or a snapshot file while the node is down. */
export async function corruptFile(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  bits: number,
  seed: number,
): Promise<void> {
  if (!mayCorrupt(cluster)) return;
  cluster.corruptedNodes.add(node);
  cluster.stopNode(node);
  node.recover('process');
  const random = sourceOf(seed, `rot ${node.name} ${node.processNumber}`);
  const { disk } = node.disk;
  const files: string[] = [];
  for (const [folder, ending] of [
    ['wal', '.wal'],
    ['snap', '.snap'],
  ] as const) {
    const path = `${node.name}.etcd/member/${folder}`;
    for (const name of await disk.list(path)) if (name.endsWith(ending)) files.push(`${path}/${name}`);
  }
  const path = files[nextBelow(random, files.length)] as string;
  const { length } = await disk.readFile(path);
  invertBits(cluster, node, path, random, bits, () => (length > 0 ? nextBelow(random, length) : undefined));
  await restartLater(cluster, node);
}

/** Inverts bits of a database without checksums while the node is down. The node is suspect from then on. */
export async function corruptDatabase(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  bits: number,
  seed: number,
): Promise<void> {
  cluster.markSuspect(node);
  cluster.stopNode(node);
  node.recover('process');
  const random = sourceOf(seed, `rot database ${node.name} ${node.processNumber}`);
  const path = databaseOf(node);
  // On Windows the database has another name for a moment while it is replaced.
  const bytes = (await node.disk.disk.exists(path)) ? await node.disk.disk.readFile(path) : new Uint8Array(1);
  if (bytes.length > 1) removeStamps(node);
  invertBits(cluster, node, path, random, bits, () => {
    for (let draws = 0; draws < drawsMax; draws++) {
      const position = nextBelow(random, bytes.length);
      if (bytes[position] !== 0) return position;
    }
    return undefined;
  });
  await restartLater(cluster, node);
}

/**
 * Restarts the node, unless an administrator has meanwhile replaced its member, which the cluster does not know yet.
 */
async function restartLater(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  await cluster.scheduler.delay(downMs);
  if (cluster.corruptedNodes.has(node)) cluster.startNode(node);
}

export function databaseOf({ name }: SimulatedNode): string {
  return `${name}.etcd/member/snap/db`;
}

/** Makes the database look as if etcd had written its last commits, so that no checksum shows damage. */
export function removeStamps(node: SimulatedNode): void {
  for (const page of [0, 4096]) node.disk.disk.damage(databaseOf(node), page + 80, new Uint8Array(24));
}

function invertBits(
  { trace }: SimulatedCluster,
  node: SimulatedNode,
  path: string,
  random: Random,
  bits: number,
  draw: () => number | undefined,
): void {
  for (let i = 0; i < bits; i++) {
    const position = draw();
    if (position === undefined) continue;
    node.disk.disk.rot(path, position, 1 << nextBelow(random, 8));
    trace.add(node.name, `corrupt byte in ${path} at ${position}`);
  }
}
