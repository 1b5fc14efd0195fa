import { CodedError, hasCode, messageOf } from '@quorate/base';
import { ExitError, exitCodes } from '../command-line/command.ts';
import { systemErrorText } from '../system-error.ts';

/** Runs a command, and turns its operational errors into the message and the exit code of the program. */
export async function withExitCodes<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof ExitError || !isOperational(error)) throw error;
    const reason = hasCode(error, 'bbolt/invalid') ? 'utl/database' : undefined;
    throw new ExitError(exitCodes.failure, failureText(error), { cause: error, reason });
  }
}

/** Other errors are defects of the program, which need a stack trace. */
export const isOperational = (error: unknown): boolean =>
  error instanceof CodedError || (error instanceof Error && 'syscall' in error);

/** The files that `utl inspect -w json` has written contain only this text, so it is a part of their format. */
const lockedText = 'timeout: another process uses the database, probably a running member';

/** Tells whether a result of {@link failureText} says that another process has locked the files. */
export const reportsLock = (text: string): boolean => text.startsWith(lockedText);

/** Returns the reason as etcd prints it, for example `open a.db: no such file or directory`. */
export function failureText(error: unknown): string {
  if (hasCode(error, 'bbolt/timeout')) return lockedText;
  if (hasCode(error, 'datadir/locked')) return `${lockedText} (${(error as Error).message})`;
  const { cause } = error as { cause?: unknown };
  const system = (cause ?? error) as NodeJS.ErrnoException;
  if (system?.syscall === undefined) return messageOf(error);
  const path = system.path === undefined ? '' : ` ${system.path}`;
  return `${system.syscall}${path}: ${systemErrorText(system)}`;
}
