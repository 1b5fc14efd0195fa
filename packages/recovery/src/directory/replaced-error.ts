import { CodedError } from '@quorate/base';
import type { Successor } from '@quorate/storage';
import { recoverAdvice } from './advice.ts';

/** Returns the error of a member in whose place another cluster serves. */
export function replacedError({ cause, peerUrl, lacksWrites }: Successor, dataDir: string): CodedError {
  const finding =
    cause === 'recovery'
      ? `a recovery has replaced the cluster of this member by the cluster at ${peerUrl}`
      : `this member has started a cluster without its data, although it belongs to the running cluster at ${peerUrl}. If its volume is not mounted, mount it`;
  const choices = lacksWrites
    ? `This member may have writes that the other cluster lacks. To give them up, ${recoverAdvice.join(peerUrl)}. To keep them and give up the other cluster, ${recoverAdvice.takeOver(dataDir)}`
    : `The other cluster has all keys of this member. To join it, ${recoverAdvice.join(peerUrl)}`;
  return new CodedError(
    'member/replaced',
    `${finding}. The member serves no clients, and keeps its files. ${choices}.`,
  );
}
