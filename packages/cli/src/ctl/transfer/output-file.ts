import { lstat, open, rename, rm } from 'node:fs/promises';

/**
 * Writes a file that only its owner can read. It replaces an earlier file only when it is complete, so that a failed backup leaves the last one.
 * Devices, pipes and links, such as /dev/stdout, are written directly.
 */
export async function writeOutputFile(path: string, texts: AsyncIterable<string>): Promise<void> {
  const existing = await lstat(path).catch(() => undefined);
  const isDirect = existing !== undefined && !existing.isFile();
  const written = isDirect ? path : `${path}.part`;
  const file = await open(written, 'w', 0o600);
  try {
    for await (const text of texts) await file.writeFile(text);
    if (isDirect) return;
    await file.sync();
    await rename(written, path);
  } finally {
    await file.close();
    if (!isDirect) await rm(written, { force: true });
  }
}
