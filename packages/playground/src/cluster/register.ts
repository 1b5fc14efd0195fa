import { readUint32BE, utf8FromBytes, utf8ToBytes, writeUint32BE } from '@quorate/base';
import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  confChangeOfEntry,
  type Entry,
  emptyConfState,
  type RawNode,
  type Snapshot,
  toConfChangeV2,
} from '@quorate/raft';
import {
  type AppliedConfChange,
  type AppliedEntries,
  type AppliedRequest,
  entryHeaderBytes,
  type StateMachine,
} from '@quorate/replica/core';
import type { EntryView, Explanation, MembersView } from '../model/views.ts';
import { membersOf, nameOf } from '../model/words.ts';

/** Returns the request of a write. `entryEncoder` puts a kind of one byte and the request id before it. */
export function writeRequest(value: number): Uint8Array {
  const request = new Uint8Array(4);
  writeUint32BE(value, request, 0);
  return request;
}

const changeOf = (entry: Entry): ConfChangeV2 | undefined => {
  const change = confChangeOfEntry(entry);
  return change && toConfChangeV2(change);
};

export function entryViewOf(entry: Entry): EntryView {
  return { index: entry.index, term: entry.term, label: labelOf(entry) };
}

function labelOf(entry: Entry): string {
  const change = changeOf(entry);
  if (change === undefined)
    return entry.data.length === 0 ? 'empty' : `x=${readUint32BE(entry.data, entryHeaderBytes)}`;
  const [single, second] = change.changes;
  if (single === undefined) return 'leave';
  if (second !== undefined || change.transition !== ConfChangeTransition.Auto) return 'joint';
  const part = { [ConfChangeType.RemoveNode]: 'remove', [ConfChangeType.AddLearnerNode]: 'learner' }[
    single.type as number
  ];
  return `${part ?? 'voter'} ${nameOf(single.nodeId)}`;
}

export const membersViewOf = ({ voters, votersOutgoing, learners }: ConfState): MembersView => ({
  voters: voters.map(Number),
  outgoing: votersOutgoing.map(Number),
  learners: learners.map(Number),
});

const idsOf = ({ voters, votersOutgoing, learners }: ConfState) => [...voters, ...votersOutgoing, ...learners];

export interface RegisterDeps {
  readonly id: number;
  readonly node: RawNode;
  readonly onStep: (step: Explanation) => void;
  readonly onBatchApplied: () => void;
  readonly onRestored: () => void;
}

/** The state machine of the playground: the number `x`, and the nodes that were removed. It lives in memory only. */
export class Register implements StateMachine<true>, AppliedEntries {
  value = 0;
  removed: readonly number[] = [];
  appliedIndex = 0;
  appliedTerm = 0;
  readonly appliedBytes = 0;
  private confState = emptyConfState;
  private readonly deps: RegisterDeps;

  constructor(deps: RegisterDeps) {
    this.deps = deps;
  }

  apply(entry: Entry): AppliedRequest<true> | undefined {
    const { data, index } = entry;
    const me = nameOf(this.deps.id);
    if (data.length === 0) {
      this.finish(entry, { by: 'ApplyQueue.apply', text: `${me} applies the empty entry ${index}.` });
      return undefined;
    }
    this.value = readUint32BE(data, entryHeaderBytes);
    this.finish(entry, {
      by: 'ApplyQueue.apply',
      text: `${me} applies entry ${index}, which sets x to ${this.value}.`,
    });
    return { idHigh: readUint32BE(data, 1), idLow: readUint32BE(data, 5), result: true };
  }

  applyConfChange(entry: Entry): AppliedConfChange<true> {
    const change = changeOf(entry) as ConfChangeV2;
    const isValid = this.isValid(change);
    const ignored = { ...change, changes: change.changes.map((single) => ({ ...single, nodeId: 0n })) };
    const confState = this.deps.node.applyConfChange(isValid ? change : ignored);
    // A node whose addition was lost can be removed too.
    const named = isValid ? change.changes.map(({ nodeId }) => nodeId) : [];
    const gone = [...idsOf(this.confState), ...named].filter((id) => !idsOf(confState).includes(id));
    if (gone.length > 0) this.removed = [...new Set([...this.removed, ...gone.map(Number)])];
    this.confState = confState;
    const me = nameOf(this.deps.id);
    const text = isValid
      ? `${me} applies the change in entry ${entry.index}, and has ${membersOf(membersViewOf(confState))}.`
      : `${me} ignores the change in entry ${entry.index}, which no longer fits the configuration.`;
    this.finish(entry, { by: 'applyConfChange', text });
    return { id: 0n, result: true, confState };
  }

  /**
   * Another change may have been applied since this one was proposed. All nodes decide alike, because they have the
   * same state.
   */
  private isValid({ changes }: ConfChangeV2): boolean {
    const voters = new Set(this.confState.voters);
    for (const { type, nodeId } of changes) {
      if (this.removed.includes(Number(nodeId))) return false;
      if (type === ConfChangeType.AddNode) voters.add(nodeId);
      else voters.delete(nodeId);
    }
    return voters.size > 0;
  }

  private finish({ index, term }: Pick<Entry, 'index' | 'term'>, step: Explanation): void {
    this.appliedIndex = index;
    this.appliedTerm = term;
    this.deps.onStep(step);
  }

  snapshot(): Snapshot {
    const { value, removed, appliedIndex: index, appliedTerm: term, confState } = this;
    return { data: utf8ToBytes(JSON.stringify({ value, removed })), metadata: { index, term, confState } };
  }

  load({ data, metadata }: Snapshot): void {
    ({ value: this.value, removed: this.removed } = JSON.parse(utf8FromBytes(data)) as Pick<
      Register,
      'value' | 'removed'
    >);
    ({ index: this.appliedIndex, term: this.appliedTerm, confState: this.confState } = metadata);
  }

  async restore(snapshot: Snapshot): Promise<void> {
    this.load(snapshot);
    this.deps.onRestored();
    const text = `${nameOf(this.deps.id)} replaces its state machine with the snapshot, in which x is ${this.value}.`;
    this.finish(snapshot.metadata, { by: 'ApplyQueue.install', text });
  }

  batchApplied(): void {
    this.deps.onBatchApplied();
  }
}
