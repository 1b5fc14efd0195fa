import { execFile } from 'node:child_process';
import { writeSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Logger } from '@quorate/base';
import type { Environment } from 'quorate/config';

const runTimeoutMs = 5_000;

/** Notifies systemd that the member serves clients, if NOTIFY_SOCKET is set. */
export async function notifyServiceManager(logger: Logger, environment: Environment): Promise<void> {
  logger.info('notifying init daemon');
  if (environment.NOTIFY_SOCKET) {
    try {
      await sendReady(environment);
    } catch (error) {
      logger.error('failed to notify systemd for readiness', { error: (error as Error).message.trim() });
      return;
    }
  }
  logger.info('successfully notified init daemon');
}

/**
 * Writes to the socket that `bin/quorate` has opened, because Node.js cannot open one. Without that socket the command
 * `systemd-notify` sends the message, which systemd accepts only from root or with `NotifyAccess=all`.
 */
async function sendReady(environment: Environment): Promise<void> {
  const { QUORATE_NOTIFY_FD: descriptor } = environment;
  if (descriptor !== undefined) {
    writeSync(Number(descriptor), 'READY=1');
    return;
  }
  const args = ['--ready', `--pid=${process.pid}`];
  await promisify(execFile)('systemd-notify', args, { env: { ...environment }, timeout: runTimeoutMs });
}
