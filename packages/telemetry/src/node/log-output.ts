import type { LogLevel } from '@quorate/base';

export type LineLevel = LogLevel | 'fatal';

/** Up to this number of bytes waits for the reader or the disk of an output. */
export const queuedBytesMax = 1024 * 1024;

export interface LogOutput {
  readonly droppedLines: number;
  /** Writes a line, which includes its line break. */
  write(line: string, level: LineLevel): void;
  /** Resolves when all lines have left this process, or when the reader takes too long. */
  flush(): Promise<void>;
  /** Leaves the further writes to a file to another thread. */
  stopBlocking?(): void;
}

/** Configures when the logger rotates a log file, and which of the rotated files it keeps. */
export interface LogRotation {
  readonly sizeMegabytesMax: number;
  /** The maximum age of a rotated file; 0 means no limit. */
  readonly ageDaysMax: number;
  /** The maximum number of rotated files; 0 means no limit. */
  readonly backupsMax: number;
  /** Uses the local time in the names of rotated files. The default is UTC. */
  readonly inLocalTime: boolean;
  readonly compresses: boolean;
}
