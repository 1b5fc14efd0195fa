import { type InspectedFile, nextBelow, type Random } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { pageBytes, usedPages } from './database-hits.ts';
import type { DiskCluster } from './disk-cluster.ts';
import type { Files } from './verdict.ts';

const sectorBytes = 512;

/** Returns all files of a member. */
export function filesOf({ name, disk: { disk } }: SimulatedNode): Files {
  return new Map(['', '/snap', '/wal'].flatMap((folder) => [...disk.inspect(`${name}.etcd/member${folder}`)]));
}

/** The end of the paths of the files that a fault hits. */
export type Target = '/db' | '.wal' | '/db.checksums' | '.snap' | '.instance';

export const drawTarget = (random: Random): Target =>
  pick(random, ['/db', '/db', '/db', '/db', '.wal', '.wal', '.wal', '/db.checksums', '.snap', '.instance'] as const);

/**
 * Flips a bit, zeroes a block, copies another block over it, or cuts the file short.
 * @param sparesCache the system keeps the right bytes in its cache
 */
export function damageFile(disks: DiskCluster, node: SimulatedNode, target: Target, sparesCache = false): void {
  const { random, cluster } = disks;
  const files = [...filesOf(node)].filter(([, { stored }]) => stored.length > 0);
  const candidates = files.filter(([path]) => path.endsWith(target));
  if (candidates.length === 0) return;
  const [path, file] = pick(random, candidates);
  const position = drawPosition(random, file, target);
  const blockBytes = pick(random, [sectorBytes, pageBytes]);
  const start = position - (position % blockBytes);
  const kind = pick(random, [
    'bit',
    'bit',
    'bit',
    'zeros',
    'zeros',
    'misplaced block',
    'misplaced block',
    ...(node.isAlive ? [] : ['cut']),
  ]);
  const { disk } = node.disk;
  if (kind === 'bit')
    disk.damage(path, position, Uint8Array.of((file.stored[position] ?? 0) ^ (1 << nextBelow(random, 8))), sparesCache);
  else if (kind === 'zeros') disk.damage(path, start, new Uint8Array(blockBytes), sparesCache);
  else if (kind === 'cut') disk.cut(path, start);
  else {
    const [, source] = pick(random, chance(random, 0.8) ? candidates : files);
    const from = Math.floor(drawPosition(random, source, undefined) / blockBytes) * blockBytes;
    disk.damage(path, start, source.stored.slice(from, from + blockBytes), sparesCache);
  }
  cluster.trace.add(node.name, `damage: ${kind} in ${path} at ${position}, blocks of ${blockBytes}`);
  disks.count(`fault: ${kind}`);
}

/** Prefers the bytes that matter: most of a file may be free pages or zeros. */
function drawPosition(random: Random, { written }: InspectedFile, target: Target | undefined): number {
  if (target === '/db' && chance(random, 0.15)) return nextBelow(random, 2) * pageBytes + nextBelow(random, 104);
  const pages = target === '/db' && chance(random, 0.8) ? usedPages(written) : [];
  const draw = () =>
    pages.length > 0
      ? pick(random, pages) * pageBytes + nextBelow(random, pageBytes)
      : nextBelow(random, Math.max(1, written.length));
  let position = draw();
  for (let draws = chance(random, 0.9) ? 30 : 0; draws > 0 && written[position] === 0; draws--) position = draw();
  return position;
}

/** Makes the disk lose one of the next writes to a file, or put that write into another place. */
export function misplaceWrite(disks: DiskCluster, node: SimulatedNode, onFault: () => void): void {
  const { random } = disks;
  const isLost = chance(random, 0.6);
  const byBytes = isLost
    ? Number.MAX_SAFE_INTEGER
    : pick(random, [-8, -2, -1, 1, 2]) * pick(random, [sectorBytes, pageBytes]);
  const beforeFault = () => {
    disks.count(isLost ? 'fault: lost write' : 'fault: misplaced write');
    onFault();
    return true;
  };
  const pathSuffix = pick(random, ['/db', '/db', '/db.checksums', undefined, undefined]);
  node.disk.plannedFaults.push({
    operation: 'write',
    pathSuffix,
    skip: nextBelow(random, 4),
    fault: { byBytes },
    beforeFault,
  });
}
