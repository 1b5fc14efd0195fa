import { boundedText, type LogFields, type Logger, messageOf } from '@quorate/base';
import { consoleLine, jsonLine, type LogLine, textLengthMax } from './line-format.ts';
import type { LineLevel, LogRotation } from './log-output.ts';
import { openOutput } from './outputs.ts';
import { LogSampler } from './sampler.ts';
import { withSourcePositions } from './source-positions.ts';
import { terminalLine } from './terminal-line.ts';

/** The options of `createLogger`. */
export interface LoggerOptions {
  readonly level: string;
  /** `terminal` is a short format for people who read the log in a terminal. */
  readonly format: 'json' | 'console' | 'terminal';
  /** `default`, `stderr`, `stdout`, `systemd/journal` or file paths. */
  readonly outputs: readonly string[];
  /** The rotation of the log file, if one of the outputs is a file. */
  readonly rotation?: LogRotation;
}

/** The logger of a program, which can also log that the program ends. */
export interface ProgramLogger extends Logger {
  /** Logs the message. The caller ends the program. */
  fatal(message: string, fields?: LogFields): void;
  /**
   * Resolves when all log lines have been written to their outputs, or after a second in which an output took nothing.
   */
  flush(): Promise<void>;
}

/** A longer line loses its fields. */
const lineLengthMax = 128 * 1024;

const order: Readonly<Record<string, number>> = { debug: 0, info: 1, warn: 2, error: 3, dpanic: 4, panic: 5, fatal: 6 };

const lineFormats: Readonly<Record<LoggerOptions['format'], (line: LogLine) => string>> = {
  json: jsonLine,
  console: consoleLine,
  // This also respects the environment variables NO_COLOR and FORCE_COLOR.
  terminal: (line) => terminalLine(line, process.stderr.isTTY && process.stderr.hasColors()),
};

/**
 * Creates a logger that writes JSON lines (or tab-separated columns) with etcd's field names: level, ts, caller, msg,
 * then the fields, and a stack trace for errors. If more than 100 lines in one second have the same message, the logger
 * writes only a sample of the further lines. The logger never throws or waits for a reader. It drops the lines that it
 * cannot write, and reports their number when the output works again.
 * @param callerName the value of the field `caller`, instead of the position in the source code
 * @throws RangeError for an unknown level, and the file system's errors for outputs that cannot be opened
 */
export function createLogger(options: LoggerOptions, callerName?: string): ProgramLogger {
  const threshold = order[options.level];
  if (threshold === undefined) throw new RangeError(`unrecognized level: "${options.level}"`);
  const names = options.outputs.length === 0 ? ['default'] : [...new Set(options.outputs)];
  const sampler = new LogSampler();
  const format = (line: LogLine) => formatBounded(lineFormats[options.format], line);
  const gapLine = (lines: number, error: string) => {
    const caller = callerName ?? 'telemetry';
    return format({
      level: 'warn',
      now: new Date(),
      caller,
      message: 'log lines are missing',
      fields: { lines, error },
    });
  };
  const outputs = names.map((name) => openOutput(name, options.rotation, gapLine));
  const writer = (level: LineLevel) => {
    const write = (message: string, fields?: LogFields): void => {
      if ((order[level] as number) < threshold) return;
      const now = new Date();
      if (!sampler.allows(level, message, now.getTime())) return;
      const { caller, stack } = callSite(write, level);
      const line = format({ level, now, caller: callerName ?? caller, message, fields, stack });
      for (const output of outputs) output.write(line, level);
    };
    return write;
  };
  return {
    debug: writer('debug'),
    info: writer('info'),
    warn: writer('warn'),
    error: writer('error'),
    fatal: writer('fatal'),
    droppedLines: () => outputs.reduce((sum, output) => sum + output.droppedLines, 0),
    stopBlocking: () => {
      for (const output of outputs) output.stopBlocking?.();
    },
    flush: async () => {
      for (const output of outputs) await output.flush();
    },
  };
}

/** Formats a line. If its fields are too long or cannot be formatted, the line says so instead. */
function formatBounded(format: (line: LogLine) => string, given: LogLine): string {
  const line = { ...given, message: boundedText(String(given.message), textLengthMax) };
  let problem = 'they are too long';
  try {
    const text = format(line);
    if (text.length <= lineLengthMax) return text;
  } catch (error) {
    problem = messageOf(error);
  }
  return format({ ...line, fields: { 'fields-omitted': problem } });
}

/** Returns the position of the call of `write` as `folder/file.ts:line`, and for errors the whole stack trace. */
function callSite(write: unknown, level: LineLevel): { readonly caller: string; readonly stack?: string } {
  const isBad = level === 'error' || level === 'fatal';
  const holder: { stack?: string } = {};
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = isBad ? 20 : 1;
  Error.captureStackTrace(holder, write as () => void);
  Error.stackTraceLimit = limit;
  const [, ...frames] = withSourcePositions(holder.stack ?? '').split('\n');
  const place = /([^/\\]+)(?:[/\\](?:src|dist))?([/\\][^/\\:]+:\d+)(?::\d+)?\)?$/.exec(frames[0] ?? '');
  const caller = place === null ? 'unknown' : `${place[1]}${place[2]}`;
  return isBad ? { caller, stack: frames.map((frame) => frame.trim()).join('\n') } : { caller };
}
