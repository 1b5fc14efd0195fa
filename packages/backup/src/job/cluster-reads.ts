import { type etcdserverpb, GrpcStatus, type Init, type Method, services } from '@quorate/api';
import { crc32c, utf8ToBytes } from '@quorate/base';
import { CompactedError, callPolicies, type EtcdError } from '@quorate/client';
import { compareVersions } from '@quorate/state-machine';
import { hex32 } from '../format/names.ts';
import type { Probe } from '../format/records.ts';
import { type JobDeps, wallMsOf } from './contract.ts';

const { Range } = services.KV.methods;
const { Status, HashKV } = services.Maintenance.methods;
const { AuthStatus, UserList, UserGet, RoleList, RoleGet } = services.Auth.methods;

/** A probe is never longer than this, which the search for a time relies on. */
const timeoutMs = 5_000;
const hashTimeoutMs = 600_000;
/** etcd serves the range of one key without a scan. */
const anyKey = { key: Uint8Array.of(0), countOnly: true };

export interface ClusterHead extends Probe {
  readonly clusterId: string;
  readonly memberId: bigint;
  readonly raftTerm: number;
}

/** The unary calls of a job. None of them changes data. */
export class ClusterReads {
  private readonly deps: Pick<JobDeps, 'client' | 'clock'>;
  private readonly signal: AbortSignal;

  constructor(deps: ClusterReads['deps'], signal: AbortSignal) {
    this.deps = deps;
    this.signal = signal;
  }

  async head(): Promise<ClusterHead> {
    const untilMs = wallMsOf(this.deps.clock);
    const { header } = await this.call(Range, anyKey);
    const { revision, clusterId, memberId, raftTerm } = header as etcdserverpb.ResponseHeader;
    const byMs = wallMsOf(this.deps.clock);
    return { revision, untilMs, byMs, clusterId: clusterId.toString(16), memberId, raftTerm };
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

  /** Tells whether a compaction of this member removes the deletes of its own revision, which a watch from there then misses. */
  async losesDeletes(): Promise<boolean> {
    const { version } = await this.call(Status, {});
    return compareVersions(version, version.startsWith('3.4.') ? '3.4.34' : '3.5.16') < 0;
  }

  async raftIndex(): Promise<number> {
    return (await this.call(Status, {})).raftIndex;
  }

  async appliedIndex(): Promise<number> {
    return (await this.call(Status, {})).raftAppliedIndex;
  }

  /** @returns 0 if the lease has ended */
  async grantedSeconds(id: bigint): Promise<number> {
    return (await this.call(services.Lease.methods.LeaseTimeToLive, { id })).grantedTtl;
  }

  async hash(): Promise<{ readonly revision: number; readonly compactRevision: number; readonly hash: number }> {
    const { header, hashRevision, compactRevision, hash } = await this.call(HashKV, {}, hashTimeoutMs);
    return { revision: hashRevision || (header?.revision ?? 0), compactRevision: Math.max(0, compactRevision), hash };
  }

  /** Returns a checksum of the users and roles, and the number of calls for it. With etcd 3.4 it does not change with a password. */
  async users(): Promise<{ readonly checksum: string; readonly calls: number }> {
    const responses = await this.call(AuthStatus, {}).then(
      ({ enabled, authRevision }) => [[enabled, authRevision]],
      (error: EtcdError) => (error.code === GrpcStatus.Unimplemented ? this.listUsers() : Promise.reject(error)),
    );
    return { checksum: hex32(crc32c(0, utf8ToBytes(JSON.stringify(responses)))), calls: responses.length };
  }

  private async listUsers(): Promise<unknown[]> {
    const [{ users }, { roles }] = await Promise.all([this.call(UserList, {}), this.call(RoleList, {})]);
    const responses: unknown[] = [users, roles];
    for (const name of users) responses.push((await this.call(UserGet, { name })).roles);
    for (const role of roles) {
      const { perm } = await this.call(RoleGet, { role });
      responses.push(perm.map(({ permType, key, rangeEnd }) => [permType, [...key], [...rangeEnd]]));
    }
    return responses;
  }

  private call<Request, Response>(method: Method<Request, Response>, request: Init<Request>, ms = timeoutMs) {
    const options = { timeoutMs: ms, signal: this.signal, policy: callPolicies.read };
    return this.deps.client.call(method, method.request.create(request), options);
  }
}
