import type { Logger } from '@quorate/base';
import { type LineQueue, openBackgroundOutput } from '@quorate/telemetry/node';

/** Up to this number of bytes waits for a slow disk or reader. Above it, the oldest lines are dropped. */
const queuedBytesMax = 16 * 1024 * 1024;

/**
 * Opens a file for appending, or `stdout` or `stderr`. The problems of this output go to the member's log.
 * @throws the error of the file system if it cannot open the file
 */
export function openAuditFile(target: string, logger: Logger): LineQueue {
  return openBackgroundOutput(target, {
    queuedBytesMax,
    onFailure: (error) => logger.error('failed to write the audit log', { error }),
    onGap: (lines) => logger.error('the audit log lags behind, lines are missing', { lines }),
  });
}
