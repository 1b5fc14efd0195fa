import {
  etcdserverpb,
  GrpcStatus,
  type Init,
  instanceStatus,
  type Method,
  services,
  usersDigestStatus,
} from '@quorate/api';
import {
  AuthenticationError,
  CompactedError,
  callPolicies,
  type EtcdError,
  PermissionDeniedError,
} from '@quorate/client';
import { compareVersions } from '@quorate/state-machine';
import type { HashFields } from '../format/names.ts';
import type { Probe } from '../format/records.ts';
import { checksumOfUsers } from '../format/users.ts';
import type { JobContext } from './contract.ts';

const { Range, Txn } = services.KV.methods;
const { HashKV } = services.Maintenance.methods;
const { AuthStatus, UserList, UserGet, RoleList, RoleGet } = services.Auth.methods;

/** A probe is never longer than this, which the search for a time relies on. */
const timeoutMs = 5_000;
const scanTimeoutMs = 600_000;
/** etcd serves the range of one key without a scan. */
const anyKey = { key: Uint8Array.of(0), countOnly: true };

export const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export interface ClusterHead extends Probe {
  readonly clusterId: string;
  readonly member: string;
  readonly raftTerm: number;
  /** The monotonic time at which the read began. */
  readonly startMs: number;
  /** The id of the job at `byMs`. */
  readonly job: string;
}

export interface MemberStatus {
  /** It is missing with etcd, and until all members of a cluster run Quorate. */
  readonly instance: string | undefined;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  /** The members with a CORRUPT alarm. etcd names the id 0 if it cannot tell which member differs. */
  readonly corrupt: readonly string[];
  /** A compaction of this member removes the deletes of its own revision, which a watch from there then misses. */
  readonly losesDeletes: boolean;
}

export interface UsersRead {
  /** It changes with the users and roles. */
  readonly checksum: string;
  readonly calls: number;
  /** Users or roles were changed at some time. The checksum has only the count, which another history may reach too. */
  readonly areCounted: boolean;
  /** The cluster has never had a user or a role. */
  readonly isUntouched: boolean;
  /**
   * The cluster has users and runs etcd 3.4, so the checksum changes neither with a password nor with `auth enable`.
   */
  readonly isPartial: boolean;
}

/** Tells whether the cluster has rejected the user of the job. */
export const isDenied = (error: unknown): boolean =>
  error instanceof AuthenticationError || error instanceof PermissionDeniedError;

const summaryOf = (responses: readonly unknown[]) => ({
  checksum: checksumOfUsers(responses),
  calls: responses.length,
});

const summaryOfStatus = ({ enabled, authRevision }: etcdserverpb.AuthStatusResponse) =>
  summaryOf([[enabled, authRevision]]);

/** The unary calls of a job. None of them changes data. */
export class ClusterReads {
  private readonly deps: Pick<JobContext, 'client' | 'clock' | 'wall'>;
  private readonly signal: AbortSignal;

  constructor(deps: ClusterReads['deps'], signal: AbortSignal) {
    this.deps = deps;
    this.signal = signal;
  }

  async head(): Promise<ClusterHead> {
    const { clock, wall } = this.deps;
    const [startMs, before] = [clock.nowMs(), wall.read()];
    const { header } = await this.call(Range, anyKey);
    const { revision, clusterId, memberId, raftTerm } = header as etcdserverpb.ResponseHeader;
    const { wallMs: byMs, job } = wall.read();
    const untilMs = job === before.job ? before.wallMs : byMs - Math.ceil(clock.nowMs() - startMs);
    const ids = { clusterId: clusterId.toString(16), member: memberId.toString(16) };
    return { ...ids, revision, untilMs, byMs, raftTerm, startMs, job };
  }

  async isCompacted(revision: number): Promise<boolean> {
    try {
      await this.call(Range, { ...anyKey, revision });
      return false;
    } catch (error) {
      if (error instanceof CompactedError) return true;
      throw error;
    }
  }

  /** A member rejects an empty key. A proxy with a namespace adds its prefix to the key first. */
  async endpointKind(): Promise<'member' | 'proxy' | 'namespace'> {
    const requestRange = etcdserverpb.RangeRequest.create({ countOnly: true });
    try {
      await this.call(Txn, { success: [etcdserverpb.RequestOp.create({ requestRange })] });
      return 'namespace';
    } catch (error) {
      const { message, code } = error as EtcdError;
      if (!message.includes('key is not provided')) throw error;
      // etcd's proxy passes the message on, but not its status.
      if (code !== GrpcStatus.InvalidArgument) return 'proxy';
    }
    // A proxy lists itself, without an id.
    const { members } = await this.call(services.Cluster.methods.MemberList, {});
    return members.some(({ id }) => id === 0n) ? 'proxy' : 'member';
  }

  /** Scans the index of the member. */
  async keyCount(revision: number): Promise<number> {
    return (await this.call(Range, { ...allKeys, countOnly: true, revision }, scanTimeoutMs)).count;
  }

  async status(): Promise<MemberStatus> {
    const { instance, raftIndex, raftAppliedIndex, errors, version } = await this.call(instanceStatus, {});
    const alarms = errors.filter((text) => text.includes('CORRUPT'));
    return {
      instance: instance || undefined,
      raftIndex,
      appliedIndex: raftAppliedIndex,
      corrupt: alarms.map((text) => BigInt(/memberID:\s*(\d+)/.exec(text)?.[1] ?? 0).toString(16)),
      losesDeletes: compareVersions(version, version.startsWith('3.4.') ? '3.4.34' : '3.5.16') < 0,
    };
  }

  /** @returns 0 if the lease has ended */
  async grantedSeconds(id: bigint): Promise<number> {
    return (await this.call(services.Lease.methods.LeaseTimeToLive, { id })).grantedTtl;
  }

  /** @param revision is 0 for the current one */
  async hash(revision = 0): Promise<Omit<HashFields, 'timeMs'>> {
    const { header, hashRevision, compactRevision, hash } = await this.call(HashKV, { revision }, scanTimeoutMs);
    return { revision: hashRevision || (header?.revision ?? 0), compactRevision: Math.max(0, compactRevision), hash };
  }

  async users(): Promise<UsersRead> {
    const status = await this.call(AuthStatus, {}).catch((error: EtcdError) =>
      error.code === GrpcStatus.Unimplemented ? undefined : Promise.reject(error),
    );
    if (status === undefined) return this.listUsers();
    const areCounted = status.authRevision > 1;
    const summary = summaryOfStatus(status);
    return { ...summary, areCounted, isUntouched: !areCounted && !status.enabled, isPartial: false };
  }

  /**
   * Reads a digest of the users, their passwords and the roles, which only Quorate has.
   * @returns undefined if the member has none, or if the users have changed since `read`
   */
  async usersDigest(read: UsersRead): Promise<string | undefined> {
    const status = await this.call(usersDigestStatus, {}).catch((error: unknown) =>
      // A user without the role root gets a clearer error from the snapshot.
      error instanceof PermissionDeniedError ? undefined : Promise.reject(error),
    );
    return status !== undefined && summaryOfStatus(status).checksum === read.checksum ? status.digest : undefined;
  }

  private async listUsers(): Promise<UsersRead> {
    const [{ users }, { roles }] = await Promise.all([this.call(UserList, {}), this.call(RoleList, {})]);
    const responses: unknown[] = [users, roles];
    for (const name of users) responses.push((await this.call(UserGet, { name })).roles);
    for (const role of roles) {
      const { perm } = await this.call(RoleGet, { role });
      responses.push(perm.map(({ permType, key, rangeEnd }) => [permType, [...key], [...rangeEnd]]));
    }
    return { ...summaryOf(responses), areCounted: false, isUntouched: false, isPartial: users.length > 0 };
  }

  private call<Request, Response>(method: Method<Request, Response>, request: Init<Request>, ms = timeoutMs) {
    const options = { timeoutMs: ms, signal: this.signal, policy: callPolicies.read };
    return this.deps.client.call(method, method.request.create(request), options);
  }
}
