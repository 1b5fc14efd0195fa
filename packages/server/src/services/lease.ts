import { canonicalEncoding, type ErrorSymbol, etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { messageOf, nextUint64, type Random, type Steps } from '@quorate/base';
import {
  type ApplyResult,
  type Identity,
  type LeaseExpiry,
  type Lessor,
  leaseCost,
  type Quota,
} from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { RequestField } from '../replica/proposals.ts';
import type { Recheck } from './access.ts';
import { CallOutcome } from './call-outcome.ts';
import { KeepAliveStream } from './keep-alive.ts';
import type { LeaderLeases } from './leader-leases.ts';
import { finishResponse } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { refuseCall, refuseStream } from './preconditions.ts';
import { grantAttributes, leaseAttributes } from './request-spans.ts';
import { makeHeader } from './response-header.ts';
import { decodeRequest, failCall, replyChunks, replyMessage } from './responses.ts';

/** The dependencies of the lease service, besides the member. */
export interface LeaseSource {
  readonly lessor: Lessor;
  readonly expiry: LeaseExpiry;
  readonly leaderLeases: LeaderLeases;
  readonly quota: Quota;
  readonly random: Random;
  /** Raises the NOSPACE alarm, unless it is raised already, and then fails the call. */
  refuseForSpace(call: UnaryCall): void;
}

const methods = services.Lease.methods;
const leasesPerStep = 4096;
/** The memory for one lease in a list: its place in the array of ids, and its encoding. */
const listedLeaseBytes = 20;

/** Serves etcdserverpb.Lease. Only the leader can renew leases and report their remaining TTL. */
export function registerLease(server: GrpcServer, member: MemberContext, source: LeaseSource): void {
  server.registerUnary(methods.LeaseGrant.path, (call, bytes) => serveGrant(call, bytes, member, source));
  server.registerUnary(methods.LeaseRevoke.path, (call, bytes) => {
    if (refuseCall(call, member, false)) return;
    const request = decodeRequest(call, etcdserverpb.LeaseRevokeRequest, bytes);
    if (request === undefined) return;
    const { access, spans } = member;
    spans?.begin(call, 'lease_revoke', request.id, leaseAttributes);
    const proposal = canonicalEncoding(etcdserverpb.LeaseRevokeRequest, request, bytes);
    access.propose(call, RequestField.leaseRevoke, proposal, new RevokeOutcome(call, member), access.checkUser);
  });
  server.registerUnary(methods.LeaseTimeToLive.path, (call, bytes) => serveTimeToLive(call, bytes, member, source));
  server.registerUnary(methods.LeaseLeases.path, (call) => {
    if (!refuseCall(call, member, false)) serveLeases(call, member, source);
  });
  server.registerStream(methods.LeaseKeepAlive.path, (call) => {
    if (!refuseStream(call, member)) new KeepAliveStream(call, member, source.leaderLeases);
  });
}

/** Returns a random id that no lease has: positive and not 0. */
function generateId(source: LeaseSource): bigint {
  for (;;) {
    const id = nextUint64(source.random) & 0x7fff_ffff_ffff_ffffn;
    if (id !== 0n && !source.lessor.has(id)) return id;
  }
}

function serveGrant(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: LeaseSource): void {
  if (refuseCall(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.LeaseGrantRequest, bytes);
  if (request === undefined) return;
  if (!source.quota.allows(leaseCost)) {
    source.refuseForSpace(call);
    return;
  }
  // The id is random, so it must be generated before the proposal and be part of the entry.
  const id = request.id === 0n ? generateId(source) : request.id;
  const proposal = etcdserverpb.LeaseGrantRequest.encode({ id, ttl: request.ttl });
  const { access, spans } = member;
  spans?.begin(call, 'lease_grant', { id, ttl: request.ttl }, grantAttributes);
  access.propose(call, RequestField.leaseGrant, proposal, new GrantOutcome(call, member), access.checkUser);
}

class GrantOutcome extends CallOutcome<UnaryCall, MemberContext> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'lease-grant') return;
    const header = makeHeader(this.context, result.revision);
    const response = etcdserverpb.LeaseGrantResponse.create({ header, id: result.id, ttl: result.ttlSeconds });
    replyMessage(this.call, etcdserverpb.LeaseGrantResponse, response);
  }
}

class RevokeOutcome extends CallOutcome<UnaryCall, MemberContext> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'lease-revoke') return;
    const response = etcdserverpb.LeaseRevokeResponse.create({ header: makeHeader(this.context, result.revision) });
    replyMessage(this.call, etcdserverpb.LeaseRevokeResponse, response);
  }
}

function serveLeases(call: UnaryCall, member: MemberContext, source: LeaseSource): void {
  member.access.asUser(call, () => {
    const size = { bytes: 0 };
    finishResponse(call, member.slices, replyLeases(call, member, source, size), size).catch((error: unknown) =>
      call.fail(GrpcStatus.Unknown, messageOf(error)),
    );
  });
}

/** A list of leases reveals which keys exist, so the caller needs the permission to read those keys. */
function* replyLeases(
  call: UnaryCall,
  member: MemberContext,
  source: LeaseSource,
  size: { bytes: number },
): Steps<void> {
  const { access } = member;
  const { LeaseLeasesResponse, LeaseStatus } = etcdserverpb;
  const chunks = [LeaseLeasesResponse.encode({ header: makeHeader(member), leases: [] })];
  const ids = source.expiry.list();
  size.bytes = ids.length * listedLeaseBytes;
  for (let start = 0; start < ids.length; start += leasesPerStep) {
    if (start > 0) yield;
    const some = ids.slice(start, start + leasesPerStep);
    const error = access.authorize(call, (identity) => access.permissions.checkKeysOfLeases(identity, some));
    if (error !== undefined) return failCall(call, error);
    chunks.push(
      LeaseLeasesResponse.encode({ header: undefined, leases: some.map((id) => LeaseStatus.create({ id })) }),
    );
  }
  replyChunks(call, chunks);
}

function serveTimeToLive(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: LeaseSource): void {
  if (refuseCall(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.LeaseTimeToLiveRequest, bytes);
  if (request === undefined) return;
  const { access } = member;
  const { id, keys: wantsKeys } = request;
  const check = (identity: Identity) =>
    access.checkUser(identity) ?? (wantsKeys ? access.permissions.checkLeaseKeys(identity, id, 'read') : undefined);
  access.admit(call, check, (recheck) => {
    replyTimeToLive(call, id, wantsKeys, member, source, wantsKeys ? recheck : undefined);
  });
}

function replyTimeToLive(
  call: UnaryCall,
  id: bigint,
  wantsKeys: boolean,
  member: MemberContext,
  source: LeaseSource,
  recheck?: Recheck,
): void {
  source.leaderLeases.timeToLive(id, wantsKeys).then(
    (result) => {
      const error = result.kind === 'failed' ? result.symbol : recheck?.();
      if (result.kind === 'failed' || error !== undefined) {
        failCall(call, error as ErrorSymbol);
        return;
      }
      const response = etcdserverpb.LeaseTimeToLiveResponse.create({ header: makeHeader(member), id, ttl: -1 });
      if (result.kind === 'found') {
        response.ttl = result.lease.ttlSeconds;
        response.grantedTtl = result.lease.grantedTtlSeconds;
        response.keys = [...result.lease.keys];
      }
      replyMessage(call, etcdserverpb.LeaseTimeToLiveResponse, response);
    },
    (error: unknown) => call.fail(GrpcStatus.Unknown, messageOf(error)),
  );
}
