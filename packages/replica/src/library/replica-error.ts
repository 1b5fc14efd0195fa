import { CodedError, messageOf, shareErrorClass } from '@quorate/base';

/** The code of a `ReplicaError`. The README of the package describes each code. */
export type ReplicaErrorCode =
  | 'replica/invalid-argument'
  | 'replica/too-large'
  | 'replica/overloaded'
  | 'replica/timeout'
  | 'replica/aborted'
  | 'replica/stopped'
  | 'replica/session-expired'
  | 'replica/stale-sequence'
  | 'replica/other-command'
  | 'replica/invalid-result'
  | 'replica/membership'
  | 'replica/removed'
  | 'replica/machine'
  | 'replica/version'
  | 'replica/diverged'
  | 'replica/other-cluster'
  | 'replica/stale-log'
  | 'replica/storage'
  | 'replica/network';

/** An error of a call or of the node. Check `code`, not the message. */
export class ReplicaError extends CodedError<ReplicaErrorCode> {
  /**
   * If true, the cluster may have applied the command or change despite the error, or may apply it later. The cluster
   * never applies it twice.
   */
  readonly mayBeApplied: boolean;

  constructor(code: ReplicaErrorCode, message: string, options: { cause?: unknown; mayBeApplied?: boolean } = {}) {
    super(code, message, options);
    this.name = 'ReplicaError';
    this.mayBeApplied = options.mayBeApplied ?? false;
  }
}
shareErrorClass(ReplicaError, 'ReplicaError');

export const invalid = (message: string): ReplicaError => new ReplicaError('replica/invalid-argument', message);

/** Gives a code to an error of a lower layer. */
export function withCode(code: ReplicaErrorCode, cause: unknown): ReplicaError {
  return cause instanceof ReplicaError ? cause : new ReplicaError(code, messageOf(cause), { cause });
}

export const emptyDirectoryAdvice =
  'If the other nodes have the data, move the directory aside and start again with them in peers and join: true. ' +
  'The node then gets the data from them.';

export const damagedDirectoryAdvice = `${emptyDirectoryAdvice} If no node has the data, or this is a copy of a running node, recoverReplica saves what it can.`;

export const changedUrlAdvice =
  'Check dataDir and peers. A URL stays with its node: add a node with a new id at the new address, or use recoverReplica if the cluster does not run.';

export const onlyMachineAdvice =
  'If only the machines have the data, stop all nodes and copy the state of every machine. Among the machines with the instance ' +
  "of the latest cluster, choose the one with the highest stored position. Reset that position to 0 and its instance to ''. " +
  'Start its node with a new directory, only itself in peers, and without join. Positions and idempotency keys then begin anew.';

export const lostMajorityAdvice =
  'Call recoverReplica with the directory that has the data as from, a new dataDir, and only that node in peers. Start the node, ' +
  'start the others with empty directories and join: true, and call addMember for them. ' +
  'If the machines store their state, first copy that state on every node, because these steps replace it.';
