import {
  decodeMemberContext as decodeContext,
  decodeMembers as decodeList,
  JsonError,
  jsonString,
  jsonStrings,
  type MemberContext,
  type MemberInfo,
} from '@quorate/api';
import { CodedError, utf8ToBytes } from '@quorate/base';

export type MemberJsonError = CodedError<'membership/bad-json'>;

/** Adds a code to the errors of a decoder, so that callers report damaged data as an operational error. */
function withErrorCode<Result>(decode: (bytes: Uint8Array) => Result, bytes: Uint8Array): Result {
  try {
    return decode(bytes);
  } catch (error) {
    throw error instanceof JsonError
      ? new CodedError('membership/bad-json', error.message, { cause: error.cause, damage: { kind: 'unusable' } })
      : error;
  }
}

/** @throws {MemberJsonError} */
export function decodeMember(bytes: Uint8Array): MemberInfo {
  return decodeMemberContext(bytes).member;
}

/** @throws {MemberJsonError} */
export function decodeMemberContext(bytes: Uint8Array): MemberContext {
  return withErrorCode(decodeContext, bytes);
}

/** @throws {MemberJsonError} */
export function decodeMembers(bytes: Uint8Array): MemberInfo[] {
  return withErrorCode(decodeList, bytes);
}

/** Returns the value of `/0/members/<id>/attributes` in the v2 store: `{"name":"a","clientURLs":[...]}`. */
export function attributesJson(name: string, clientUrls: readonly string[]): string {
  const parts: string[] = [];
  if (name !== '') parts.push(`"name":${jsonString(name)}`);
  if (clientUrls.length > 0) parts.push(`"clientURLs":${jsonStrings(clientUrls)}`);
  return `{${parts.join(',')}}`;
}

/** @throws {MemberJsonError} */
export function parseAttributes(text: string): Pick<MemberInfo, 'name' | 'clientUrls'> {
  const { name, clientUrls } = decodeMember(utf8ToBytes(text));
  return { name, clientUrls };
}

/** Returns the value of `/0/members/<id>/raftAttributes` in the v2 store. */
export function raftAttributesJson(member: MemberInfo): string {
  return `{"peerURLs":${jsonStrings(member.peerUrls)}${member.isLearner ? ',"isLearner":true' : ''}}`;
}

/** @throws {MemberJsonError} */
export function parseRaftAttributes(text: string): Pick<MemberInfo, 'peerUrls' | 'isLearner'> {
  const { peerUrls, isLearner } = decodeMember(utf8ToBytes(text));
  return { peerUrls, isLearner };
}
