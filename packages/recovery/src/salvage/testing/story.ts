import { etcdserverpb, mvccpb } from '@quorate/api';
import {
  copyBytes,
  emptyBytes,
  latin1FromBytes,
  latin1ToBytes,
  SeededRandom,
  type SequentialWriter,
  utf8FromBytes,
} from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { type Entry, EntryType } from '@quorate/raft';
import { AuthStore, Lessor, type MvccStore } from '@quorate/state-machine';
import { bucketNames, createMemoryBackend, type PlainBucketId } from '@quorate/storage';
import { LogReplay } from '../../healing/log-replay.ts';
import type { RepairConfig } from '../../repair-config.ts';
import { buildState } from '../build-state.ts';
import type { Checkpoint } from '../checkpoints.ts';
import { findRewind } from '../find-rewind.ts';
import { readEvidence, settleKeys } from '../finish-state.ts';
import type { History } from '../history.ts';
import { plainBucketIds } from '../plain-buckets.ts';
import { after, earlier, later, mainOf, positionOf, type Revisions } from '../positions.ts';
import type { SourceDeps, Sources } from '../read-sources.ts';
import { readSteps } from '../read-steps.ts';
import type { StoredRecord } from '../record-leaves.ts';
import type { Route } from '../route.ts';
import type { Request, SalvagedLog } from '../salvaged-log.ts';

const { Compare, CompareTarget, DeleteRangeRequest, InternalRaftRequest, PutRequest, RangeRequest, RequestOp } =
  etcdserverpb;
const deps = { clock: new NodeClock(), random: new SeededRandom(1), passwords: { hashNow: () => '' } };
const sourceDeps = deps as typeof deps & SourceDeps;
const stores: Partial<RepairConfig> = {
  learnersMax: 1,
  openLessor: (_deps, _cluster, backend) => new Lessor({ backend }, { ttlSecondsMin: 2 }),
  openAuth: (_deps, _cluster, leases, backend) => new AuthStore({ backend, leases, hashPassword: () => '' }),
};
export const config = stores as RepairConfig;

export const putOf = (key: string, value: string, more: Partial<etcdserverpb.PutRequest> = {}) =>
  PutRequest.create({ key: latin1ToBytes(key), value: latin1ToBytes(value), ...more });
export const deleteOf = (key: string, rangeEnd = '') =>
  DeleteRangeRequest.create({ key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) });
export const compareOf = (key: string, fields: Partial<etcdserverpb.Compare>) =>
  Compare.create({ key: latin1ToBytes(key), ...fields });
type Operation = Partial<etcdserverpb.RequestOp>;
export const txnOf = (compare: etcdserverpb.Compare[], success: Operation[], failure: Operation[] = []) =>
  etcdserverpb.TxnRequest.create({
    compare,
    success: success.map((one) => RequestOp.create(one)),
    failure: failure.map((one) => RequestOp.create(one)),
  });

/** What is wrong with the files of a story. */
export interface Damage {
  /** The records of these ascending revisions are lost. If the last one is infinite, so is the last leaf. */
  readonly lost?: readonly Revisions[];
  readonly buckets?: readonly PlainBucketId[];
  /** Old leaves still have the records of these lost revisions. */
  readonly oldLeaves?: readonly number[];
  readonly lacksChecksums?: boolean;
  /** The file has damage that nothing locates. */
  readonly isSuspect?: boolean;
  /** The records of these revisions have another last byte. */
  readonly changed?: readonly number[];
  /** Pages also have the records after the checkpoint. */
  readonly hasLaterLeaves?: boolean;
  /** The log ends with this entry. */
  readonly lastIndex?: number;
}

export const revisions = (first: number, last = first): Revisions => ({ first, last });

/** Applies requests as a member does, and gives a salvage their log and a checkpoint, without files. */
export class Story {
  /** The user of the next requests. */
  header: Partial<etcdserverpb.RequestHeader> = {};
  private readonly replay: LogReplay;
  private entries: Entry[] = [];
  private saved: ReturnType<Story['copy']> | undefined;

  private constructor(replay: LogReplay) {
    this.replay = replay;
  }

  static async begin(): Promise<Story> {
    return new Story(await LogReplay.open(deps, config, createMemoryBackend(deps)));
  }

  get revision(): number {
    return this.replay.store.currentRevision;
  }

  get index(): number {
    return this.replay.store.backend.consistentIndex;
  }

  get keys(): Map<string, mvccpb.KeyValue> {
    return keysOf(this.replay.store);
  }

  get values(): Record<string, string> {
    return valuesOf(this.keys);
  }

  modOf(key: string): number {
    const record = this.replay.store.get(latin1ToBytes(key));
    return record === undefined ? 0 : mvccpb.KeyValue.decode(record).modRevision;
  }

  /** @returns the revision after the request, as the other requests do */
  apply(request: Partial<Request>): number {
    const index = this.index + 1;
    const header = etcdserverpb.RequestHeader.create({ id: BigInt(index), ...this.header });
    const data = copyBytes(InternalRaftRequest.encode(InternalRaftRequest.create({ ...request, header })));
    this.entries.push({ index, term: 2, type: EntryType.Normal, data });
    this.replay.apply(this.entries.at(-1) as Entry);
    return this.revision;
  }

  put(key: string, value: string, lease = 0n): number {
    return this.apply({ put: putOf(key, value, { lease }) });
  }

  delete(key: string, rangeEnd = ''): number {
    return this.apply({ deleteRange: deleteOf(key, rangeEnd) });
  }

  /** Creates, updates or deletes a key as Kubernetes does. */
  swap(key: string, value: string | undefined, modRevision = this.modOf(key), lease = 0n): number {
    const write =
      value === undefined ? { requestDeleteRange: deleteOf(key) } : { requestPut: putOf(key, value, { lease }) };
    const read = { requestRange: RangeRequest.create({ key: latin1ToBytes(key) }) };
    return this.apply({ txn: txnOf([compareOf(key, { target: CompareTarget.MOD, modRevision })], [write], [read]) });
  }

  grant(id: bigint): void {
    this.apply({ leaseGrant: etcdserverpb.LeaseGrantRequest.create({ id, ttl: 1000 }) });
  }

  revoke(id: bigint): number {
    return this.apply({ leaseRevoke: etcdserverpb.LeaseRevokeRequest.create({ id }) });
  }

  setNoSpace(isActive: boolean): void {
    const { AlarmAction, AlarmRequest, AlarmType } = etcdserverpb;
    const action = isActive ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE;
    this.apply({ alarm: AlarmRequest.create({ action, memberId: 1n, alarm: AlarmType.NOSPACE }) });
  }

  addUser(name: string): void {
    this.apply({ authUserAdd: etcdserverpb.AuthUserAddRequest.create({ name, hashedPassword: 'eA==' }) });
  }

  /** The next requests are those of root, with a token that never gets old. */
  enableAuth(): void {
    this.addUser('root');
    this.apply({ authUserGrantRole: etcdserverpb.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }) });
    this.apply({ authEnable: etcdserverpb.AuthEnableRequest.create({}) });
    this.header = { username: 'root', authRevision: 1_000_000 };
  }

  async compact(revision = this.revision): Promise<void> {
    this.apply({ compaction: etcdserverpb.CompactionRequest.create({ revision }) });
    await this.replay.store.whenCompacted();
  }

  purgeLog(): void {
    this.entries = [];
  }

  /** Without a call, the checkpoint has all entries. */
  commit(): void {
    this.saved = this.copy();
  }

  /** Returns the sources, and the route from the checkpoint. */
  files(damage: Damage): { readonly sources: Sources; readonly route: Route } {
    const { lost = [], buckets = [], lacksChecksums = false, lastIndex = Infinity } = damage;
    const { index, revision, compacted, pairs, records } = this.saved ?? this.copy();
    const history = historyOf(damage.hasLaterLeaves ? this.copy() : { revision, compacted, records }, damage);
    const known: Partial<Record<keyof Checkpoint, unknown>> = {
      tree: { elements: (name: string) => (buckets.some((id) => bucketNames[id] === name) ? [] : pairs.get(name)) },
      source: { isSuspect: damage.isSuspect === true },
      index,
      term: 2,
      revision: lost.at(-1)?.last === Infinity ? undefined : revision,
      damagedBuckets: new Set(buckets),
      isVerified: !lacksChecksums && damage.isSuspect !== true,
      isNewest: true,
    };
    const checkpoint = known as Checkpoint;
    const logs = [logOf(this.entries.filter((entry) => entry.index <= lastIndex))];
    const sources = { sources: [], checkpoints: [checkpoint], logs, conflicts: [], restoredRevision: 0, notes: [] };
    return { sources, route: { checkpoint, history, index } };
  }

  readSteps(damage: Damage) {
    const { sources, route } = this.files(damage);
    return readSteps(sourceDeps, config, this.replay.store.backend, sources.logs, route.checkpoint as Checkpoint);
  }

  findRewind(damage: Damage) {
    const { sources, route } = this.files(damage);
    return findRewind(sourceDeps, sources.logs, route.checkpoint as Checkpoint, route.history);
  }

  /** Follows the route from the checkpoint, with these changes. */
  async salvage(damage: Damage, changes: Partial<Route> = {}, changedSources: Partial<Sources> = {}) {
    const files = this.files(damage);
    const [route, sources] = [
      { ...files.route, ...changes },
      { ...files.sources, ...changedSources },
    ];
    const backend = createMemoryBackend(deps);
    const state = await buildState(sourceDeps, config, backend, sources, route);
    if (damage.lastIndex !== undefined) state.doubts.addShortLog();
    const replay = await LogReplay.open(deps, config, backend);
    await readEvidence(sourceDeps, sources, route.history, state, replay);
    const doubts: Record<string, string> = {};
    const append = async (line: Uint8Array) => {
      const { key, doubt } = JSON.parse(utf8FromBytes(line));
      doubts[key] = doubt;
    };
    const counts = await settleKeys(sourceDeps, replay.store, state.doubts, { append } as SequentialWriter);
    const keys = keysOf(replay.store);
    await replay.close();
    return { state, counts, keys, values: valuesOf(keys), doubts, lost: state.doubts.lost };
  }

  private copy() {
    const { backend, compactRevision, currentRevision: revision } = this.replay.store;
    const records: { position: bigint; isTombstone: boolean; value: Uint8Array }[] = [];
    backend.scanRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, sub, isTombstone, value) => {
      return records.push({ position: positionOf(main, sub), isTombstone, value: copyBytes(value) }) > 0;
    });
    const pairs = new Map<unknown, object[]>();
    for (const id of plainBucketIds) {
      const all: object[] = [];
      pairs.set(bucketNames[id], all);
      backend.range(id, emptyBytes, undefined, Number.MAX_SAFE_INTEGER, (key, value) => {
        return all.push({ key: copyBytes(key), value: copyBytes(value), isBucket: false }) > 0;
      });
    }
    return { index: this.index, revision, compacted: Math.max(0, compactRevision), records, pairs };
  }
}

export function keysOf(store: MvccStore): Map<string, mvccpb.KeyValue> {
  const result = store.range(RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
  const pairs = typeof result === 'string' ? [] : result.kvs.map((one) => mvccpb.KeyValue.decode(one));
  return new Map(pairs.map((pair) => [latin1FromBytes(pair.key), pair]));
}

const valuesOf = (keys: ReadonlyMap<string, mvccpb.KeyValue>): Record<string, string> =>
  Object.fromEntries([...keys].map(([key, { value }]) => [key, latin1FromBytes(value)]));

function historyOf(
  { revision, compacted, records }: Omit<ReturnType<Story['copy']>, 'index' | 'pairs'>,
  { lost = [], changed = [], lacksChecksums = false, oldLeaves = [], isSuspect = false }: Damage,
): History {
  const isLost = (main: number) => lost.some(({ first, last }) => first <= main && main <= last);
  const left: StoredRecord[] = records
    .filter(({ position }) => !isLost(mainOf(position)) || oldLeaves.includes(mainOf(position)))
    .map((record) => ({
      ...record,
      value: changed.includes(mainOf(record.position)) ? record.value.with(-1, 0x21) : record.value,
      key: mvccpb.KeyValue.decode(record.value).key,
      isVerified: !lacksChecksums,
      isSuspect,
    }));
  const end = (last: number) => after(Math.min(last, Number.MAX_SAFE_INTEGER - 1));
  const lastComplete = lost.at(-1)?.last === Infinity ? (lost.at(-1) as Revisions).first - 1 : revision;
  const history: Partial<History> = {
    finished: compacted,
    scheduled: compacted,
    lastComplete,
    lastSeen: Math.max(lastComplete, compacted),
    gaps: (from, to) =>
      lost
        .map(({ first, last }) => ({ from: later(positionOf(first), after(from)), to: earlier(end(last), end(to)) }))
        .filter((gap) => gap.from < gap.to),
    *records(from, to) {
      yield* left.filter(({ position }) => from < mainOf(position) && mainOf(position) <= to);
    },
  };
  return history as History;
}

function logOf(entries: readonly Entry[]): SalvagedLog {
  const highestIndex = entries.at(-1)?.index ?? 0;
  const runs: object[] = [];
  const visitAll: SalvagedLog['visitAll'] = async (_deps, visit) => {
    for (const entry of entries) visit(entry);
  };
  const log = { runs, highestIndex, end: 'clean', visitAll } as SalvagedLog;
  const [first, checksums] = [entries[0]?.index ?? 1, entries.map(() => 1)];
  runs.push({ log, term: 2, first, ordinal: 0, checksums, commit: { index: highestIndex } });
  return log;
}
