import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { repositoryDir } from '@quorate/harness';

/**
 * Returns a folder that `fill` has written, in this run or in an earlier one.
 * @param inputs all that the content depends on
 */
export async function cached(
  name: string,
  inputs: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const cache = resolve(process.env.QUORATE_LAB_CACHE || join(repositoryDir, '.build', 'lab'));
  const folder = join(cache, `${name}-${createHash('sha256').update(inputs).digest('hex').slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true, mode: 0o700 });
  const partial = mkdtempSync(`${folder}.partial-`);
  const remove = () => rmSync(partial, { recursive: true, force: true, maxRetries: 5 });
  process.once('exit', remove);
  try {
    chmodSync(partial, 0o755);
    await fill(partial);
    renameSync(partial, folder);
  } catch (error) {
    // Another lab may have been faster.
    if (!existsSync(folder)) throw error;
  } finally {
    process.off('exit', remove);
    remove();
  }
  return folder;
}
