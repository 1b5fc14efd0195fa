import { allocate, cursor, DecodeError, etcdserverpb, leasepb, readBytes, writeDelimited } from '@quorate/api';
import { allocateUnsafe, latin1FromBytes, writeLatin1 } from '@quorate/base';
import type { PeerLease } from '../peer-client.ts';
import { badResponse } from './documents.ts';

/*
 * The requests of a member to the leader about leases (docs/spec/peer-protocol.md#leases). Renewals use the messages of
 * the client API without a header. Requests for the time to live are wrapped in another message.
 */

function decoded<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export function encodeRenewRequest(id: bigint): Uint8Array {
  return etcdserverpb.LeaseKeepAliveRequest.encode(etcdserverpb.LeaseKeepAliveRequest.create({ id }));
}

/** Returns the lease to renew, or undefined if the message is invalid. */
export function decodeRenewRequest(body: Uint8Array): bigint | undefined {
  return decoded(() => etcdserverpb.LeaseKeepAliveRequest.decode(body).id);
}

export function encodeRenewResponse(id: bigint, ttlSeconds: number): Uint8Array {
  const { LeaseKeepAliveResponse } = etcdserverpb;
  return LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.create({ id, ttl: ttlSeconds }));
}

/**
 * Returns the TTL in seconds.
 * @throws CodedError peer/bad-answer, also for the response about another lease
 */
export function decodeRenewResponse(body: Uint8Array, id: bigint): number {
  const response = decoded(() => etcdserverpb.LeaseKeepAliveResponse.decode(body));
  if (response === undefined) throw badResponse('not a renewed lease');
  if (response.id !== id) throw badResponse('the response is for another lease');
  return response.ttl;
}

/** Writes the messages one after the other, each after its length. */
function joinMessages(messages: readonly Uint8Array[]): Uint8Array {
  // A message of this file has at most two fields, so its length takes one byte.
  const target = allocateUnsafe(messages.reduce((size, { length }) => size + 1 + length, 0));
  let position = 0;
  for (const message of messages) position = writeDelimited(message, target, position);
  return target;
}

function splitMessages(body: Uint8Array): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (cursor.position = 0; cursor.position < body.length;)
    messages.push(readBytes(body, cursor.position, body.length));
  return messages;
}

/** Encodes the body of a request for several leases, which only Quorate supports. */
export function encodeRenewRequests(ids: readonly bigint[]): Uint8Array {
  return joinMessages(ids.map(encodeRenewRequest));
}

/** Returns the leases to renew, or undefined if the body is invalid. */
export function decodeRenewRequests(body: Uint8Array): readonly bigint[] | undefined {
  const { LeaseKeepAliveRequest } = etcdserverpb;
  return decoded(() => splitMessages(body).map((message) => LeaseKeepAliveRequest.decode(message).id));
}

/** @param ttlById the TTL in seconds by lease; it is 0 if there is no such lease */
export function encodeRenewResponses(ttlById: ReadonlyMap<bigint, number>): Uint8Array {
  return joinMessages([...ttlById].map(([id, ttlSeconds]) => encodeRenewResponse(id, ttlSeconds)));
}

/** @throws CodedError peer/bad-answer */
export function decodeRenewResponses(body: Uint8Array): ReadonlyMap<bigint, number> {
  const { LeaseKeepAliveResponse } = etcdserverpb;
  const responses = decoded(() => splitMessages(body).map((message) => LeaseKeepAliveResponse.decode(message)));
  if (responses === undefined) throw badResponse('not renewed leases');
  return new Map(responses.map(({ id, ttl }) => [id, ttl]));
}

export function encodeTimeToLiveRequest(id: bigint, wantsKeys: boolean): Uint8Array {
  const request = etcdserverpb.LeaseTimeToLiveRequest.create({ id, keys: wantsKeys });
  return leasepb.LeaseInternalRequest.encode(leasepb.LeaseInternalRequest.create({ leaseTimeToLiveRequest: request }));
}

/** Returns the requested lease, or undefined if the message is invalid or empty. etcd crashes on an empty one. */
export function decodeTimeToLiveRequest(
  body: Uint8Array,
): { readonly id: bigint; readonly wantsKeys: boolean } | undefined {
  const request = decoded(() => leasepb.LeaseInternalRequest.decode(body))?.leaseTimeToLiveRequest;
  return request && { id: request.id, wantsKeys: request.keys };
}

function sharedBytesOf(key: string): Uint8Array {
  const bytes = allocate(key.length);
  writeLatin1(key, bytes, 0);
  return bytes;
}

/** The inner message must be present, since etcd crashes without it. Its header is present and empty. */
export function encodeTimeToLiveResponse(id: bigint, lease: PeerLease): Uint8Array {
  const response = etcdserverpb.LeaseTimeToLiveResponse.create({
    header: etcdserverpb.ResponseHeader.create(),
    id,
    ttl: lease.ttlSeconds,
    grantedTtl: lease.grantedTtlSeconds,
    keys: lease.keys.map(sharedBytesOf),
  });
  const { LeaseInternalResponse } = leasepb;
  return LeaseInternalResponse.encode(LeaseInternalResponse.create({ leaseTimeToLiveResponse: response }));
}

/** @throws CodedError peer/bad-answer */
export function decodeTimeToLiveResponse(body: Uint8Array, id: bigint): PeerLease {
  const response = decoded(() => leasepb.LeaseInternalResponse.decode(body))?.leaseTimeToLiveResponse;
  if (response === undefined) throw badResponse('no time to live');
  if (response.id !== id) throw badResponse('the response is for another lease');
  return {
    ttlSeconds: response.ttl,
    grantedTtlSeconds: response.grantedTtl,
    keys: response.keys.map((key) => latin1FromBytes(key)),
  };
}
