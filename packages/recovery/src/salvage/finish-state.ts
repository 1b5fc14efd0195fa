import { etcdserverpb } from '@quorate/api';
import {
  copyBytes,
  emptyBytes,
  latin1FromBytes,
  latin1ToBytes,
  nextTurn,
  type SequentialWriter,
  utf8FromBytes,
  utf8ToBytes,
} from '@quorate/base';
import { EntryType } from '@quorate/raft';
import { isRestoreMarker, KeyValueFields, type MvccStore } from '@quorate/state-machine';
import { type Backend, BucketId } from '@quorate/storage';
import type { LogReplay } from '../healing/log-replay.ts';
import { type BuiltState, putLease } from './build-state.ts';
import type { Doubts, KeyDoubt } from './doubts.ts';
import type { History } from './history.ts';
import type { SourceDeps, Sources } from './read-sources.ts';
import { fingerprintOf, lastPutsOf, writesOf } from './requests.ts';
import { EntryChain, type Request, requestOf } from './salvaged-log.ts';

/** What the intact entries show, whether or not they were applied. */
export interface LogEvidence {
  /** The state has the effects of the entries up to this one. Without an index of its own, it may have more. */
  readonly appliedIndex: number;
  /** The index of the last entry that has enabled authentication, or that needed it, unless a later one disabled it. */
  readonly authIndex: number;
  /** A write shows that authentication was off, and the log has all entries since. */
  readonly provesAuthOff: boolean;
  /** The highest revision that a compaction names. */
  readonly compactedRevision: number;
  /** An entry that was not applied changes the members. */
  readonly changesMembers: boolean;
}

const plausibleRevisionMax = 1e12;

/** Reads all logs, and notes the keys of the entries that were not applied. */
export async function readEvidence(
  deps: SourceDeps,
  { logs }: Sources,
  history: History,
  state: BuiltState,
  replay: LogReplay,
): Promise<LogEvidence> {
  let [enabled, disabled, lastOpenWrite, compactedRevision, changesMembers] = [0, 0, 0, 0, false];
  const { doubts } = state;
  const lastPuts = lastPutsOf(history);
  const index = state.index ?? (await firstIndexOf(deps, logs, [...lastPuts].at(-1)));
  for (const log of logs) {
    await log.visitAll(deps, (entry) => {
      const request = requestOf(entry);
      changesMembers ||= entry.index > index && entry.type !== EntryType.Normal;
      if (request === undefined) return;
      if (request.authEnable ?? request.authenticate) enabled = Math.max(enabled, entry.index);
      // A compaction of a future revision fails, and its number may be any.
      const compacted = Number(request.compaction?.revision ?? 0);
      if (compacted < plausibleRevisionMax) compactedRevision = Math.max(compactedRevision, compacted);
      if (request.authDisable) disabled = Math.max(disabled, entry.index);
      if (isOpenWrite(request, lastPuts)) lastOpenWrite = Math.max(lastOpenWrite, entry.index);
      if (entry.index > index) doubts.noteLost(request, replay);
      else if (doubts.lost.length > 0) doubts.noteEarlier(request, replay.store);
    });
  }
  const { lastIndex } = new EntryChain(logs, lastOpenWrite);
  const isComplete = logs.every(({ highestIndex, end }) => highestIndex <= lastIndex && end !== 'damaged');
  const provesAuthOff = lastOpenWrite > enabled && isComplete;
  return {
    appliedIndex: index,
    authIndex: enabled > disabled ? enabled : 0,
    provesAuthOff,
    compactedRevision,
    changesMembers,
  };
}

/** Returns the index of the first entry that has this put, or 0. */
async function firstIndexOf(deps: SourceDeps, logs: Sources['logs'], fingerprint: number | undefined): Promise<number> {
  let first = Infinity;
  for (const log of logs) {
    await log.visitAll(deps, (entry) => {
      const request = entry.index < first ? requestOf(entry) : undefined;
      if (request && writesOf(request).puts.some((put) => fingerprintOf(put) === fingerprint)) first = entry.index;
    });
  }
  return first === Infinity ? 0 : first;
}

/**
 * Tells whether a write shows that authentication was off. An anonymous put fails while it is on. A write with a
 * certificate has the auth revision, which stays 1 until a user is added.
 */
function isOpenWrite(request: Request, appliedPuts: ReadonlySet<number>): boolean {
  const { username = '', authRevision = 0 } = request.header ?? {};
  const { puts } = writesOf(request);
  return puts.some((put) => (username === '' ? appliedPuts.has(fingerprintOf(put)) : authRevision === 1));
}

/** The numbers of keys and leases in a salvaged state. */
export interface KeyCounts extends Record<KeyDoubt | 'live' | 'newLeases', number> {
  /** The revision of the last record that is left. */
  lastRecord: number;
}

export const reportLine = (fields: object): Uint8Array => utf8ToBytes(`${JSON.stringify(fields)}\n`);

function keyLine(key: Uint8Array, doubt: KeyDoubt, revision: number | undefined): Uint8Array {
  const text = utf8FromBytes(key);
  const name = text.includes('\ufffd') ? { keyHex: key.toHex() } : { key: text };
  return reportLine({ kind: 'key', ...name, doubt, revision });
}

const recordsPerStep = 1000;

/**
 * Removes the history, and writes a line for each doubtful key. etcd counts the version of a key by its records, so it
 * must not get a history with gaps.
 */
export async function settleKeys(
  { clock }: SourceDeps,
  store: MvccStore,
  doubts: Doubts,
  report: SequentialWriter,
): Promise<KeyCounts> {
  const { backend } = store;
  await store.compact(store.currentRevision).physical;
  const counts: KeyCounts = {
    live: 0,
    outdated: 0,
    unchecked: 0,
    unconfirmed: 0,
    'lost-write': 0,
    missing: 0,
    newLeases: 0,
    lastRecord: 0,
  };
  const fields = new KeyValueFields();
  for (let next: readonly [number, number] | undefined = [0, 0]; next !== undefined; await nextTurn(clock)) {
    const [lines, changes]: [Uint8Array[], (() => void)[]] = [[], []];
    const [fromMain, fromSub]: readonly [number, number] = next;
    let count = 0;
    next = undefined;
    backend.scanRevisions(fromMain, fromSub, Number.MAX_SAFE_INTEGER, (main, sub, isTombstone, value) => {
      if (count++ === recordsPerStep) next = [main, sub];
      else if (isTombstone || isRestoreMarker(value))
        changes.push(() => backend.deleteRevision(main, sub, isTombstone));
      else {
        const { keyStart, keyEnd, lease } = fields.read(value);
        const doubt = doubts.of(latin1FromBytes(value, keyStart, keyEnd), main);
        [counts.live, counts.lastRecord] = [counts.live + 1, main];
        if (doubt !== undefined) counts[doubt]++;
        if (doubt !== undefined) lines.push(keyLine(value.subarray(keyStart, keyEnd), doubt, main));
        if (lease !== 0n) changes.push(() => (counts.newLeases += Number(putLease(backend, lease))));
      }
      return next === undefined;
    });
    for (const change of changes) change();
    for (const line of lines) await report.append(line);
  }
  for (const [key, doubt] of doubts.absentKeys(store)) {
    counts[doubt]++;
    await report.append(keyLine(latin1ToBytes(key), doubt, undefined));
  }
  return counts;
}

/** The alarms are those of members that the new cluster does not have. @returns whether one was CORRUPT */
export function removeAlarms(backend: Backend): boolean {
  const keys: Uint8Array[] = [];
  backend.range(BucketId.alarm, emptyBytes, undefined, Number.MAX_SAFE_INTEGER, (key) => keys.push(copyBytes(key)) > 0);
  for (const key of keys) backend.delete(BucketId.alarm, key);
  return keys.some((key) => etcdserverpb.AlarmMember.decode(key).alarm === etcdserverpb.AlarmType.CORRUPT);
}
