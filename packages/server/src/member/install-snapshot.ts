import type { Logger } from '@quorate/base';
import type { Snapshot } from '@quorate/raft';
import type { WatchHub } from '@quorate/state-machine';
import type { MemberStorage } from '../membership/bootstrap/open-storage.ts';
import { restoreReceivedMembership } from '../membership/bootstrap/start-point.ts';
import type { MemberState } from './member-state.ts';
import type { MemberStateMachine } from './member-state-machine.ts';

export interface InstallSnapshotDeps {
  readonly logger: Logger;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly machine: MemberStateMachine;
  readonly hub: WatchHub;
  /** {@link installSnapshot} calls it in the same turn of the event loop in which it replaces the data. */
  readonly onInstalled: () => void;
}

/** Replaces the member's data with a snapshot from the leader. The replica applies no entries meanwhile. */
export async function installSnapshot(deps: InstallSnapshotDeps, { metadata, data }: Snapshot): Promise<void> {
  const { logger, storage, state, machine, hub, onInstalled } = deps;
  const { index, term } = metadata;
  logger.info('applying snapshot', {
    'current-applied-index': machine.appliedIndex,
    'incoming-snapshot-index': index,
  });
  const received = await storage.snapshots.requireDatabase(index);
  const next = await state.prepare(received, storage.directory.layout.database);
  logger.info('applySnapshot: opened snapshot backend');
  state.install(next);
  restoreReceivedMembership(state.cluster, next.backend, data);
  machine.restore(next.store, index, term);
  next.store.setObserver(hub);
  hub.restore(next.store);
  onInstalled();
}
