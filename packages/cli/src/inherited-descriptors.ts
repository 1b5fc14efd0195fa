import { fstatSync, readdirSync } from 'node:fs';
import { attempt } from '@quorate/base';

/** A relaunch closes the inherited descriptors up to this one. It closes later ones only if they follow without a gap. */
const closedDescriptorMax = 16;

/**
 * Returns false only if no descriptor that a relaunch closes looks inherited. At its start, Node.js has no file,
 * directory or socket of its own open, and holds both ends of its pipes.
 */
export function mayLoseDescriptors(): boolean {
  const descriptors = attempt(() => readdirSync('/proc/self/fd').map(Number));
  if (descriptors === undefined) return true;
  const open = descriptors.map((descriptor) => ({ descriptor, stats: attempt(() => fstatSync(descriptor)) }));
  return open.some(({ descriptor, stats }) => {
    if (descriptor <= 2 || descriptor > closedDescriptorMax || stats === undefined) return false;
    if (!stats.isFIFO()) return stats.isFile() || stats.isDirectory() || stats.isSocket();
    return open.filter((other) => other.descriptor > 2 && other.stats?.ino === stats.ino).length < 2;
  });
}
