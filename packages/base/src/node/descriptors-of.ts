import fs from 'node:fs';

/** Windows lists no descriptors, but its C runtime has no more than this number. */
const descriptorsMax = 8192;

/**
 * Returns all descriptors by which this process has the same file open. Unlike a table in a module, the result includes
 * other threads, and the copies of the module that a hot reload creates.
 */
export function descriptorsOf(fd: number): number[] {
  const { dev, ino } = fs.fstatSync(fd, { bigint: true });
  return possibleDescriptors().filter((other) => {
    try {
      const stats = fs.fstatSync(other, { bigint: true });
      return stats.dev === dev && stats.ino === ino;
    } catch {
      // The descriptor is not open.
      return false;
    }
  });
}

function possibleDescriptors(): number[] {
  try {
    return fs.readdirSync('/dev/fd').map(Number);
  } catch {
    return Array.from({ length: descriptorsMax }, (_, fd) => fd);
  }
}
