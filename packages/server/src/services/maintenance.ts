import {
  canonicalEncoding,
  type Descent,
  type ErrorSymbol,
  encodeDescentField,
  encodeInstanceField,
  encodeReleaseField,
  etcdserverpb,
  GrpcStatus,
  memberProblemText,
  services,
} from '@quorate/api';
import { concatBytes, copyBytes, equalBytes, messageOf } from '@quorate/base';
import type { ApplyResult, DowngradeInfo } from '@quorate/state-machine';
import type { Backend, BackendSnapshot } from '@quorate/storage';
import type { Call, GrpcServer, StreamCall, UnaryCall } from '@quorate/transport';
import { failAtDamage } from '../calls/damaged-pages.ts';
import { decodeRequest, failCall, replyMessage } from '../calls/responses.ts';
import type { Digest } from '../contracts/member-deps.ts';
import { RequestField } from '../replica/proposals.ts';
import { etcdVersion, quorateVersion } from '../version.ts';
import { CallOutcome } from './call-outcome.ts';
import { type DowngradeSource, serveDowngrade } from './downgrade.ts';
import type { MemberContext } from './member-context.ts';
import { refuseUnlessServing, serveMethod } from './preconditions.ts';
import { makeHeader } from './response-header.ts';
import { SnapshotStreams } from './snapshot-streams.ts';

export interface KeyValueHash {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/** The dependencies of the maintenance service, besides the member. */
export interface MaintenanceSource extends DowngradeSource {
  readonly backend: Backend;
  raftIndex(): number;
  appliedIndex(): number;
  alarms(): readonly etcdserverpb.AlarmMember[];
  instanceId(): string | undefined;
  descent(): Descent;
  storageVersion(): string;
  downgrade(): DowngradeInfo;
  /** Returns the quota in bytes; 0 when there is none. */
  quotaBytes(): number;
  /** Resolves with the hash, or with an error for an invalid revision. */
  hashKeyValues(revision: number): Promise<KeyValueHash | ErrorSymbol>;
  isLeader(): boolean;
  isVoter(id: bigint): boolean;
  /** Transfers the leadership. Resolves with whether that succeeded in time. */
  moveLeader(to: bigint): Promise<boolean>;
  /** Opens a copy of the database that has no compacted revisions. */
  snapshot(): Promise<BackendSnapshot>;
  /** Rewrites the database without its free pages. */
  defragment(): Promise<void>;
  sha256(): Digest;
}

const { AlarmAction, AlarmType } = etcdserverpb;
const methods = services.Maintenance.methods;
const instanceRequest = encodeInstanceField('');

/** Serves etcdserverpb.Maintenance. */
export function registerMaintenance(server: GrpcServer, member: MemberContext, source: MaintenanceSource): void {
  /** Serves a method for administrators: rejects the call on a learner, and fails it when the handler rejects. */
  const serveAdmin = (path: string, handle: (call: UnaryCall, bytes: Uint8Array) => Promise<void>) => {
    server.registerUnary(path, (call, bytes) => {
      if (refuseUnlessServing(call, member, false)) return;
      const request = member.access.isAuthEnabled ? copyBytes(bytes) : bytes;
      member.access.asAdmin(call, () => {
        handle(call, request).catch((error: unknown) => failUnexpectedly(call, member, error));
      });
    });
  };
  const snapshots = new SnapshotStreams({
    clock: member.clock,
    openSnapshot: () => source.snapshot(),
    guard: (call, end) => member.access.guard(call, member.access.checkAdmin, end),
    storageVersion: () => source.storageVersion(),
    sha256: () => source.sha256(),
  });
  server.registerUnary(methods.Status.path, (call, bytes) => {
    if (refuseUnlessServing(call, member, true)) return;
    const asksForInstance = equalBytes(bytes, instanceRequest);
    member.access.asUser(call, () => serveStatus(call, member, source, asksForInstance));
  });
  serveMethod(server, member, methods.Alarm, (call, request, bytes) => serveAlarm(call, request, bytes, member));
  serveAdmin(methods.Hash.path, async (call) => {
    const hash = await source.backend.hash();
    replyMessage(call, etcdserverpb.HashResponse, { header: makeHeader(member), hash });
  });
  serveAdmin(methods.HashKV.path, async (call, bytes) => {
    const request = decodeRequest(call, etcdserverpb.HashKVRequest, bytes);
    if (request === undefined) return;
    const result = await source.hashKeyValues(request.revision);
    if (typeof result === 'string') failCall(call, result);
    else replyMessage(call, etcdserverpb.HashKVResponse, { header: makeHeader(member), ...result });
  });
  serveAdmin(methods.Defragment.path, async (call) => {
    await source.defragment();
    replyMessage(call, etcdserverpb.DefragmentResponse);
  });
  serveAdmin(methods.MoveLeader.path, async (call, bytes) => {
    const targetId = decodeRequest(call, etcdserverpb.MoveLeaderRequest, bytes)?.targetId;
    if (targetId === undefined) return;
    if (!source.isLeader()) failCall(call, 'ErrGRPCNotLeader');
    else if (!source.isVoter(targetId)) failCall(call, 'ErrGRPCBadLeaderTransferee');
    else if (targetId !== member.memberId && !(await source.moveLeader(targetId)))
      failCall(call, 'LeaderTransferTimeout');
    else replyMessage(call, etcdserverpb.MoveLeaderResponse);
  });
  serveAdmin(methods.Downgrade.path, (call, bytes) => serveDowngrade(call, bytes, member, source));
  server.registerStream(methods.Snapshot.path, (call) => serveSnapshot(call, member, snapshots), 'server_stream');
}

function serveSnapshot(call: StreamCall, member: MemberContext, snapshots: SnapshotStreams): void {
  if (refuseUnlessServing(call, member, true)) return;
  call.onMessage(() => {});
  call.onEnd(() => {});
  member.access.asAdmin(call, () => {
    snapshots.send(call).catch((error: unknown) => failUnexpectedly(call, member, error));
  });
}

function failUnexpectedly(call: Call, member: MemberContext, error: unknown): void {
  if (failAtDamage(call, member, error)) return;
  const text = messageOf(error);
  member.logger.error('request failed', { path: call.path, error: text });
  call.fail(GrpcStatus.Unknown, text);
}

function problemsOf({ serving: { kind, problem } }: MemberContext): string[] {
  return kind === 'stalled' || kind === 'unhealthy' ? [memberProblemText(kind, String(problem))] : [];
}

function serveStatus(
  call: UnaryCall,
  member: MemberContext,
  source: MaintenanceSource,
  asksForInstance: boolean,
): void {
  const leader = member.leader();
  const { isEnabled: enabled, targetVersion } = source.downgrade();
  const alarms = source.alarms().map((alarm) => `memberID:${alarm.memberId} alarm:${alarmName(alarm.alarm)} `);
  const status = etcdserverpb.StatusResponse.create({
    header: makeHeader(member),
    version: etcdVersion,
    dbSize: source.backend.size(),
    dbSizeInUse: source.backend.sizeInUse(),
    leader,
    raftIndex: source.raftIndex(),
    raftTerm: member.appliedTerm(),
    raftAppliedIndex: source.appliedIndex(),
    errors: [...(leader === 0n ? ['etcdserver: no leader'] : []), ...alarms, ...problemsOf(member)],
    isLearner: member.isLearner(),
    storageVersion: source.storageVersion(),
    dbSizeQuota: source.quotaBytes(),
    downgradeInfo: etcdserverpb.DowngradeInfo.create({ enabled, targetVersion }),
  });
  if (!asksForInstance) replyMessage(call, etcdserverpb.StatusResponse, status);
  else {
    const extension = [
      encodeInstanceField(source.instanceId() ?? ''),
      encodeReleaseField(quorateVersion),
      encodeDescentField(source.descent()),
    ];
    const bytes = concatBytes([etcdserverpb.StatusResponse.encode(status), ...extension]);
    call.reply(bytes, 0, bytes.length);
  }
}

export function alarmName(type: number): string {
  return ['NONE', 'NOSPACE', 'CORRUPT'][type] ?? String(type);
}

function serveAlarm(
  call: UnaryCall,
  request: etcdserverpb.AlarmRequest,
  bytes: Uint8Array,
  member: MemberContext,
): void {
  const { access } = member;
  const { action, alarm } = request;
  const outcome = new AlarmOutcome(call, member);
  // These requests change nothing in etcd 3.7, so they need no entry. etcd 3.4 would raise an alarm without a type.
  if (
    action === AlarmAction.ACTIVATE
      ? alarm === AlarmType.NONE
      : action !== AlarmAction.GET && action !== AlarmAction.DEACTIVATE
  ) {
    access.asAdmin(call, () => outcome.applied({ kind: 'alarm', revision: member.revision(), alarms: [] }));
    return;
  }
  const proposal = canonicalEncoding(etcdserverpb.AlarmRequest, request, bytes);
  const permission = action === AlarmAction.GET ? access.checkUser : access.checkAdmin;
  member.writes.admit({ call, field: RequestField.alarm, request: proposal, outcome, permission });
}

class AlarmOutcome extends CallOutcome<UnaryCall, MemberContext> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'alarm') return;
    const response = { header: makeHeader(this.context), alarms: [...result.alarms] };
    replyMessage(this.call, etcdserverpb.AlarmResponse, response);
  }
}
