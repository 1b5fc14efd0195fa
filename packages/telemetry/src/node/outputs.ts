import { fstatSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { attempt } from '@quorate/base';
import { checkWritableFile, tolerateClosedStderr } from '@quorate/base/node';
import { openStandardStream } from './descriptor.ts';
import { checkJournal, openJournal } from './journal.ts';
import { LineQueue, type LineQueueOptions } from './line-queue.ts';
import { LogFile } from './log-file.ts';
import { type LogOutput, type LogRotation, queuedBytesMax } from './log-output.ts';
import { RotatingFile } from './rotating-file.ts';

/** Linux follows no more symbolic links in a path. */
const linksMax = 40;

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
  const stream = name === 'default' ? 'stderr' : standardStreamOf(name);
  if (stream !== undefined) return standardOutput(stream, options);
  if (name === 'systemd/journal') return openJournal();
  const background = rotation === undefined ? new LogFile(name, 0o666) : new RotatingFile(name, rotation);
  return new LineQueue({ background }, options);
}

/**
 * Opens `stdout`, `stderr` or a file that only its owner may read. Another thread writes the lines in batches.
 * @throws the file system's error if the file cannot be opened
 */
export function openBackgroundOutput(name: string, options: LineQueueOptions): LineQueue {
  const stream = standardStreamOf(name);
  const background = stream === undefined ? new LogFile(name, 0o600) : openStandardStream(stream);
  const queue = new LineQueue({ background }, options);
  queue.stopBlocking();
  return queue;
}

/**
 * Checks an output without opening or creating it. Only the main log knows the names `default` and `systemd/journal`.
 * @throws the error that opening the output would throw
 */
export function checkOutput(
  name: string,
  { isMainLog = false, rotation }: { readonly isMainLog?: boolean; readonly rotation?: LogRotation | undefined } = {},
): void {
  if ((isMainLog && name === 'default') || standardStreamOf(name) !== undefined) return;
  if (isMainLog && name === 'systemd/journal') checkJournal();
  else checkWritableFile(name, rotation !== undefined);
}

/**
 * Returns the stream that a name or a path stands for. Opening such a path would fail for a socket. For a file, it
 * would give a second position, so that two logs overwrite each other.
 */
function standardStreamOf(name: string, linksLeft = linksMax): 'stdout' | 'stderr' | undefined {
  if (['stdout', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'].includes(name)) return 'stdout';
  if (['stderr', '/dev/stderr', '/dev/fd/2', '/proc/self/fd/2'].includes(name)) return 'stderr';
  // Images of containers often replace a log file with a link to a stream.
  const target = linksLeft > 0 ? attempt(() => resolve(realpathSync(dirname(name)), readlinkSync(name))) : undefined;
  return target === undefined ? undefined : standardStreamOf(target, linksLeft - 1);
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
