import { execFile } from 'node:child_process';
import { writeSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Logger } from '@quorate/base';
import type { Environment } from 'quorate/config';

const runTimeoutMs = 5_000;
/** After each report of progress, systemd waits at least this long for the start. The value is its default timeout. */
const extendTimeoutMs = 90_000;

/** Shows the progress of a long start in `systemctl status`, and extends the timeout of the start. */
export class StartStatus {
  private readonly logger: Logger;
  private readonly environment: Environment;
  /** Resolves when all messages are sent. It is undefined before the first message. */
  private sent: Promise<void> | undefined;
  private isEnded = false;

  constructor(logger: Logger, environment: Environment) {
    this.logger = logger;
    this.environment = environment;
  }

  report(text: string): void {
    if (this.isEnded || !this.environment.NOTIFY_SOCKET) return;
    this.send([`STATUS=Starting: ${text}`, `EXTEND_TIMEOUT_USEC=${extendTimeoutMs * 1000}`]);
  }

  /** Removes the status. systemd does not wait for a later restart within the process, so the reports end here. */
  async end(): Promise<void> {
    this.isEnded = true;
    if (this.sent !== undefined) this.send(['STATUS=']);
    await this.sent;
  }

  private send(assignments: readonly string[]): void {
    this.sent = Promise.resolve(this.sent)
      .then(() => send(this.environment, assignments))
      .catch((error: Error) =>
        this.logger.warn('failed to notify systemd of the progress', { error: error.message.trim() }),
      );
  }
}

/** Notifies systemd that the member serves clients, if NOTIFY_SOCKET is set. */
export async function notifyServiceManager(logger: Logger, environment: Environment): Promise<void> {
  logger.info('notifying init daemon');
  if (environment.NOTIFY_SOCKET) {
    try {
      await send(environment, ['READY=1'], ['--ready']);
    } catch (error) {
      logger.error('failed to notify systemd for readiness', { error: (error as Error).message.trim() });
      return;
    }
  }
  logger.info('successfully notified init daemon');
}

/**
 * Writes to the socket that the launcher has opened, because Node.js cannot open one. Without that socket the command
 * `systemd-notify` sends the message, which systemd accepts only from root or with `NotifyAccess=all`.
 * @param commandArgs the same message as arguments of that command
 */
async function send(
  environment: Environment,
  assignments: readonly string[],
  commandArgs = assignments,
): Promise<void> {
  const { QUORATE_NOTIFY_FD: descriptor } = environment;
  if (descriptor !== undefined) {
    writeSync(Number(descriptor), assignments.join('\n'));
    return;
  }
  const args = [...commandArgs, `--pid=${process.pid}`];
  await promisify(execFile)('systemd-notify', args, { env: { ...environment }, timeout: runTimeoutMs });
}
