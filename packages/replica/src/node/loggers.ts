import { type LogFields, type Logger, type LogLevel, silentLogger } from '@quorate/base';
import { tolerateClosedStderr } from '@quorate/base/node';
import { ProblemLog } from '@quorate/text-formats';
import type { NodeDeps } from '../library/node-context.ts';

/** Without the user's logger, problems go to standard error. All warnings of the library itself are problems. */
export function loggersOf(
  id: string,
  given: Logger | undefined,
  isQuiet = false,
): Pick<NodeDeps, 'logger' | 'detailLogger'> {
  const problems = new ProblemLog(
    (line) => {
      tolerateClosedStderr();
      process.stderr.write(`replica ${id}: ${line}\n`);
    },
    () => performance.now(),
  );
  const write = problems.error.bind(problems);
  const standard = guarded({ ...silentLogger, warn: write, error: write }, silentLogger);
  const user = given ?? (isQuiet ? silentLogger : undefined);
  if (user === undefined) return { logger: standard, detailLogger: guarded(problems, silentLogger) };
  const logger = guarded(user, standard);
  return { logger, detailLogger: logger };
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
