import assert from 'node:assert/strict';
import { etcdserverpb, type MemberInfo } from '@quorate/api';
import {
  concatBytes,
  copyBytes,
  type Logger,
  latin1FromBytes,
  MemoryDisk,
  noMetrics,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import { ConfChangeType, createConfChange, createEntry, type Entry, EntryType, encodeConfChange } from '@quorate/raft';
import { AuthStore, encodeMember } from '@quorate/state-machine';
import {
  type DataDirectoryLayout,
  encodeWalMetadata,
  type Instance,
  layoutOf,
  openBackend,
  SnapshotStore,
  segmentName,
  touchDirectory,
  Wal,
  writeInstanceRecord,
} from '@quorate/storage';
import { storedConfState } from '../directory/replay-membership.ts';
import { LogReplay } from '../healing/log-replay.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { NewMember } from '../restore/new-member.ts';
import type { Request } from '../salvage/salvaged-log.ts';
import { keysOf, putOf, config as stores } from '../salvage/testing/story.ts';

export const pageSize = 1024;
export const segmentBytes = 32 * 1024;
export const layout = layoutOf('/data');
export const firstSegment = `${layout.wal}/${segmentName(0, 0)}`;

export const config: RepairConfig = {
  ...stores,
  openDatabase: (deps, path, file) => openBackend(deps, path, { ...file, pageSize, checksums: true, onFatal() {} }),
  protectDatabase: (backend) => backend.protection?.start({ ageMs: 60_000, bytesMax: 1e6 }),
};

/** The clock stands at one second. `lines` gets each warning and error, with its fields as JSON. */
export function newDeps(disk = new MemoryDisk()) {
  const [clock, lines] = [new ManualClock({ turns: 'automatic' }), [] as string[]];
  clock.skip(1000);
  const log: Logger['warn'] = (message, fields) => lines.push(`${message} ${JSON.stringify(fields ?? {})}`);
  const [logger, passwords] = [{ ...silentLogger, warn: log, error: log }, { hashNow: (text: string) => `#${text}` }];
  return { disk, clock, lines, logger, passwords, sha256, random: new SeededRandom(1), metrics: noMetrics };
}

export type Deps = ReturnType<typeof newDeps>;

export const memberOf = (id: bigint): MemberInfo => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [],
  isLearner: false,
});

/** Describes the first of these members of the new cluster 8. */
export function newMember(...ids: bigint[]): NewMember {
  const changes = ids.map((id) => ({ nodeId: id, context: encodeMember(memberOf(id)) }));
  return {
    memberId: ids[0] as bigint,
    clusterId: 8n,
    bootstrap: { clusterId: 8n, members: ids.map(memberOf), changes },
  };
}

export function confEntry(index: number, type: ConfChangeType, member: MemberInfo, term = 2): Entry {
  const context = encodeMember({ ...member, isLearner: type === ConfChangeType.AddLearnerNode });
  const data = encodeConfChange(createConfChange({ type, nodeId: member.id, context }));
  return createEntry(term, index, EntryType.ConfChange, data);
}

export function requestEntry(index: number, request: Partial<Request>, term = 2): Entry {
  const { InternalRaftRequest, RequestHeader } = etcdserverpb;
  const header = RequestHeader.create({ id: BigInt(index), ...request.header });
  const data = InternalRaftRequest.encode(InternalRaftRequest.create({ ...request, header }));
  return createEntry(term, index, EntryType.Normal, copyBytes(data));
}

/** Returns the texts from `first` to `last`, which serve as keys and as values. */
export const names = (first: number, last: number): string[] =>
  Array.from({ length: last - first + 1 }, (_, i) => `k${String(first + i).padStart(2, '0')}`);

export interface MemberOptions {
  readonly layout?: DataDirectoryLayout;
  /** The files have neither checksums nor sync marks. */
  readonly isEtcd?: boolean;
}

/** Writes the files of member 1 of cluster 7. Entry 1 adds the member, so a put has its index as its revision. */
export class MemberFiles {
  readonly deps: Deps;
  readonly layout: DataDirectoryLayout;
  readonly wal: Wal;
  readonly replay: LogReplay;
  /** The user of the next requests. */
  header: Partial<etcdserverpb.RequestHeader> = {};

  private constructor(deps: Deps, own: DataDirectoryLayout, wal: Wal, replay: LogReplay) {
    this.deps = deps;
    this.layout = own;
    this.wal = wal;
    this.replay = replay;
  }

  static async begin(deps: Deps, { layout: own = layout, isEtcd = false }: MemberOptions = {}): Promise<MemberFiles> {
    await touchDirectory(deps.disk, own.snap);
    const backend = await openBackend(deps, own.database, { pageSize, checksums: !isEtcd, onFatal() {} });
    if (!isEtcd) config.protectDatabase(backend);
    const options = { directory: own.wal, segmentBytes, marksSyncs: !isEtcd };
    const wal = await Wal.create(deps, options, encodeWalMetadata({ nodeId: 1n, clusterId: 7n }));
    const files = new MemberFiles(deps, own, wal, await LogReplay.open(deps, config, backend));
    await files.add(confEntry(1, ConfChangeType.AddNode, memberOf(1n), 1));
    return files;
  }

  get nextIndex(): number {
    return this.wal.lastIndex + 1;
  }

  /** An entry that is not committed is not applied. */
  async add(entry: Entry, isCommitted = true): Promise<void> {
    const commit = isCommitted ? entry.index : this.wal.hardState.commit;
    this.wal.append({ term: entry.term, vote: 1n, commit }, [entry]);
    await this.wal.sync();
    if (isCommitted) this.replay.apply(entry);
  }

  apply(request: Partial<Request>, isCommitted = true): Promise<void> {
    const header = this.header as etcdserverpb.RequestHeader;
    return this.add(requestEntry(this.nextIndex, { ...request, header }), isCommitted);
  }

  /** Each text is `key=value`, or a key that is its own value. A page has room for a few values. */
  async put(texts: readonly string[], isCommitted = true): Promise<void> {
    for (const [key = '', value = key] of texts.map((text) => text.split('=')))
      await this.apply({ put: putOf(key, `<${value}>`.padEnd(200, '.')) }, isCommitted);
  }

  async enableAuth(): Promise<void> {
    const { AuthUserAddRequest, AuthUserGrantRoleRequest } = etcdserverpb;
    await this.apply({ authUserAdd: AuthUserAddRequest.create({ name: 'root', hashedPassword: 'eA==' }) });
    await this.apply({ authUserGrantRole: AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }) });
    await this.apply({ authEnable: etcdserverpb.AuthEnableRequest.create({}) });
    this.header = { username: 'root', authRevision: 1_000_000 };
  }

  commit(): Promise<void> {
    return this.replay.store.backend.commit();
  }

  /** Saves a snapshot, and deletes the entries up to it. */
  async purgeLog(): Promise<void> {
    const { wal, deps, replay } = this;
    await this.commit();
    const metadata = {
      index: wal.lastIndex,
      term: 2,
      confState: storedConfState(replay.store.backend, replay.cluster),
    };
    await new SnapshotStore(deps, this.layout.snap).save({ data: Uint8Array.of(1), metadata });
    wal.beginSegment();
    await wal.saveSnapshot(metadata);
    await deps.disk.remove(`${this.layout.wal}/${segmentName(0, 0)}`);
    await deps.disk.syncDirectory(this.layout.wal);
  }

  /** The database loses the entries after its last commit. */
  async kill(): Promise<void> {
    const { backend } = this.replay.store;
    backend.abandon();
    await this.replay.close();
    await backend.close();
    await this.wal.close();
  }
}

/** Runs a member that is killed after the script. */
export async function runMember(
  script: (member: MemberFiles) => Promise<unknown>,
  options: MemberOptions = {},
  deps = newDeps(),
): Promise<Deps> {
  const member = await MemberFiles.begin(deps, options);
  await script(member);
  await member.kill();
  return deps;
}

/** Puts the keys from k02 on. The database has a commit at each of these revisions but the last one. */
export const putUpTo =
  (...revisions: number[]) =>
  async (member: MemberFiles): Promise<void> => {
    for (const [i, revision] of revisions.entries()) {
      if (i > 0) await member.commit();
      await member.put(names(member.nextIndex, revision));
    }
  };

/** Reads a database. Its keys have the form that {@link MemberFiles.put} takes. */
export async function stateIn(deps: Deps, path = layout.database) {
  const backend = await config.openDatabase({ ...deps, onFatal() {} }, path, { readOnly: true });
  const replay = await LogReplay.open(deps, config, backend);
  const keys = [...keysOf(replay.store)].map(([key, { value }]) => {
    const text = latin1FromBytes(value).replace(/^<|>\.*$/g, '');
    return text === key ? key : `${key}=${text}`;
  });
  const { isEnabled } = new AuthStore({ backend, leases: replay.leases });
  const { currentRevision: revision } = replay.store;
  const state = { keys, revision, index: backend.consistentIndex, isAuthEnabled: isEnabled };
  backend.abandon();
  await replay.close();
  await backend.close();
  return state;
}

/** Returns the positions of a text in a file. */
export async function positionsOf({ disk }: Deps, path: string, text: string): Promise<number[]> {
  const found = [...latin1FromBytes(await disk.readFile(path)).matchAll(RegExp(text, 'g'))];
  assert.ok(found.length > 0, `${path} lacks ${text}`);
  return found.map(({ index }) => index);
}

/** Overwrites each page that has this text with zeros. */
export async function losePages(deps: Deps, text: string, path = layout.database): Promise<void> {
  for (const position of await positionsOf(deps, path, text))
    deps.disk.damage(path, position - (position % pageSize), new Uint8Array(pageSize));
}

/** Changes two bytes of each copy of this value in a file. */
export async function changeValue(deps: Deps, value: string, path: string): Promise<void> {
  for (const position of await positionsOf(deps, path, `<${value}>`))
    deps.disk.damage(path, position + 20, Uint8Array.of(65, 66));
}

/** Cuts the log within the entry of this value, as a power cut during its write does. */
export async function tearLog(deps: Deps, value: string, path = firstSegment): Promise<void> {
  const [position = 0] = await positionsOf(deps, path, `<${value}>`);
  deps.disk.cut(path, position);
}

/** Returns a database with its digest, as `snapshot save` writes it. */
export async function savedSnapshot({ disk }: Deps, path = layout.database): Promise<Uint8Array> {
  const [bytes, digest] = [await disk.readFile(path), sha256()];
  digest.update(bytes);
  return concatBytes([bytes, digest.finish()]);
}

export const saveInstance = ({ disk }: Deps, instance: Instance, more = {}, own = layout): Promise<void> =>
  writeInstanceRecord(disk, own, { clusterId: 7n, memberId: 1n, instance, confirmedIds: [], formerIds: [], ...more });
