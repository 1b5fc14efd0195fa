import type { PendingRead } from './outcomes.ts';

export interface LinearizableReads<Failure> {
  /** Returns whether a linearizable read may run at once. */
  isReadable(): boolean;
  /** Runs `read` once this member has applied everything that was committed before this call. */
  linearizableRead(read: PendingRead<Failure>): void;
}

/**
 * Resolves once this member has applied everything that was committed before this call, or has failed to find that out,
 * with its error if there is one.
 */
export function readBarrier<Failure>(
  reads: Pick<LinearizableReads<Failure>, 'linearizableRead'>,
): Promise<Failure | undefined> {
  return new Promise((resolve) => {
    reads.linearizableRead({ readable: () => resolve(undefined), failed: resolve });
  });
}
