import type { Autopilot } from '@quorate/autopilot';
import { CodedError } from '@quorate/base';
import type { MemoryStorage, Message } from '@quorate/raft';
import type { OutgoingSnapshot } from '@quorate/rafthttp';
import { encodeV2Store } from '@quorate/state-machine';
import type { MembershipHistory } from '../membership/membership-history.ts';
import type { DatabaseSnapshots } from './database-snapshots.ts';
import type { MemberState } from './member-state.ts';

export interface OutgoingSnapshotDeps {
  readonly state: MemberState;
  readonly policy: Pick<DatabaseSnapshots, 'retainEntries'>;
  readonly history: MembershipHistory;
  readonly raftStorage: MemoryStorage;
  readonly autopilot: Pick<Autopilot, 'isDisputed'> | undefined;
}

/** Opens a snapshot of the current database for a follower, with the membership at the same index. */
export async function openOutgoingSnapshot(deps: OutgoingSnapshotDeps, message: Message): Promise<OutgoingSnapshot> {
  const { state, policy, history, raftStorage, autopilot } = deps;
  if (autopilot?.isDisputed === true)
    throw new CodedError('peer/no-snapshot', 'the keys of this member differ from those of another one');
  const releaseEntries = policy.retainEntries(message.to);
  try {
    const image = await state.backend.snapshot();
    const index = image.consistentIndex;
    const membership = history.at(index);
    const term = image.consistentTerm || raftStorage.term(index);
    if (membership === undefined) {
      image.close();
      throw new CodedError('peer/no-snapshot', `the membership at entry ${index} is not known any more`);
    }
    const snapshot = {
      data: encodeV2Store(membership.state),
      metadata: { index, term, confState: membership.confState },
    };
    return {
      message: { ...message, snapshot },
      sizeBytes: image.sizeBytes,
      chunks: () => image.chunks(),
      close: () => {
        image.close();
        releaseEntries(index);
      },
    };
  } catch (error) {
    releaseEntries();
    throw error;
  }
}
