import { type LogFields, type Logger, type LogLevel, silentLogger } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import type { NodeDeps } from '../library/node-context.ts';

/** Without the user's logger, problems go to standard error and details are dropped. */
export function loggersOf(id: string, user: Logger | undefined): Pick<NodeDeps, 'logger' | 'detailLogger'> {
  const write = (message: string, fields?: LogFields) =>
    process.stderr.write(
      `replica ${id}: ${printable(fields === undefined ? message : `${message} ${JSON.stringify(fields)}`)}\n`,
    );
  const logger = guarded(user ?? { ...silentLogger, warn: write, error: write });
  return { logger, detailLogger: user === undefined ? silentLogger : logger };
}

/**
 * Converts raft's ids of type bigint, for which `JSON.stringify` throws, and keeps errors of the logger out of the
 * node.
 */
function guarded(logger: Logger): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) => {
    const entries = Object.entries(fields ?? {}).map(([name, value]) => [
      name,
      typeof value === 'bigint' ? value.toString(16) : value,
    ]);
    try {
      if (fields === undefined) logger[level](message);
      else logger[level](message, Object.fromEntries(entries));
    } catch {
      // There is no other place to report it.
    }
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
