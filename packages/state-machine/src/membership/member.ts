import { compareIds, etcdserverpb, type MemberInfo, sortedUrls } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';

/** Converts the member to the message of the Cluster service. */
export function memberMessage(member: MemberInfo): etcdserverpb.Member {
  const { id, name, isLearner } = member;
  return etcdserverpb.Member.create({
    id,
    name,
    peerUrls: [...member.peerUrls],
    clientUrls: [...member.clientUrls],
    isLearner,
  });
}

export type Sha1 = (bytes: Uint8Array) => Uint8Array;

/** Returns whether the member has ever been started, because it then publishes its name. */
export function isStarted(member: MemberInfo): boolean {
  return member.name !== '';
}

/** A member publishes its client URLs through the log before it serves for the first time. */
export const hasServed = (member: MemberInfo | undefined): boolean => (member?.clientUrls.length ?? 0) > 0;

/** Parses such an id. Returns undefined when the text is not an id. */
export function memberIdFromText(text: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text}`) : undefined;
}

function firstUint64(digest: Uint8Array): bigint {
  return new DataView(digest.buffer, digest.byteOffset).getBigUint64(0);
}

/**
 * Computes a member id: the SHA-1 of the sorted peer URLs and the token. A member that is added to a running cluster
 * has an empty token and the time in seconds instead.
 * @returns the first 8 bytes of the hash, big-endian
 */
export function makeMemberId(sha1: Sha1, peerUrls: readonly string[], token: string, unixSeconds?: number): bigint {
  const time = unixSeconds === undefined ? '' : String(Math.trunc(unixSeconds));
  return firstUint64(sha1(utf8ToBytes(sortedUrls(peerUrls).join('') + token + time)));
}

/**
 * Computes the cluster id: the first 8 bytes, big-endian, of the SHA-1 of the big-endian member ids in ascending order.
 */
export function makeClusterId(sha1: Sha1, memberIds: readonly bigint[]): bigint {
  const ids = [...memberIds].sort(compareIds);
  const view = new DataView(new ArrayBuffer(8 * ids.length));
  for (const [i, id] of ids.entries()) view.setBigUint64(8 * i, id);
  return firstUint64(sha1(new Uint8Array(view.buffer)));
}
