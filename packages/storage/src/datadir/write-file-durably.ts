import { type Disk, parentOf } from '@quorate/base';

/** Writes a small file that nobody has open. After a crash it has its old or its new content. */
export async function writeFileDurably(disk: Disk, path: string, content: Uint8Array): Promise<void> {
  const file = await disk.open(`${path}.tmp`, { write: true, create: true });
  try {
    await file.truncate(0);
    await file.writeAndDatasync([content], 0);
  } finally {
    await file.close();
  }
  await disk.rename(file.path, path);
  await disk.syncDirectory(parentOf(disk, path));
}
