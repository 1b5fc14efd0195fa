import type { ClusterHead, ClusterReads } from './cluster-reads.ts';
import type { JobStatus } from './job-status.ts';
import type { Pause } from './pause.ts';

/** Holds what the tasks of one watch share. They end together, so that no snapshot of a replaced cluster enters the timeline. */
export interface Session {
  readonly signal: AbortSignal;
  readonly pause: Pause;
  readonly reads: ClusterReads;
  /** @throws CodedError backup/timeline-end */
  readonly checkHead: () => Promise<ClusterHead>;
}

/** Runs a step and reports its result to the status. @returns whether it has succeeded @throws the reason why the session has ended */
export async function attempt(
  { signal }: Session,
  status: JobStatus,
  step: 'users' | 'snapshot' | 'hash',
  work: () => Promise<void>,
): Promise<boolean> {
  try {
    await work();
    status.succeeded(step);
    return true;
  } catch (error) {
    signal.throwIfAborted();
    status.failed(step, error);
    return false;
  }
}
