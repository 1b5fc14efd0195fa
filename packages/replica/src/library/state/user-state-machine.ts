import { messageOf, readUint32BE, type Slice } from '@quorate/base';
import { decodeConfChange, type Entry, type RawNode, type Snapshot, type Storage } from '@quorate/raft';
import type { SnapshotStore } from '@quorate/storage';
import type { AppliedConfChange, AppliedEntries, AppliedRequest, StateMachine } from '../../loop/contract.ts';
import type { Codec } from '../api.ts';
import {
  type BatchHeader,
  batchHeaderBytes,
  type CommandKey,
  EntryKind,
  entryHeaderBytes,
  type OpenSession,
  readBatchHeader,
} from '../format/entries.ts';
import { type Item, ItemTag, itemHeaderBytes, parseJson, readItem } from '../format/items.ts';
import { decodeValue, type StoredResult, storeResult } from '../format/values.ts';
import { emptyDirectoryAdvice, onlyMachineAdvice, ReplicaError } from '../replica-error.ts';
import { droppedResult } from './client-sessions.ts';
import { ClusterState } from './cluster-state.ts';
import { otherInitialStateError } from './founders.ts';
import type { Member } from './membership.ts';
import { type NodeSession, recordBatch } from './node-sessions.ts';
import { detachAll, isThenable } from './snapshot-records.ts';
import { checkVersion, restoreSnapshot, type SnapshotDeps } from './snapshot-stream.ts';
import { StateDigest } from './state-digest.ts';
import { usablePosition } from './stored-position.ts';

export interface UserStateMachineDeps {
  readonly user: SnapshotDeps;
  readonly node: Pick<RawNode, 'applyConfChange'>;
  readonly snapshots: SnapshotStore;
  /** The state machine calls it after each batch of entries, and after a long entry. */
  readonly onApplied: () => void;
  /** A snapshot from the leader has replaced the state. */
  readonly onRestored: () => void;
  /** The machine has applied a command. The item is valid only during the call. */
  readonly onCommand: (command: Item, position: number, result: StoredResult) => void;
  /** All nodes compare the state that they have now. */
  readonly onComparison: () => void;
}

/** An entry with commands that is being applied. */
interface Batch {
  readonly entry: Entry;
  readonly header: BatchHeader;
  readonly session: NodeSession;
  readonly results: StoredResult[];
  /** The position of the next item in the entry. */
  offset: number;
}

const appliedRequestOf = ({ data }: Entry): AppliedRequest<true> => ({
  idHigh: readUint32BE(data, 1),
  idLow: readUint32BE(data, 5),
  result: true,
});

/**
 * Applies entries to the user's machine. Each entry has the result `true`; those of its commands are in the session of
 * their node.
 */
export class UserStateMachine implements StateMachine<true>, AppliedEntries {
  /** A snapshot replaces this object. */
  cluster = new ClusterState();
  appliedIndex = 0;
  appliedTerm = 0;
  appliedBytes = 0;
  /** The size of the last snapshot on disk, and the position of its last command. */
  lastSnapshot = { bytes: 0, position: 0 };
  isRestoring = false;
  /** The digest of the initial state of this node, if it has started from that state. */
  initialDigest: number | undefined;
  /** The index of the entry that has given the cluster its instance, if this process has applied it. */
  instanceIndex = 0;
  private readonly deps: UserStateMachineDeps;
  private batch: Batch | undefined;
  /** The machine has stored the commands up to this position, which must all be in the log up to this index. */
  private stored = { position: 0, lastIndex: 0 };

  constructor(deps: UserStateMachineDeps) {
    this.deps = deps;
  }

  /** Tells whether the machine has stored commands that this process has not yet reached in the log. */
  get isMachineAhead(): boolean {
    return !this.isRestoring && this.cluster.position < this.stored.position;
  }

  /** Tells whether the state is exactly that of {@link appliedIndex}. After an error of the machine it never is. */
  get isBetweenEntries(): boolean {
    return this.batch === undefined && !this.isRestoring && !this.isMachineAhead;
  }

  apply(entry: Entry, slice: Slice): AppliedRequest<true> | 'unfinished' | undefined {
    if (this.batch !== undefined) return this.resume(this.batch, slice);
    const { data } = entry;
    const kind = data[0];
    if (kind === undefined) {
      this.finish(entry);
      return undefined;
    }
    if (kind === EntryKind.commands) {
      const header = readBatchHeader(data);
      const session = this.cluster.nodes.expecting(header);
      if (session !== undefined) {
        this.batch = { entry, header, session, results: [], offset: entryHeaderBytes + batchHeaderBytes };
        return this.applyCommands(this.batch, slice);
      }
    } else if (kind === EntryKind.openSession) this.openSession(entry);
    else if (kind === EntryKind.version) this.useVersion(parseJson<number>(data.subarray(entryHeaderBytes)));
    else if (kind !== EntryKind.flush) {
      throw new ReplicaError('replica/storage', `entry ${entry.index} is from a newer release of the library`);
    }
    this.finish(entry);
    if (kind === EntryKind.flush && data.length > entryHeaderBytes && this.isBetweenEntries) this.deps.onComparison();
    return appliedRequestOf(entry);
  }

  private resume(batch: Batch, slice: Slice): AppliedRequest<true> | 'unfinished' {
    const applied = this.applyCommands(batch, slice);
    // Under load nearly every slice ends inside an entry, so this may be the only chance for a snapshot.
    if (applied !== 'unfinished') this.deps.onApplied();
    return applied;
  }

  private openSession({ index, data }: Entry): void {
    const request = parseJson<OpenSession>(data.subarray(entryHeaderBytes));
    const { cluster } = this;
    if (cluster.membership.current.some(({ id }) => id === request.member)) cluster.nodes.open(index, request);
    if (cluster.instance !== undefined) return;
    const { initial, version = 1 } = request;
    if (initial !== undefined && initial !== (this.initialDigest ?? initial))
      throw otherInitialStateError([request.member]);
    checkVersion(this.deps.user, version);
    cluster.version = version;
    if (initial !== undefined) cluster.founding = { initial, members: cluster.membership.current.map(({ id }) => id) };
    cluster.instance = request.nonce;
    this.instanceIndex = index;
  }

  private useVersion(version: number): void {
    checkVersion(this.deps.user, version);
    this.cluster.version = Math.max(this.cluster.version, version);
  }

  private applyCommands(batch: Batch, slice: Slice): AppliedRequest<true> | 'unfinished' {
    const { entry, results } = batch;
    // No snapshot begins inside an entry, so the machine may change its records in place from here on.
    if (!detachAll(this.deps.user.liveRecords, slice)) return 'unfinished';
    while (batch.offset < entry.data.length) {
      const item = nextItem(batch);
      if (item.tag !== ItemTag.json) results.push(this.applyCommand(item));
      else {
        const command = nextItem(batch);
        const key = parseJson<CommandKey>(item.bytes);
        results.push(this.cluster.clients.applyOnce(key, () => this.applyCommand(command)));
      }
      if (batch.offset < entry.data.length && slice.isOver()) return 'unfinished';
    }
    recordBatch(batch.session, batch.header, results);
    this.batch = undefined;
    this.finish(entry);
    return appliedRequestOf(entry);
  }

  private applyCommand(command: Item): StoredResult {
    const { machine, codec } = this.deps.user;
    const position = this.cluster.position + 1;
    if (position <= this.stored.position) {
      this.cluster.position = position;
      return droppedResult;
    }
    const value = decodeCommand(codec, command, position);
    const instance = this.deps.user.instanceOf(this.cluster);
    try {
      const result = machine.apply(value, position, this.cluster.version, instance);
      if (isThenable(result)) throw new TypeError('it must not return a promise');
      this.cluster.position = position;
      const stored = storeResult(codec, result);
      this.deps.onCommand(command, position, stored);
      return stored;
    } catch (cause) {
      throw new ReplicaError(
        'replica/machine',
        `machine.apply has failed at command ${position}: ${messageOf(cause)}. The node stops, because its state may be half changed. ` +
          'The command stays in the log: correct the machine and start again. To refuse a command, return a result that says so.',
        { cause },
      );
    }
  }

  private finish({ index, term, data }: Entry): void {
    this.appliedIndex = index;
    this.appliedTerm = term;
    this.appliedBytes += data.length;
    this.checkStoredPosition();
  }

  private checkStoredPosition(): void {
    const { stored, cluster } = this;
    if (cluster.position >= stored.position || this.appliedIndex < stored.lastIndex) return;
    throw new ReplicaError(
      'replica/stale-log',
      `the machine has stored command ${stored.position}, but the log ends at command ${cluster.position}, so the directory is an old copy. ` +
        `${emptyDirectoryAdvice} ${onlyMachineAdvice}`,
    );
  }

  applyConfChange(entry: Entry): AppliedConfChange<true> {
    const { cluster } = this;
    const change = decodeConfChange(entry.data);
    const member = parseJson<Member>(change.context);
    const before = cluster.membership;
    cluster.membership = before.after(member);
    const isIgnored = cluster.membership === before;
    if (!isIgnored && member.stage === 'removed') cluster.nodes.expire(member.id);
    const confState = this.deps.node.applyConfChange(isIgnored ? { ...change, nodeId: 0n } : change);
    this.finish(entry);
    return { id: change.id, result: true, confState };
  }

  /**
   * Replaces the state with a snapshot on disk.
   * @param log the log after the snapshot, if the machine may already have the snapshot and the commands after it
   */
  async load({ index, term }: { readonly index: number; readonly term: number }, log?: Storage): Promise<void> {
    const { user, snapshots } = this.deps;
    this.isRestoring = true;
    if (user.liveRecords.size > 0) await user.slices.finish((slice) => detachAll(user.liveRecords, slice), 'apply');
    let position = 0;
    const wantsRestore = (cluster: ClusterState) => {
      position = log === undefined ? 0 : usablePosition(user.machine, cluster, log);
      return position === 0;
    };
    const digest = index === 0 ? new StateDigest() : undefined;
    const { cluster, bytes } = await restoreSnapshot(
      user,
      await snapshots.requireDatabase(index),
      wantsRestore,
      digest,
    );
    this.stored = { position, lastIndex: log?.lastIndex() ?? 0 };
    this.initialDigest = position === 0 ? digest?.value : undefined;
    this.cluster = cluster;
    this.lastSnapshot = { bytes, position: cluster.position };
    this.appliedIndex = index;
    this.appliedTerm = term;
    this.isRestoring = false;
    this.checkStoredPosition();
  }

  async restore({ metadata }: Snapshot): Promise<void> {
    await this.load(metadata);
    this.deps.onRestored();
    await this.deps.snapshots.removeDatabasesBefore(metadata.index);
  }

  batchApplied(): void {
    this.deps.onApplied();
  }
}

function decodeCommand(codec: Codec, command: Item, position: number): unknown {
  try {
    return decodeValue(codec, command, 'command');
  } catch (cause) {
    throw new ReplicaError(
      'replica/machine',
      `the codec cannot decode command ${position}: ${messageOf(cause)}. Start again with the codec that has encoded it.`,
      { cause },
    );
  }
}

function nextItem(batch: Batch): Item {
  const item = readItem(batch.entry.data, batch.offset);
  batch.offset += itemHeaderBytes + item.bytes.length;
  return item;
}
