import { openStandardStream } from './descriptor.ts';
import { openJournal } from './journal.ts';
import { LineQueue, type LineQueueOptions } from './line-queue.ts';
import { LogFile } from './log-file.ts';
import { type LogOutput, type LogRotation, queuedBytesMax } from './log-output.ts';
import { RotatingFile } from './rotating-file.ts';

/**
 * Opens an output of the log. A line is written when `write` returns, so a process that crashes loses no lines.
 * @throws the file system's error if the output cannot be opened
 */
export function openOutput(
  name: string,
  rotation: LogRotation | undefined,
  gapLine: (lines: number, reason: string) => string,
): LogOutput {
  const options = { queuedBytesMax, gapLine };
  switch (name) {
    case 'stdout':
      return new LineQueue(openStandardStream('stdout'), options);
    case 'default':
    case 'stderr':
      return new LineQueue(openStandardStream('stderr'), options);
    case 'systemd/journal':
      return openJournal();
    default:
      return new LineQueue(
        rotation === undefined ? new LogFile(name, 0o666) : new RotatingFile(name, rotation),
        options,
      );
  }
}

/**
 * Opens `stdout`, `stderr` or a file that only its owner may read. Another thread writes the lines in batches.
 * @throws the file system's error if the file cannot be opened
 */
export function openBackgroundOutput(name: string, options: LineQueueOptions): LineQueue {
  const background = name === 'stdout' || name === 'stderr' ? openStandardStream(name) : new LogFile(name, 0o600);
  return new LineQueue({ background }, options);
}
