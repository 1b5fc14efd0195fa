import { etcdserverpb, type Method, services } from '@quorate/api';
import { choose } from '../arguments.ts';
import type { CancelSignal } from '../cancel-signal.ts';
import { checkOptions } from '../check-options.ts';
import type { CallOptions, CallPolicy } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { EtcdError, UnavailableError } from '../errors.ts';
import { revisionOf } from '../keys/operations.ts';
import { knownOptions } from '../known-options.ts';
import { withJson } from '../with-json.ts';
import { Snapshot } from './snapshot.ts';

const { methods } = services.Maintenance;
const { AlarmAction, AlarmType, DowngradeAction } = etcdserverpb;

/** The options of calls that concern one member. */
export interface MemberCallOptions extends CallOptions {
  /** The member to call. The default is the member to which the client is connected. */
  readonly endpoint?: string | undefined;
}

/** The state of a member, as that member reports it. */
export interface MemberStatus {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly version: string;
  /** The size of the database file. */
  readonly databaseBytes: number;
  /** The part of the file that contains data. Defragmentation releases the rest. */
  readonly databaseBytesInUse: number;
  /** The database size at which the member rejects puts. The value is 0 if the member does not report it. */
  readonly databaseBytesMax: number;
  /** The id of the leader; 0 if there is none. */
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly storageVersion: string;
  /** Problems such as `NOSPACE`, as the member describes them. */
  readonly errors: readonly string[];
}

/** `NOSPACE`: the database has reached its quota. `CORRUPT`: the members have different data. */
export type AlarmName = 'NOSPACE' | 'CORRUPT';

/** An alarm, and the member that has raised it. */
export interface Alarm {
  readonly memberId: bigint;
  readonly alarm: AlarmName;
}

/** Runs a call with a caller that uses only one endpoint. */
export type AtEndpoint = <Result>(endpoint: string, run: (caller: Caller) => Promise<Result>) => Promise<Result>;

/** The maintenance calls, such as status, defragmentation, alarms and snapshots. */
export class MaintenanceCalls {
  private readonly caller: Caller;
  private readonly atEndpoint: AtEndpoint;
  private readonly endpoints: () => readonly string[];

  constructor(caller: Caller, atEndpoint: AtEndpoint, endpoints: () => readonly string[]) {
    this.caller = caller;
    this.atEndpoint = atEndpoint;
    this.endpoints = endpoints;
  }

  async status(options: MemberCallOptions = {}): Promise<MemberStatus> {
    checkOptions('status', options, knownOptions.memberCall);
    const response = await this.callMember(methods.Status, {}, callPolicies.localRead, options);
    return withJson({
      clusterId: response.header?.clusterId ?? 0n,
      memberId: response.header?.memberId ?? 0n,
      version: response.version,
      databaseBytes: response.dbSize,
      databaseBytesInUse: response.dbSizeInUse,
      databaseBytesMax: response.dbSizeQuota,
      leaderId: response.leader,
      isLearner: response.isLearner,
      revision: revisionOf(response),
      raftTerm: response.raftTerm,
      raftIndex: response.raftIndex,
      raftAppliedIndex: response.raftAppliedIndex,
      storageVersion: response.storageVersion,
      errors: response.errors,
    });
  }

  /**
   * Releases the unused parts of a member's database. The member is slow or does not respond during the call, so
   * defragment one member at a time.
   */
  async defragment(options: MemberCallOptions = {}): Promise<void> {
    checkOptions('defragment', options, knownOptions.memberCall);
    // A second attempt could block a second member.
    const policy = { ...callPolicies.write, needsLeader: false };
    await this.callMember(methods.Defragment, {}, policy, { ...options, timeoutMs: options.timeoutMs ?? 600_000 });
  }

  /** Returns the hash of all keys up to a revision. The hash must be the same on all members. */
  async hashKeys(
    options: MemberCallOptions & { readonly revision?: number } = {},
  ): Promise<{ readonly hash: number; readonly compactRevision: number; readonly hashRevision: number }> {
    checkOptions('hashKeys', options, knownOptions.hashKeys);
    const request = methods.HashKV.request.create({ revision: options.revision });
    const response = await this.callMember(methods.HashKV, request, callPolicies.localRead, options);
    const { hash, compactRevision, hashRevision } = response;
    return { hash, compactRevision, hashRevision };
  }

  async alarms(options?: CallOptions): Promise<Alarm[]> {
    return this.callAlarm(AlarmAction.GET, 0n, AlarmType.NONE, options);
  }

  /** Ends an alarm. Remove its cause first. */
  async disarm(raised: Alarm, options?: CallOptions): Promise<void> {
    const alarm = choose('the alarm', raised?.alarm, AlarmType);
    await this.callAlarm(AlarmAction.DEACTIVATE, raised.memberId, alarm, options);
  }

  private async callAlarm(action: number, memberId: bigint, alarm: number, options?: CallOptions): Promise<Alarm[]> {
    const request = methods.Alarm.request.create({ action, memberId, alarm });
    const { alarms } = await this.caller.checkedCall(methods.Alarm, request, callPolicies.repeatableWrite, options);
    return alarms.map((one) =>
      withJson<Alarm>({
        memberId: one.memberId,
        alarm: one.alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE',
      }),
    );
  }

  /** Makes another member the leader. */
  async moveLeader(targetId: bigint, options: CallOptions = {}): Promise<void> {
    checkOptions('moveLeader', options, knownOptions.call);
    // Only the leader accepts the request.
    for (const endpoint of this.endpoints()) {
      try {
        await this.callMember(methods.MoveLeader, { targetId }, callPolicies.write, { ...options, endpoint });
        return;
      } catch (error) {
        const isElsewhere = error instanceof UnavailableError || (error as EtcdError).symbol === 'ErrGRPCNotLeader';
        if (!(error instanceof EtcdError) || !isElsewhere) throw error;
      }
    }
    throw new UnavailableError('none of the endpoints is the leader');
  }

  /**
   * Prepares the cluster for members of the previous minor version, or cancels this preparation.
   * @returns the current version of the cluster
   */
  async downgrade(action: 'validate' | 'enable' | 'cancel', version = '', options?: CallOptions): Promise<string> {
    const request = { action: choose('the action', action, DowngradeAction), version };
    return (await this.caller.checkedCall(methods.Downgrade, request, callPolicies.write, options)).version;
  }

  /** Returns the database of the connected member as a stream. */
  snapshot(options: { readonly signal?: CancelSignal | undefined } = {}): Snapshot {
    checkOptions('snapshot', options, knownOptions.signal);
    return new Snapshot(this.caller, options.signal);
  }

  private callMember<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    policy: CallPolicy,
    options: MemberCallOptions,
  ): Promise<Response> {
    const { endpoint } = options;
    if (endpoint === undefined) return this.caller.call(method, request, policy, options);
    return this.atEndpoint(endpoint, (caller) => caller.call(method, request, policy, options));
  }
}
