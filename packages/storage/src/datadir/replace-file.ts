import { type Disk, parentOf } from '@quorate/base';

/**
 * Renames a file over another one of its directory, which may be open, and makes that durable. Windows cannot do that
 * in one step, so there the old file first becomes `NAME.replaced.NUMBER`. The number is needed because a deleted file
 * may keep its name until it is closed.
 */
export async function replaceFile(disk: Disk, from: string, to: string): Promise<void> {
  const movesAside = disk.isWindows === true && (await disk.exists(to));
  if (movesAside) await disk.rename(to, asidePath(to, Math.max(0, ...(await asideNumbers(disk, to))) + 1));
  await disk.rename(from, to);
  await disk.syncDirectory(parentOf(disk, to));
  if (movesAside) await recoverReplacedFile(disk, to);
}

/**
 * Brings the old file back if a crash came between the two renames of {@link replaceFile}, and otherwise deletes it.
 */
export async function recoverReplacedFile(disk: Disk, path: string): Promise<void> {
  const directory = parentOf(disk, path);
  if (disk.isWindows !== true || !(await disk.exists(directory))) return;
  const numbers = await asideNumbers(disk, path);
  if (numbers.length > 0 && !(await disk.exists(path))) {
    await disk.rename(asidePath(path, numbers.pop() as number), path);
    await disk.syncDirectory(directory);
  }
  // The next call tries again.
  for (const number of numbers) await disk.remove(asidePath(path, number)).catch(() => undefined);
}

const asidePath = (path: string, number: number): string => `${path}.replaced.${number}`;

async function asideNumbers(disk: Disk, path: string): Promise<number[]> {
  const prefix = `${path.split(/[/\\]/).at(-1)}.replaced.`;
  const names = (await disk.list(parentOf(disk, path))).filter((name) => name.startsWith(prefix));
  return names
    .map((name) => Number(name.slice(prefix.length)))
    .filter(Number.isInteger)
    .sort((a, b) => a - b);
}
