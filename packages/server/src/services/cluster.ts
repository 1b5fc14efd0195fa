import { type MessageCodec, services } from '@quorate/api';
import { checkPeerUrls, type MemberInfo, memberMessage } from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { tokenOf } from '../auth/access.ts';
import { failCall, failUnexpectedly, replyMessage } from '../calls/responses.ts';
import type { MembershipChanges, MembershipResult } from '../membership/membership-changes.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import type { MemberContext } from './member-context.ts';
import { serveMethod } from './preconditions.ts';
import { makeHeader } from './response-header.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the cluster service, besides the member. */
export interface ClusterSource {
  readonly reads: LinearizableReads;
  readonly changes: MembershipChanges;
  /** Returns the members in ascending order of their ids. */
  members(): readonly MemberInfo[];
}

const { MemberList, MemberAdd, MemberRemove, MemberUpdate, MemberPromote } = services.Cluster.methods;

/** Serves etcdserverpb.Cluster. */
export function registerCluster(server: GrpcServer, member: MemberContext, source: ClusterSource): void {
  const { reads, changes } = source;
  /** As in etcd, the header has no revision in the responses of the Cluster service. */
  const fieldsOf = (list: readonly MemberInfo[]) => ({
    header: makeHeader(member, 0),
    members: list.map(memberMessage),
  });
  const change = (
    call: UnaryCall,
    response: MessageCodec<object>,
    run: (onCancel: (callback: () => void) => void) => Promise<MembershipResult>,
  ) => {
    const reply = (result: MembershipResult) => {
      if (result.kind === 'failed') return failCall(call, result.symbol);
      // Only the response of MemberAdd has the field `member`.
      const changed = result.members.find(({ id }) => id === result.id);
      replyMessage(call, response, { ...fieldsOf(result.members), member: changed && memberMessage(changed) });
    };
    member.access.asAdmin(call, () => run((callback) => call.onCancel(callback)).then(reply, failUnexpectedly(call)));
  };
  serveMethod(server, member, MemberList, (call, { linearizable }) => {
    const reply = () =>
      member.access.asUser(call, () => replyMessage(call, MemberList.response, fieldsOf(source.members())));
    if (linearizable) serveLinearizableRead(reads, call, reply);
    else reply();
  });
  serveMethod(server, member, MemberAdd, (call, { peerUrls, isLearner }) => {
    // As in etcd, the URLs are checked before the permission.
    if (checkPeerUrls(peerUrls) === undefined) failCall(call, 'ErrGRPCMemberBadURLs');
    else change(call, MemberAdd.response, (onCancel) => changes.add(peerUrls, isLearner, onCancel));
  });
  serveMethod(server, member, MemberRemove, (call, { id }) => {
    change(call, MemberRemove.response, (onCancel) => changes.remove(id, onCancel));
  });
  serveMethod(server, member, MemberUpdate, (call, { id, peerUrls }) => {
    change(call, MemberUpdate.response, (onCancel) => changes.update(id, peerUrls, onCancel));
  });
  serveMethod(server, member, MemberPromote, (call, { id }) => {
    // The leader checks the permission again, because it may be another member.
    change(call, MemberPromote.response, (onCancel) => changes.promote(id, tokenOf(call) ?? '', onCancel));
  });
}
