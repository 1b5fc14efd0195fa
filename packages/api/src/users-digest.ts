/*
 * Quorate's extension of the call AuthStatus. A request with field 50,000 needs the role root, and gets a digest of all
 * users, roles and password hashes in the same field of the response. etcd skips the field of the request.
 */
import { AuthStatusResponse } from './generated/etcdserverpb.ts';
import { type Method, services } from './services.ts';
import { cursor, readLength, readTag, skipField, writeDelimited, writeVarint } from './wire.ts';

const digestTag = (50_000 << 3) | 2;

/** The response of {@link usersDigestStatus}. */
export interface UsersDigestStatus extends AuthStatusResponse {
  /** The digest is hexadecimal. It is missing in the response of etcd. */
  readonly digest?: string;
}

/** Encodes the protobuf field that carries the digest of the users. The field of a request is empty. */
export function encodeUsersDigestField(digest: Uint8Array = new Uint8Array(0)): Uint8Array {
  const bytes = new Uint8Array(digest.length + 8);
  return bytes.subarray(0, writeDelimited(digest, bytes, writeVarint(digestTag, bytes, 0)));
}

function decode(bytes: Uint8Array): UsersDigestStatus {
  const extension: { digest?: string } = {};
  for (let position = 0; position < bytes.length;) {
    const tag = readTag(bytes, position, bytes.length);
    if (tag === digestTag) {
      const length = readLength(bytes, cursor.position, bytes.length);
      position = cursor.position + length;
      extension.digest = bytes.subarray(cursor.position, position).toHex();
    } else position = skipField(bytes, cursor.position, bytes.length, tag);
  }
  return Object.assign(AuthStatusResponse.decode(bytes), extension);
}

const { AuthStatus } = services.Auth.methods;

/**
 * The method AuthStatus with Quorate's extension. Two equal digests prove that the users, their passwords and the roles
 * are the same. The codecs can only encode the request and decode the response.
 */
export const usersDigestStatus = {
  ...AuthStatus,
  request: { ...AuthStatus.request, encode: () => encodeUsersDigestField() },
  response: { decode },
} as unknown as Method<object, UsersDigestStatus>;
