import { etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { messageOf } from '@quorate/base';
import { checkPeerUrls, type MemberInfo, memberMessage } from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import type { MembershipChanges, MembershipResult } from '../membership/membership-changes.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import { tokenOf } from './access.ts';
import type { MemberContext } from './member-context.ts';
import { refuseCall } from './preconditions.ts';
import { makeHeader } from './response-header.ts';
import { decodeRequest, failCall, replyMessage } from './responses.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the cluster service, besides the member. */
export interface ClusterSource {
  readonly reads: LinearizableReads;
  readonly changes: MembershipChanges;
  /** Returns the members in ascending order of their ids. */
  members(): readonly MemberInfo[];
}

const methods = services.Cluster.methods;

/** Serves etcdserverpb.Cluster. */
export function registerCluster(server: GrpcServer, member: MemberContext, source: ClusterSource): void {
  server.registerUnary(methods.MemberList.path, (call, bytes) => serveList(call, bytes, member, source));
  server.registerUnary(methods.MemberAdd.path, (call, bytes) => {
    const request = checkAndDecode(call, bytes, member, etcdserverpb.MemberAddRequest);
    if (request === undefined) return;
    // As in etcd, the URLs are checked before the permission.
    if (checkPeerUrls(request.peerUrls) === undefined) failCall(call, 'ErrGRPCMemberBadURLs');
    else member.access.asAdmin(call, () => addMember(call, request, member, source));
  });
  server.registerUnary(methods.MemberRemove.path, (call, bytes) => {
    const request = checkAndDecode(call, bytes, member, etcdserverpb.MemberRemoveRequest);
    if (request === undefined) return;
    member.access.asAdmin(call, () => {
      respondWith(call, source.changes.remove(request.id, onCancel(call)), (result) => {
        const response = etcdserverpb.MemberRemoveResponse.create(commonFields(member, result));
        replyMessage(call, etcdserverpb.MemberRemoveResponse, response);
      });
    });
  });
  server.registerUnary(methods.MemberUpdate.path, (call, bytes) => {
    const request = checkAndDecode(call, bytes, member, etcdserverpb.MemberUpdateRequest);
    if (request === undefined) return;
    member.access.asAdmin(call, () => {
      respondWith(call, source.changes.update(request.id, request.peerUrls, onCancel(call)), (result) => {
        const response = etcdserverpb.MemberUpdateResponse.create(commonFields(member, result));
        replyMessage(call, etcdserverpb.MemberUpdateResponse, response);
      });
    });
  });
  server.registerUnary(methods.MemberPromote.path, (call, bytes) => {
    const request = checkAndDecode(call, bytes, member, etcdserverpb.MemberPromoteRequest);
    if (request === undefined) return;
    // The leader checks the permission again, because it may be another member.
    member.access.asAdmin(call, () => {
      respondWith(call, source.changes.promote(request.id, tokenOf(call) ?? '', onCancel(call)), (result) => {
        const response = etcdserverpb.MemberPromoteResponse.create(commonFields(member, result));
        replyMessage(call, etcdserverpb.MemberPromoteResponse, response);
      });
    });
  });
}

function addMember(
  call: UnaryCall,
  { peerUrls, isLearner }: etcdserverpb.MemberAddRequest,
  member: MemberContext,
  source: ClusterSource,
): void {
  respondWith(call, source.changes.add(peerUrls, isLearner, onCancel(call)), (result) => {
    const added = result.members.find(({ id }) => id === result.id);
    const response = {
      ...commonFields(member, result),
      member: added === undefined ? undefined : memberMessage(added),
    };
    replyMessage(call, etcdserverpb.MemberAddResponse, etcdserverpb.MemberAddResponse.create(response));
  });
}

type Changed = Extract<MembershipResult, { kind: 'changed' }>;

/** As in etcd, the header has no revision in the responses of the Cluster service. */
function commonFields(member: MemberContext, result: Changed) {
  return { header: makeHeader(member, 0), members: result.members.map(memberMessage) };
}

function checkAndDecode<M>(
  call: UnaryCall,
  bytes: Uint8Array,
  member: MemberContext,
  codec: Parameters<typeof decodeRequest<M>>[1],
): M | undefined {
  return refuseCall(call, member, false) ? undefined : decodeRequest(call, codec, bytes);
}

function onCancel(call: UnaryCall): (callback: () => void) => void {
  return (callback) => call.onCancel(callback);
}

function respondWith(call: UnaryCall, change: Promise<MembershipResult>, reply: (result: Changed) => void): void {
  change.then(
    (result) => (result.kind === 'changed' ? reply(result) : failCall(call, result.symbol)),
    (error: unknown) => call.fail(GrpcStatus.Unknown, messageOf(error)),
  );
}

function serveList(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: ClusterSource): void {
  const request = checkAndDecode(call, bytes, member, etcdserverpb.MemberListRequest);
  if (request === undefined) return;
  const reply = () => {
    member.access.asUser(call, () => {
      const response = etcdserverpb.MemberListResponse.create({
        header: makeHeader(member, 0),
        members: source.members().map(memberMessage),
      });
      replyMessage(call, etcdserverpb.MemberListResponse, response);
    });
  };
  if (request.linearizable) serveLinearizableRead(source.reads, call, reply);
  else reply();
}
