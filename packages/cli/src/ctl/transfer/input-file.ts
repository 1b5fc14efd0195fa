import { fstatSync, read } from 'node:fs';
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';
import type { Program } from '../../command-line/command.ts';

type Chunks = AsyncIterable<Uint8Array>;

const chunkBytes = 64 * 1024;
const readAt = promisify(read);

/**
 * Yields the content of a file, or of the input for `-`. A regular file passes `check` as a whole first, also if the
 * shell has opened it. A pipe can be read only once.
 */
export async function* checkedInput(program: Program, path: string, check?: (file: Chunks) => Promise<void>): Chunks {
  const file = path === '-' ? undefined : await open(path);
  try {
    const descriptor = (file ?? (program.stdin as { readonly fd?: number })).fd;
    if (check === undefined || descriptor === undefined || !fstatSync(descriptor).isFile()) {
      yield* file === undefined ? program.stdin : chunksOf(file.fd, null);
      return;
    }
    // A script may have read the start of its input already.
    let start = file === undefined ? fstatSync(descriptor).size : 0;
    if (start > 0) for await (const chunk of chunksOf(descriptor, null)) start -= chunk.length;
    await check(chunksOf(descriptor, Math.max(0, start)));
    yield* chunksOf(descriptor, Math.max(0, start));
  } finally {
    await file?.close();
  }
}

/** @param start is null for the current position of the descriptor */
async function* chunksOf(descriptor: number, start: number | null): Chunks {
  for (let position = start; ;) {
    const { buffer, bytesRead } = await readAt(descriptor, Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, position);
    if (bytesRead === 0) return;
    if (position !== null) position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
