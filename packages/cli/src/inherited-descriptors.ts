import { constants, lstatSync, readdirSync, readlinkSync } from 'node:fs';
import { attempt } from '@quorate/base';

/** A relaunch closes inherited descriptors up to this one, and later ones only if they follow without a gap. */
const closedDescriptorMax = 16;

interface Descriptor {
  readonly number: number;
  readonly target: string;
  readonly isWritable: boolean;
}

function describe(name: string): Descriptor {
  const link = `/proc/self/fd/${name}`;
  const isWritable = (lstatSync(link).mode & constants.S_IWUSR) !== 0;
  return { number: Number(name), target: readlinkSync(link), isWritable };
}

/** At its start, Node.js opens only the objects of its event loops, `/dev/null`, and both ends of some pipes. */
function isOfNode({ target, isWritable }: Descriptor, all: readonly Descriptor[]): boolean {
  if (!target.startsWith('pipe:')) return target.startsWith('anon_inode:') || target === '/dev/null';
  return all.some((other) => other.target === target && other.isWritable !== isWritable);
}

/** Returns false only if a relaunch would close nothing but the descriptors of Node.js. */
export function mayLoseDescriptors(): boolean {
  const names = attempt(() => readdirSync('/proc/self/fd'));
  if (names === undefined) return true;
  // The descriptor that has read the directory is closed by now.
  const all = names.flatMap((name) => attempt(() => describe(name)) ?? []).filter(({ number }) => number > 2);
  return all.some((one) => one.number <= closedDescriptorMax && !isOfNode(one, all));
}
