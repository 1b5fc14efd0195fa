import type { ProgramLogger } from '@quorate/telemetry/node';
import { describeError } from './describe-error.ts';
import { noteSignal } from './npm-shell.ts';
import { endingSignals, endOnSignals, logIgnoredHangUps } from './signal-policy.ts';

interface Stoppable {
  stop(): Promise<void>;
}

/**
 * Stops the member at the first SIGTERM or SIGINT. Then the same signal ends the process, as it does without a handler.
 * @param exitsWithZero ends the process with exit code 0 instead
 */
export function stopOnSignals(member: Stoppable, logger: ProgramLogger, exitsWithZero = false): void {
  const stop = (signal: NodeJS.Signals) => {
    noteSignal();
    for (const one of endingSignals) process.removeAllListeners(one);
    endOnSignals();
    logger.info('received signal; shutting down', { signal: signal === 'SIGTERM' ? 'terminated' : 'interrupt' });
    // Process 1 has no default handler, and Node.js writes a profile only at a normal exit.
    const exitsOrderly =
      exitsWithZero || process.pid === 1 || process.execArgv.some((option) => option.startsWith('--cpu-prof'));
    member.stop().then(
      async () => {
        await logger.flush();
        if (exitsOrderly) process.exit(0);
        process.kill(process.pid, signal);
      },
      (error: unknown) => {
        logger.info('stopping failed', { error: describeError(error) });
        process.exit(1);
      },
    );
  };
  logIgnoredHangUps(logger, 'server');
  for (const signal of endingSignals) {
    // Node.js drops a pending signal when its last listener is removed, so the new listener comes first.
    const earlier = process.listeners(signal);
    process.once(signal, stop);
    for (const listener of earlier) process.off(signal, listener);
  }
}
