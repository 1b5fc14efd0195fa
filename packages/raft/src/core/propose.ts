import { unreachable } from '../assert.ts';
import {
  type AnyConfChange,
  ConfChangeType,
  type ConfChangeV2,
  describeConfChange,
  isLeaveJoint,
  toConfChangeV2,
} from '../conf-change.ts';
import { confChangeOfEntry } from '../conf-change-codec.ts';
import { createEntry, type Entry, type EntryInit, EntryType, emptyBytes } from '../entry.ts';
import { proposalDropped, RaftError } from '../errors.ts';
import { fatal } from '../fatal.ts';
import { hex } from '../hex.ts';
import { completeEntries, draftMessage, MessageType } from '../message.ts';
import { NONE, StateType } from '../state.ts';
import { describeConfiguration, isJoint } from '../tracker/configuration.ts';
import type { RaftState } from './raft-state.ts';
import { broadcastAppend } from './replication.ts';
import type { LeaderRole } from './role.ts';

/** Proposes entries: a leader appends them, and a follower forwards them. Either all or none of them are accepted. */
export function propose(raft: RaftState, entries: readonly EntryInit[], from: bigint): RaftError | undefined {
  const { role } = raft;
  switch (role.state) {
    case StateType.Leader:
      return proposeAsLeader(raft, role, entries);
    case StateType.Follower:
      return forwardProposal(raft, entries, from);
    case StateType.Candidate:
    case StateType.PreCandidate:
      return dropWithoutLeader(raft);
    default:
      return unreachable(role);
  }
}

function dropWithoutLeader(raft: RaftState): RaftError {
  raft.logger.info?.(`${hex(raft.id)} no leader at term ${raft.term}; dropping proposal`);
  return proposalDropped;
}

function forwardProposal(raft: RaftState, entries: readonly EntryInit[], from: bigint): RaftError | undefined {
  if (raft.lead === NONE) return dropWithoutLeader(raft);
  if (raft.settings.disableProposalForwarding) {
    raft.logger.info?.(
      `${hex(raft.id)} not forwarding to leader ${hex(raft.lead)} at term ${raft.term}; dropping proposal`,
    );
    return proposalDropped;
  }
  const forwarded = draftMessage(MessageType.MsgProp, raft.lead);
  forwarded.from = from;
  forwarded.entries = completeEntries(entries);
  const isBound = raft.settings.bindProposalsToTerm && from === raft.id;
  if (isBound && forwarded.entries.every(({ type }) => type === EntryType.Normal)) forwarded.term = raft.term;
  raft.send(forwarded);
  return undefined;
}

function proposeAsLeader(raft: RaftState, leader: LeaderRole, entries: readonly EntryInit[]): RaftError | undefined {
  if (entries.length === 0) fatal(raft.logger, `${hex(raft.id)} stepped empty MsgProp`);
  const rejected = rejectProposals(raft, leader);
  if (rejected !== undefined) return rejected;
  const pendingBefore = leader.pendingConfIndex;
  const checked = checkConfChanges(raft, leader, entries);
  const failed = checked instanceof RaftError ? checked : appendOwnEntries(raft, leader, checked);
  if (failed !== undefined) {
    leader.pendingConfIndex = pendingBefore;
    return failed;
  }
  broadcastAppend(raft);
  return undefined;
}

function rejectProposals(raft: RaftState, leader: LeaderRole): RaftError | undefined {
  // The leader was removed from the configuration. Entries that it appends now might never be committed.
  if (raft.tracker.find(raft.id) === undefined) return proposalDropped;
  if (leader.transferee === NONE) return undefined;
  raft.logger.debug?.(
    `${hex(raft.id)} [term ${raft.term}] transfer leadership to ${hex(leader.transferee)} is in progress; dropping proposal`,
  );
  return proposalDropped;
}

/**
 * Does the same as {@link propose} with normal entries, but a leader creates only the final entries. Most proposals use
 * this path.
 */
export function proposePayloads(raft: RaftState, payloads: readonly Uint8Array[]): RaftError | undefined {
  const { role } = raft;
  if (role.state !== StateType.Leader) {
    return propose(
      raft,
      mapToEntries(payloads, (data) => createEntry(0, 0, EntryType.Normal, data)),
      raft.id,
    );
  }
  const rejected = rejectProposals(raft, role);
  if (rejected !== undefined) return rejected;
  let size = 0;
  for (let i = 0; i < payloads.length; i++) size += (payloads[i] as Uint8Array).length;
  const dropped = countUncommitted(raft, role, size);
  if (dropped !== undefined) return dropped;
  const { term } = raft;
  const first = raft.log.lastIndex() + 1;
  appendAndAcknowledge(
    raft,
    mapToEntries(payloads, (data, i) => createEntry(term, first + i, EntryType.Normal, data)),
  );
  broadcastAppend(raft);
  return undefined;
}

/**
 * Does the same as `map`, whose result gets another hidden class once V8 has optimized the caller. All functions that
 * read entries would then lose their optimized code.
 */
function mapToEntries<Item>(items: readonly Item[], entryOf: (item: Item, i: number) => Entry): Entry[] {
  const entries: Entry[] = [];
  for (let i = 0; i < items.length; i++) entries.push(entryOf(items[i] as Item, i));
  return entries;
}

/** Replaces configuration changes that are not allowed now with empty normal entries. Other entries stay unchanged. */
function checkConfChanges(
  raft: RaftState,
  leader: LeaderRole,
  entries: readonly EntryInit[],
): readonly EntryInit[] | RaftError {
  let checked: EntryInit[] | undefined;
  for (let i = 0; i < entries.length; i++) {
    const { type = EntryType.Normal, data = emptyBytes } = entries[i] as EntryInit;
    if (type === EntryType.Normal) continue;
    let change: AnyConfChange | undefined;
    try {
      change = confChangeOfEntry({ type, data });
    } catch (error) {
      if (error instanceof RaftError) return error;
      throw error;
    }
    if (change === undefined) continue;
    const reason = reasonToReject(raft, leader, toConfChangeV2(change));
    if (reason !== undefined && !raft.settings.disableConfChangeValidation) {
      raft.logger.info?.(
        `${hex(raft.id)} ignoring conf change ${describeConfChange(change)} at config ` +
          `${describeConfiguration(raft.tracker.config)}: ${reason}`,
      );
      checked ??= [...entries];
      checked[i] = { type: EntryType.Normal };
      continue;
    }
    leader.pendingConfIndex = raft.log.lastIndex() + i + 1;
    traceConfChange(raft, change);
  }
  return checked ?? entries;
}

function traceConfChange(raft: RaftState, change: AnyConfChange): void {
  const changes = toConfChangeV2(change).changes.filter(({ type }) => type !== ConfChangeType.UpdateNode);
  if (changes.length > 0) raft.trace('ChangeConf', { changes });
}

/**
 * Returns why a change is not allowed now. Only one change may be pending, and a joint configuration must be left
 * before the next one is entered.
 */
function reasonToReject(raft: RaftState, leader: LeaderRole, change: ConfChangeV2): string | undefined {
  const { applied } = raft.log;
  const wantsLeaveJoint = change.changes.length === 0;
  if (leader.pendingConfIndex > applied) {
    return `possible unapplied conf change at index ${leader.pendingConfIndex} (applied to ${applied})`;
  }
  const alreadyJoint = isJoint(raft.tracker.config);
  if (alreadyJoint && !wantsLeaveJoint) return 'must transition out of joint config first';
  if (!alreadyJoint && wantsLeaveJoint) return 'not in joint state; refusing empty conf change';
  // The leader would treat it as the change that leaves, but applying it would enter a joint configuration.
  if (wantsLeaveJoint && !isLeaveJoint(change)) return 'refusing empty conf change that asks for a joint config';
  return undefined;
}

/** Adds term and index to the entries and appends them to the log, unless too many bytes are uncommitted. */
export function appendOwnEntries(
  raft: RaftState,
  leader: LeaderRole,
  proposed: readonly EntryInit[],
): RaftError | undefined {
  let size = 0;
  for (let i = 0; i < proposed.length; i++) size += (proposed[i] as EntryInit).data?.length ?? 0;
  const dropped = countUncommitted(raft, leader, size);
  if (dropped !== undefined) return dropped;
  const { term } = raft;
  const first = raft.log.lastIndex() + 1;
  appendAndAcknowledge(
    raft,
    mapToEntries(proposed, ({ type = EntryType.Normal, data = emptyBytes }, i) =>
      createEntry(term, first + i, type, data),
    ),
  );
  return undefined;
}

/**
 * Counts proposed bytes and drops proposals above the limit. A proposal that is larger than the limit is accepted when
 * nothing else is pending. Entries without payload are always accepted: a new leader needs its first entry, and a joint
 * configuration must be left.
 */
function countUncommitted(raft: RaftState, leader: LeaderRole, size: number): RaftError | undefined {
  const { uncommittedBytes } = leader;
  if (uncommittedBytes > 0 && size > 0 && uncommittedBytes + size > raft.settings.maxUncommittedEntriesSize) {
    raft.logger.warn?.(
      `${hex(raft.id)} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
    );
    return proposalDropped;
  }
  leader.uncommittedBytes += size;
  return undefined;
}

/** Appends entries. The leader acknowledges them like any other node, as soon as they are durable. */
function appendAndAcknowledge(raft: RaftState, entries: readonly Entry[]): void {
  const lastIndex = raft.log.append(entries);
  if (raft.settings.tracer !== undefined) {
    for (const { type } of entries) if (type === EntryType.Normal) raft.trace('Replicate');
  }
  const own = draftMessage(MessageType.MsgAppResp, raft.id);
  own.index = lastIndex;
  raft.send(own);
}
