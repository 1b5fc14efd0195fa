export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** The values of a log line. The names are those of etcd (kebab-case, unit last). */
export type LogFields = Readonly<Record<string, unknown>>;

/** Writes structured log lines, one for each call. A warning that needs a person has the field `advice` or `hint`. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Returns the number of lines that the logger could not write. The metrics show this number. */
  droppedLines?(): number;
  /** A member calls this before it serves. From then on, the logger should not wait for a disk on the event loop. */
  stopBlocking?(): void;
}

/** Drops all log lines. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};
