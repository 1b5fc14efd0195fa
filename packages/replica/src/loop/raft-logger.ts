import type { Logger } from '@quorate/base';
import type { RaftLogger } from '@quorate/raft';

/**
 * Writes raft's messages to the member's log under the logger name `raft`. Debug messages are written only at the debug
 * level.
 */
export function raftLogger(logger: Logger, debug: boolean): RaftLogger {
  const fields = { logger: 'raft' };
  return {
    debug: debug ? (text) => logger.debug(text, fields) : undefined,
    info: (text) => logger.info(text, fields),
    warn: (text) => logger.warn(text, fields),
    error: (text) => logger.error(text, fields),
    fatal: (text) => logger.error(text, fields),
  };
}
