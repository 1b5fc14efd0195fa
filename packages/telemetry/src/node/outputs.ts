import { fstatSync } from 'node:fs';
import { attempt } from '@quorate/base';
import { tolerateClosedStderr } from '@quorate/base/node';
import { openStandardStream } from './descriptor.ts';
import { openJournal } from './journal.ts';
import { LineQueue, type LineQueueOptions } from './line-queue.ts';
import { LogFile } from './log-file.ts';
import { type LogOutput, type LogRotation, queuedBytesMax } from './log-output.ts';
import { RotatingFile } from './rotating-file.ts';

/**
 * Opens an output of the log. Until `stopBlocking`, a line is written when `write` returns.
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
      return standardOutput('stdout', options);
    case 'default':
    case 'stderr':
      return standardOutput('stderr', options);
    case 'systemd/journal':
      return openJournal();
    default:
      return new LineQueue(
        { background: rotation === undefined ? new LogFile(name, 0o666) : new RotatingFile(name, rotation) },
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
  const queue = new LineQueue({ background }, options);
  queue.stopBlocking();
  return queue;
}

/** A pipe never blocks, so it always gets each line at once. */
function standardOutput(name: 'stdout' | 'stderr', options: LineQueueOptions): LineQueue {
  const target = openStandardStream(name);
  return new LineQueue(target.isFile ? { background: target } : target, options);
}

/**
 * Writes to `process.stderr`, or in the background if that stream would wait for a file. A closed pipe drops the line.
 */
export function openStandardError(): { write(line: string): void } {
  if (attempt(() => fstatSync(2).isFile())) return openBackgroundOutput('stderr', { queuedBytesMax });
  return {
    write(line) {
      tolerateClosedStderr();
      process.stderr.write(line);
    },
  };
}
