import {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  createConfChange,
  createEntry,
  type Entry,
  EntryType,
  emptyBytes,
  encodeConfChange,
  type HardState,
} from '@quorate/raft';
import { changeConfState, simpleChangeOf } from '@quorate/recovery';
import { compareIds, encodeMember, encodePromotion } from '@quorate/state-machine';

/** The peer URL of this member when the log does not contain it. */
const defaultPeerUrl = 'http://localhost:2380';

export interface ForceOptions {
  readonly consistentIndex: number;
  /** The configuration at the database's index. */
  readonly confState: ConfState;
  /** The member gets these URLs instead of those that it has. */
  readonly peerUrls?: readonly string[] | undefined;
}

export interface ForcedLog {
  /** Its commit index covers all entries below. */
  readonly hardState: HardState;
  /** All entries up to the commit index, including the new ones. */
  readonly entries: readonly Entry[];
  /** The end of {@link entries} that must be written to the log. */
  readonly added: readonly Entry[];
}

/**
 * Changes a log so that this member is the only one (`--force-new-cluster`). All its entries count as committed,
 * because the stored commit index may be lower than the last acknowledged write. New entries remove all other members.
 * @param log the entries after the snapshot at the start of the log.
 */
export function forceNewCluster(
  self: bigint,
  log: { readonly hardState: HardState; readonly entries: readonly Entry[] },
  database: ForceOptions,
): ForcedLog {
  // A new commit index alone is not synced, so the database may contain later entries.
  const known = Math.max(log.hardState.commit, database.consistentIndex);
  const last = log.entries.at(-1);
  const commit = Math.max(known, last?.index ?? 0);
  // A removal of this member that was still pending would leave no member at all.
  const kept = log.entries.map((entry) =>
    entry.index > known && isRemovalOf(self, entry)
      ? createEntry(entry.term, entry.index, EntryType.Normal, emptyBytes)
      : entry,
  );
  const firstChanged = kept.findIndex((entry, i) => entry !== log.entries[i]);
  let { confState } = database;
  for (const entry of kept) {
    if (entry.type === EntryType.Normal || entry.index <= database.consistentIndex) continue;
    confState = changeConfState(confState, simpleChangeOf(entry));
  }
  const term = Math.max(log.hardState.term, last?.term ?? 0);
  const added = changesToSingleMember(self, confState, database.peerUrls).map((change, i) =>
    createEntry(term, commit + 1 + i, EntryType.ConfChange, encodeConfChange(change)),
  );
  return {
    hardState: { ...log.hardState, term, commit: commit + added.length },
    entries: [...kept, ...added],
    added: firstChanged < 0 ? added : [...kept.slice(firstChanged), ...added],
  };
}

function isRemovalOf(id: bigint, entry: Entry): boolean {
  if (entry.type === EntryType.Normal) return false;
  const { type, nodeId } = simpleChangeOf(entry);
  return type === ConfChangeType.RemoveNode && nodeId === id;
}

/** This member becomes a voter first, because a configuration without voters is invalid. */
function changesToSingleMember(
  self: bigint,
  { voters, learners }: ConfState,
  peerUrls?: readonly string[],
): ConfChange[] {
  const changes: ConfChange[] = [];
  const add = (context: Uint8Array) =>
    changes.push(createConfChange({ type: ConfChangeType.AddNode, nodeId: self, context }));
  if (learners.includes(self)) add(encodePromotion(self));
  else if (!voters.includes(self)) {
    add(encodeMember({ id: self, name: '', peerUrls: [defaultPeerUrl], clientUrls: [], isLearner: false }));
  }
  for (const nodeId of [...voters, ...learners].sort(compareIds)) {
    if (nodeId !== self) changes.push(createConfChange({ type: ConfChangeType.RemoveNode, nodeId }));
  }
  if (peerUrls !== undefined) {
    const context = encodeMember({ id: self, name: '', peerUrls, clientUrls: [], isLearner: false });
    changes.push(createConfChange({ type: ConfChangeType.UpdateNode, nodeId: self, context }));
  }
  return changes;
}
