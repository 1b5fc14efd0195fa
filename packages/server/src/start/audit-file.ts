import type { Logger } from '@quorate/base';
import sonicBoom from 'sonic-boom';

/** Writes the lines of the audit log. */
export interface AuditFile {
  write(line: string): void;
  /** Resolves when the operating system has all lines. */
  close(): Promise<void>;
}

/** Up to this number of bytes waits for a slow disk or reader. Further lines are dropped. */
const queuedBytesMax = 16 * 1024 * 1024;

/**
 * Opens a file for appending, or `stdout` or `stderr`.
 * @throws the error of the file system if it cannot open the file
 */
export async function openAuditFile(target: string, logger: Logger): Promise<AuditFile> {
  const destination =
    target === 'stdout' ? { fd: 1 } : target === 'stderr' ? { fd: 2 } : { dest: target, append: true };
  // Writes are asynchronous, so that a slow disk does not block the event loop.
  const stream = new sonicBoom.SonicBoom({ ...destination, sync: false, mode: 0o600, maxLength: queuedBytesMax });
  if (!('fd' in destination)) {
    await new Promise<void>((resolve, reject) => {
      stream.once('ready', resolve);
      stream.once('error', reject);
    });
  }
  stream.on('error', (error: Error) => logger.error('failed to write the audit log', { error: error.message }));
  let dropped = 0;
  stream.on('drop', () => dropped++);
  // After a queued batch is written the log accepts lines again, so this reports the dropped ones.
  stream.on('drain', () => {
    if (dropped > 0) logger.error('the audit log lags behind, lines are missing', { lines: dropped });
    dropped = 0;
  });
  return {
    write: (line) => void stream.write(line),
    close: () =>
      new Promise((resolve) => {
        stream.once('close', resolve);
        stream.once('error', () => resolve());
        stream.end();
      }),
  };
}
