import {
  type Inspection,
  jointCommittedIndex,
  type Progress,
  ProgressState,
  type RawNode,
  StateType,
  type Storage,
  toConfState,
} from '@quorate/raft';
import {
  cellsMax,
  type LogPartsView,
  type LogView,
  type ProgressView,
  type RaftView,
  type Role,
} from '../model/views.ts';
import { entryViewOf, membersViewOf } from './register.ts';

export const roles: Readonly<Record<StateType, Role>> = {
  [StateType.Follower]: 'follower',
  [StateType.PreCandidate]: 'pre-candidate',
  [StateType.Candidate]: 'candidate',
  [StateType.Leader]: 'leader',
};

const flows: Readonly<Record<ProgressState, ProgressView['flow']>> = {
  [ProgressState.Probe]: 'probe',
  [ProgressState.Replicate]: 'replicate',
  [ProgressState.Snapshot]: 'snapshot',
};

const progressViewOf = (progress: Progress): ProgressView => ({
  id: Number(progress.id),
  match: progress.match,
  next: progress.next,
  flow: flows[progress.state],
  inflight: progress.inflights.count,
  isPaused: progress.isPaused(),
});

/** Reads the views of one raft node. */
export class RaftViewer {
  private readonly node: RawNode;
  private readonly storage: Storage;
  private log = { key: '', view: { snapshotIndex: 0, entries: [] } as LogView };
  private parts: { readonly key: string; readonly view: LogPartsView } | undefined;
  private members: { readonly config: object; readonly view: RaftView['members'] } | undefined;

  constructor(node: RawNode, storage: Storage) {
    this.node = node;
    this.storage = storage;
  }

  view(inner: Inspection = this.node.inspect()): RaftView {
    const { id, hardState, softState, config, progress } = this.node.status();
    const { unstableSnapshot: snapshot, unstableEntries: unstable } = inner;
    const lastIndex = inner.unstableOffset - 1 + unstable.length;
    const lastTerm = unstable.at(-1)?.term ?? snapshot?.metadata.term ?? this.storage.term(lastIndex);
    if (this.members?.config !== config) this.members = { config, view: membersViewOf(toConfState(config)) };
    return {
      id: Number(id),
      role: roles[softState.state],
      leader: Number(softState.leader),
      term: hardState.term,
      vote: Number(hardState.vote),
      committed: hardState.commit,
      elapsedTicks: inner.electionElapsed,
      timeoutTicks: inner.electionTimeout,
      log: this.logView(inner, `${lastIndex} ${lastTerm}`),
      parts: this.partsView(inner, `${lastIndex} ${lastTerm}`),
      lastIndex,
      lastTerm,
      stableIndex: snapshot === undefined ? inner.unstableOffset - 1 : 0,
      members: this.members.view,
      progress: [...progress.values()].map(progressViewOf),
      quorumIndex: progress.size === 0 ? 0 : jointCommittedIndex(config, (voter) => progress.get(voter)?.match),
    };
  }

  /**
   * Logs with the same last entry are equal (Raft paper, section 5.3), so the view is built again only for another one.
   */
  private logView({ unstableSnapshot: snapshot, unstableEntries, unstableOffset }: Inspection, last: string): LogView {
    const snapshotIndex = snapshot?.metadata.index ?? this.storage.firstIndex() - 1;
    const key = `${snapshotIndex} ${last}`;
    if (key !== this.log.key) {
      const hasStable = unstableOffset > snapshotIndex + 1 && snapshot === undefined;
      const stable = hasStable ? this.storage.entries(snapshotIndex + 1, unstableOffset, Number.POSITIVE_INFINITY) : [];
      // An entry can be applied and compacted while it is unstable.
      const unstable = unstableEntries.filter(({ index }) => index > snapshotIndex);
      this.log = { key, view: { snapshotIndex, entries: [...stable, ...unstable].map(entryViewOf) } };
    }
    return this.log.view;
  }

  private partsView({ unstableSnapshot, unstableEntries, unstableOffset }: Inspection, last: string): LogPartsView {
    const { storage } = this;
    const [first, end] = [storage.firstIndex(), storage.lastIndex() + 1];
    const snapshotIndex = unstableSnapshot?.metadata.index;
    const key = `${last} ${unstableOffset} ${snapshotIndex} ${first} ${end} ${storage.term(end - 1)}`;
    if (key !== this.parts?.key) {
      const stored = end > first ? storage.entries(Math.max(first, end - cellsMax), end, Number.POSITIVE_INFINITY) : [];
      const view = {
        unstableOffset,
        unstableSnapshot: snapshotIndex,
        unstableEntries: unstableEntries.slice(-cellsMax).map(entryViewOf),
        storageOffset: first - 1,
        storageEntries: stored.map(entryViewOf),
      };
      this.parts = { key, view };
    }
    return this.parts.view;
  }
}
