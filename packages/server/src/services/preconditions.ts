import type { Method } from '@quorate/api';
import type { Call, GrpcServer, UnaryCall } from '@quorate/transport';
import { decodeRequest, failCall } from '../calls/responses.ts';
import type { MemberContext } from './member-context.ts';

/**
 * Another member could not answer these calls, or tools need them to find the other members. A renewal needs no disk.
 */
const callsWhileStalled =
  /^\/(?:grpc\.health\.v1\.Health|etcdserverpb\.Maintenance)\/|\/(?:MemberList|LeaseKeepAlive)$/;

/**
 * Checks what every call requires (docs/spec/semantics.md#order-of-checks): a learner serves only a few methods, a
 * client that requires a leader is rejected while the leader is lost, and a stalled member serves only the calls
 * that ask for this member itself, and renewals.
 * @returns true when the call has been rejected.
 */
export function refuseUnlessServing(call: Call, member: MemberContext, servedByLearner: boolean): boolean {
  if (!servedByLearner && member.isLearner()) {
    failCall(call, 'ErrGRPCNotSupportedForLearner');
    return true;
  }
  if (member.serving.kind === 'stalled' && !callsWhileStalled.test(call.path)) {
    failCall(call, 'MemberStalled');
    return true;
  }
  if (member.isLeaderLost() && needsLeader(call)) {
    failCall(call, 'ErrGRPCNoLeader');
    return true;
  }
  return false;
}

/**
 * Serves a unary method that a learner rejects. The handler gets only calls that pass {@link refuseUnlessServing} and
 * decode.
 */
export function serveMethod<Request>(
  server: GrpcServer,
  member: MemberContext,
  method: Pick<Method<Request, unknown>, 'path' | 'request'>,
  handle: (call: UnaryCall, request: Request, bytes: Uint8Array) => void,
): void {
  server.registerUnary(method.path, (call, bytes) => {
    const request = refuseUnlessServing(call, member, false) ? undefined : decodeRequest(call, method.request, bytes);
    if (request !== undefined) handle(call, request, bytes);
  });
}

/**
 * Checks the same for a long-lived stream, which a learner does not serve. Such a stream is also rejected while the
 * member stops.
 */
export function refuseStream(call: Call, member: MemberContext): boolean {
  if (member.streams.isClosed) {
    failCall(call, 'ErrGRPCStopped');
    return true;
  }
  return refuseUnlessServing(call, member, false);
}

/** Returns whether the client requires a member that knows its leader. */
export function needsLeader(call: Call): boolean {
  return call.metadata.get('hasleader') === 'true';
}
