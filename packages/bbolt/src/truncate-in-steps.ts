import type { DiskFile } from '@quorate/base';

/**
 * The file system frees blocks in its journal, and every sync on the same disk waits for that. So one step frees only
 * this much.
 */
const stepBytes = 16 * 1024 * 1024;

/** Cuts one step off a file that is longer than `sizeBytes`, and makes that durable. */
export async function truncateStep(file: DiskFile, sizeBytes: number): Promise<void> {
  await file.truncate(Math.max(sizeBytes, file.size() - stepBytes));
  await file.datasync();
}

/**
 * Truncates a file in steps before the caller deletes it. Only the beginning of the file remains. The function never
 * rejects, because the deletion frees whatever is left.
 */
export async function freeInSteps(file: DiskFile): Promise<void> {
  try {
    while (file.size() > stepBytes) await truncateStep(file, stepBytes);
  } catch {
    // Nobody needs the content any more.
  }
}
