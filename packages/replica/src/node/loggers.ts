import { type LogFields, type Logger, type LogLevel, silentLogger } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import type { NodeDeps } from '../library/node-context.ts';

/** Without the user's logger, problems go to standard error and details are dropped. */
export function loggersOf(id: string, user: Logger | undefined): Pick<NodeDeps, 'logger' | 'detailLogger'> {
  const write = (message: string, fields?: LogFields) =>
    process.stderr.write(
      `replica ${id}: ${printable(fields === undefined ? message : `${message} ${JSON.stringify(fields)}`)}\n`,
    );
  const standard = { ...silentLogger, warn: write, error: write };
  const logger = guarded(user ?? standard, user === undefined ? silentLogger : guarded(standard, silentLogger));
  return { logger, detailLogger: user === undefined ? silentLogger : logger };
}

/**
 * Converts raft's ids of type bigint, for which `JSON.stringify` throws, and keeps errors of the logger out of the
 * node. A message that the logger has failed to write goes to `fallback`.
 */
function guarded(logger: Logger, fallback: Logger): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) => {
    const entries = Object.entries(fields ?? {}).map(([name, value]) => [
      name,
      typeof value === 'bigint' ? value.toString(16) : value,
    ]);
    try {
      if (fields === undefined) logger[level](message);
      else logger[level](message, Object.fromEntries(entries));
    } catch {
      fallback[level](message, fields);
    }
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
