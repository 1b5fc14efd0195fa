import { type LogFields, type Logger, type LogLevel, silentLogger } from '@quorate/base';
import { printable } from '@quorate/infrastructure';
import type { NodeDeps } from '../library/node-context.ts';

/** Without the user's logger, problems go to standard error and details are dropped. */
export function loggersOf(id: string, user: Logger | undefined): Pick<NodeDeps, 'logger' | 'detailLogger'> {
  const write = (message: string, fields?: LogFields) =>
    process.stderr.write(
      `replica ${id}: ${printable(fields === undefined ? message : `${message} ${JSON.stringify(fields)}`)}\n`,
    );
  const logger = withoutBigints(user ?? { ...silentLogger, warn: write, error: write });
  return { logger, detailLogger: user === undefined ? silentLogger : logger };
}

/** Raft's ids are of type bigint, for which `JSON.stringify` throws. */
function withoutBigints(logger: Logger): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) => {
    if (fields === undefined) return logger[level](message);
    const entries = Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'bigint' ? value.toString(16) : value,
    ]);
    logger[level](message, Object.fromEntries(entries));
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
