import assert from 'node:assert/strict';
import { type LogFields, MemoryDisk, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { Message } from '@quorate/raft';
import type { DataDirectoryLayout } from '@quorate/storage';
import { electionMs, makeReplica } from '../../loop/testing/make-replica.ts';
import { type LogStatus, LogStatusFile } from '../log-status.ts';
import { LostLogGuard } from '../lost-log-guard.ts';
import type { ListedMember } from '../member-lists.ts';

/** The first byte of an entry is its kind. A record says that a member has served. */
const EntryKind = { record: 1, write: 2 } as const;

const ignored = { applied() {}, failed() {} };
const urlOf = (id: bigint): string => `http://m${id}`;

/** A real replica behind a real guard. Its log has only the entries with which a cluster starts. */
class GuardedMember {
  readonly id: bigint;
  readonly setup: ReturnType<typeof makeReplica>['setup'];
  readonly replica: ReturnType<typeof makeReplica>['replica'];
  readonly warnings: { readonly text: string; readonly fields: LogFields | undefined }[] = [];
  guard: LostLogGuard | undefined;
  private readonly cluster: GuardedCluster;
  private readonly disk = new MemoryDisk();
  private readonly file = new LogStatusFile(this.disk, { member: '/member' } as DataDirectoryLayout);

  constructor(cluster: GuardedCluster, id: bigint) {
    const { clock, ids } = cluster;
    const { setup, replica } = makeReplica({}, ids, { id, clock, checkQuorum: true, preVote: true });
    this.cluster = cluster;
    this.id = id;
    this.setup = setup;
    this.replica = replica;
    replica.network = { ...replica.network, send: (messages) => cluster.send(messages) };
  }

  /** The values of the applied writes. */
  get values(): number[] {
    return this.applied(EntryKind.write);
  }

  /** Returns the status with which the member would restart. */
  storedStatus(): Promise<LogStatus> {
    return this.file.load();
  }

  members(): ListedMember[] {
    const served = this.applied(EntryKind.record).map(BigInt);
    return this.cluster.ids.map((id) => ({
      id,
      peerUrls: [urlOf(id)],
      isLearner: false,
      hasServed: served.includes(id),
    }));
  }

  write(value: number): void {
    this.replica.proposeAsLeader(EntryKind.write, Uint8Array.of(value), ignored);
  }

  async start(kind: 'unverified' | 'restored' | 'complete'): Promise<void> {
    const { cluster, replica, setup, file, id } = this;
    await this.disk.makeDirectory('/member');
    await file.save({ kind: kind === 'restored' ? 'complete' : kind });
    replica.start();
    await cluster.clock.settleAsync();
    // A restore writes the first entries as a snapshot.
    if (kind === 'restored') setup.raftStorage.compact(cluster.ids.length);
    const guard = new LostLogGuard(
      {
        clock: cluster.clock,
        logger: { ...silentLogger, warn: (text, fields) => void this.warnings.push({ text, fields }) },
        memberId: id,
        replica,
        raftStorage: setup.raftStorage,
        logStatus: kind === 'restored' ? { kind } : await file.load(),
        logStatusFile: file,
        members: () => this.members(),
        firstPeers: [],
        fetchMembers: async (url) => cluster.listAt(url, id),
        onComplete: () => replica.propose(EntryKind.record, Uint8Array.of(Number(id)), ignored),
        onFatal: (error) => setup.fatal.push(error),
      },
      {
        electionMs,
        dataDir: '/',
        peerUrls: [],
        advice: 'replace',
        conflictAdvice: 'choose',
        staleLogError: (finding) => new Error(finding),
        oldClusterError: () => new Error('old cluster'),
      },
    );
    setup.onApply = () => cluster.clock.defer(() => guard.entriesApplied());
    this.guard = guard;
    guard.start();
  }

  stop(): void {
    this.guard?.stop();
    void this.replica.stop();
  }

  private applied(kind: number): number[] {
    return this.setup.applied.flatMap(({ data }) => (data[0] === kind ? [data[1] as number] : []));
  }
}

/** Runs guarded members on one manual clock. The member with the lowest id has the shortest election timeout. */
export class GuardedCluster {
  readonly clock = new ManualClock();
  readonly ids: readonly bigint[];
  /** These members reach no other member. */
  readonly isolated = new Set<bigint>();
  /** Requests for member lists fail while this is false. */
  servesLists = true;
  /** Changes or drops a message. */
  onTheWay = (message: Message): Message | undefined => message;
  private readonly members = new Map<bigint, GuardedMember>();

  constructor(size: number) {
    this.ids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
  }

  member(id: bigint): GuardedMember {
    return this.members.get(id) ?? assert.fail(`member ${id} has not started`);
  }

  /** Starts a member with a new log. An earlier process of that member ends, and its log is lost. */
  async start(id: bigint, kind: Parameters<GuardedMember['start']>[0] = 'unverified'): Promise<GuardedMember> {
    this.members.get(id)?.stop();
    const member = new GuardedMember(this, id);
    this.members.set(id, member);
    await member.start(kind);
    return member;
  }

  run(elections: number): Promise<void> {
    return this.clock.advanceAsync(elections * electionMs);
  }

  /** Returns the leader that each member knows. */
  leaders(): bigint[] {
    return this.ids.map((id) => this.member(id).replica.leader);
  }

  send(messages: readonly Message[]): void {
    for (const sent of messages) {
      const message = this.onTheWay(sent);
      if (message === undefined) continue;
      this.clock.setTimer(1, () => {
        if (this.areConnected(message.from, message.to)) this.members.get(message.to)?.guard?.receive(message);
      });
    }
  }

  listAt(url: string, requester: bigint): ListedMember[] | undefined {
    const member = this.members.values().find(({ id }) => urlOf(id) === url && this.areConnected(id, requester));
    return this.servesLists ? member?.members() : undefined;
  }

  private areConnected(one: bigint, other: bigint): boolean {
    return !this.isolated.has(one) && !this.isolated.has(other);
  }
}
