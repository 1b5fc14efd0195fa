import { allocate, canonicalEncoding, delimitedLength, etcdserverpb, services, writeVarint } from '@quorate/api';
import { nextUint64, type Random, type Steps, writeLatin1 } from '@quorate/base';
import { type ApplyResult, type Identity, type LeaseExpiry, type Lessor, leaseCost } from '@quorate/state-machine';
import { type GrpcServer, metered, type UnaryCall, whenAvailable } from '@quorate/transport';
import type { PermissionCheck } from '../auth/access.ts';
import { grantAttributes, laterSpan, leaseAttributes } from '../calls/request-spans.ts';
import { failCall, failUnexpectedly, replyChunks, replyMessage } from '../calls/responses.ts';
import { RequestField } from '../replica/proposals.ts';
import { CallOutcome } from './call-outcome.ts';
import { KeepAliveStream } from './keep-alive.ts';
import type { LeaderLeases } from './leader-leases.ts';
import type { MemberContext } from './member-context.ts';
import { refuseStream, refuseUnlessServing, serveMethod } from './preconditions.ts';
import { makeHeader } from './response-header.ts';

/** The dependencies of the lease service, besides the member. */
export interface LeaseSource {
  readonly lessor: Lessor;
  readonly expiry: LeaseExpiry;
  readonly leaderLeases: LeaderLeases;
  readonly random: Random;
}

const methods = services.Lease.methods;
const { LeaseTimeToLiveResponse } = etcdserverpb;
const leasesPerStep = 4096;
const keysPerStep = 2048;
/** The tag of the field `keys` of a LeaseTimeToLiveResponse. */
const keysTag = (5 << 3) | 2;
/** The memory for one lease in a list: its place in the array of ids, and its encoding. */
const listedLeaseBytes = 20;

/** Serves etcdserverpb.Lease. Only the leader can renew leases and report their remaining TTL. */
export function registerLease(server: GrpcServer, member: MemberContext, source: LeaseSource): void {
  const { access, writes, spans } = member;
  serveMethod(server, member, methods.LeaseGrant, (call, { id: wantedId, ttl }) => {
    // The id is random, so it must be generated before the proposal and be part of the entry.
    const id = wantedId === 0n ? generateId(source) : wantedId;
    call.note?.({ lease: id.toString(16) });
    writes.admit({
      call,
      field: RequestField.leaseGrant,
      request: etcdserverpb.LeaseGrantRequest.encode({ id, ttl }),
      outcome: new LeaseOutcome(call, member),
      quotaCost: leaseCost,
      beginSpan: spans && laterSpan(spans, call, 'lease_grant', { id, ttl }, grantAttributes),
      permission: access.checkUser,
    });
  });
  serveMethod(server, member, methods.LeaseRevoke, (call, request, bytes) => {
    spans?.begin(call, 'lease_revoke', request.id, leaseAttributes);
    writes.admit({
      call,
      field: RequestField.leaseRevoke,
      request: canonicalEncoding(etcdserverpb.LeaseRevokeRequest, request, bytes),
      outcome: new LeaseOutcome(call, member),
      permission: access.checkUser,
    });
  });
  serveMethod(server, member, methods.LeaseTimeToLive, (call, { id, keys: wantsKeys }) => {
    const check = (identity: Identity) =>
      access.checkUser(identity) ?? (wantsKeys ? access.permissions.checkLeaseKeys(identity, id, 'read') : undefined);
    access.admit(call, check, () => replyTimeToLive(call, id, wantsKeys, member, source, check));
  });
  server.registerUnary(methods.LeaseLeases.path, (call) => {
    if (!refuseUnlessServing(call, member, false)) serveLeases(call, member, source);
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

class LeaseOutcome extends CallOutcome<UnaryCall, MemberContext> {
  protected respond(result: ApplyResult): void {
    const header = makeHeader(this.context, result.revision);
    if (result.kind === 'lease-revoke') replyMessage(this.call, etcdserverpb.LeaseRevokeResponse, { header });
    else if (result.kind === 'lease-grant')
      replyMessage(this.call, etcdserverpb.LeaseGrantResponse, { header, id: result.id, ttl: result.ttlSeconds });
  }
}

function serveLeases(call: UnaryCall, member: MemberContext, source: LeaseSource): void {
  member.access.asUser(call, () => {
    const reply = () => {
      if (call.cancelled) return;
      metered(call, () => member.slices.finishSteps(replyLeases(call, member, source))).catch(failUnexpectedly(call));
    };
    member.slices.defer(() => whenAvailable(call.budget, reply));
  });
}

/** A list of leases reveals which keys exist, so the caller needs the permission to read those keys. */
function* replyLeases(call: UnaryCall, member: MemberContext, source: LeaseSource): Steps<void> {
  const { access } = member;
  const { LeaseLeasesResponse, LeaseStatus } = etcdserverpb;
  const chunks = [LeaseLeasesResponse.encode({ header: makeHeader(member), leases: [] })];
  const ids = source.expiry.list();
  call.budget?.reserve(ids.length * listedLeaseBytes);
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

function replyTimeToLive(
  call: UnaryCall,
  id: bigint,
  wantsKeys: boolean,
  member: MemberContext,
  source: LeaseSource,
  check: PermissionCheck,
): void {
  const release = wantsKeys ? member.access.guard(call, check, (symbol) => failCall(call, symbol)) : undefined;
  source.leaderLeases
    .timeToLive(id, wantsKeys)
    .finally(release)
    .then((result) => {
      if (result.kind === 'failed') {
        failCall(call, result.symbol);
        return;
      }
      const lease = result.kind === 'found' ? result.lease : undefined;
      const fields = {
        header: makeHeader(member),
        id,
        ttl: lease?.ttlSeconds ?? -1,
        grantedTtl: lease?.grantedTtlSeconds,
      };
      if (lease === undefined || lease.keys.length === 0) replyMessage(call, LeaseTimeToLiveResponse, fields);
      else {
        const head = LeaseTimeToLiveResponse.encode(LeaseTimeToLiveResponse.create(fields));
        metered(call, () => member.slices.finishSteps(replyKeys(call, head, lease.keys))).catch(failUnexpectedly(call));
      }
    }, failUnexpectedly(call));
}

/** Appends the latin1 keys to a LeaseTimeToLiveResponse. An array for each key would take several times as long. */
function* replyKeys(call: UnaryCall, head: Uint8Array, keys: readonly string[]): Steps<void> {
  const chunks = [head];
  for (let start = 0; start < keys.length; start += keysPerStep) {
    if (start > 0) yield;
    const some = keys.slice(start, start + keysPerStep);
    const chunk = allocate(some.reduce((sum, key) => sum + 1 + delimitedLength(key.length), 0));
    let position = 0;
    for (const key of some) {
      chunk[position] = keysTag;
      position = writeLatin1(key, chunk, writeVarint(key.length, chunk, position + 1));
    }
    chunks.push(chunk);
  }
  replyChunks(call, chunks);
}
