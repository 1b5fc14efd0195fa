import { accessSync, closeSync, constants, opendirSync, openSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

// These functions predict whether a write would fail. They change nothing.

/**
 * Checks that this process could create files in a folder.
 * @param createsFolder the caller would create a missing folder and its parents
 * @throws the error of the file system
 */
export function checkWritableFolder(path: string, createsFolder = true): void {
  try {
    // This reports ENOTDIR. A real folder is not opened, because it may be writable without being readable.
    if (!statSync(path).isDirectory()) opendirSync(path).closeSync();
    accessSync(path, constants.W_OK | constants.X_OK);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (!isMissing || !createsFolder || dirname(path) === path) throw error;
    checkWritableFolder(dirname(path));
  }
}

/**
 * Checks that this process could write a file, or create it.
 * @param createsFolder the caller would create a missing folder and its parents
 * @throws the error of the file system
 */
export function checkWritableFile(path: string, createsFolder = false): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) {
    try {
      checkWritableFolder(dirname(path), createsFolder);
      return;
    } catch (error) {
      throw Object.assign(error as Error, { path });
    }
  }
  // The reader of a named pipe would see the end of its input when the pipe is closed again.
  if (found.isFIFO()) accessSync(path, constants.W_OK);
  else closeSync(openSync(path, constants.O_WRONLY | constants.O_APPEND));
}
