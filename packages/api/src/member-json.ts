import { type GoJsonObject, type GoJsonValue, jsonField, jsonString, jsonStrings, parseGoJson } from './go-json.ts';
import { JsonError } from './json-parse.ts';
import type { MemberInfo } from './member.ts';
import { decodeUtf8Lossy, encodeUtf8 } from './utf8.ts';

/*
 * This is the JSON of a member in bucket `members`, in the context of a ConfChange and in the response to GET /members.
 * The order of the fields is fixed. isLearner, name and clientURLs are omitted when they are false or empty. A
 * promotion has no peer URLs, which are then null:
 *
 *     {"id":14138984027333314880,"peerURLs":["http://10.0.0.1:2380"],"isLearner":true,"name":"a",
 *      "clientURLs":["http://10.0.0.1:2379"]}
 *
 * A promotion ends with `,"isPromote":true`.
 */

/** Returns a member in the JSON form that etcd uses for it. */
export function memberJson(member: MemberInfo, isPromotion = false): string {
  const peerUrls = isPromotion && member.peerUrls.length === 0 ? 'null' : jsonStrings(member.peerUrls);
  let text = `{"id":${member.id},"peerURLs":${peerUrls}`;
  if (member.isLearner) text += ',"isLearner":true';
  if (member.name !== '') text += `,"name":${jsonString(member.name)}`;
  if (member.clientUrls.length > 0) text += `,"clientURLs":${jsonStrings(member.clientUrls)}`;
  return `${text}${isPromotion ? ',"isPromote":true' : ''}}`;
}

/** Encodes a member for bucket `members` and for the context of a ConfChange that adds or updates the member. */
export function encodeMember(member: MemberInfo): Uint8Array {
  return encodeUtf8(memberJson(member));
}

/** Encodes the context of a ConfChange that promotes a learner. */
export function encodePromotion(id: bigint): Uint8Array {
  return encodeUtf8(memberJson({ id, name: '', peerUrls: [], clientUrls: [], isLearner: false }, true));
}

/** Returns the response to GET /members on the peer port, without the final line feed. */
export function membersJson(members: readonly MemberInfo[]): string {
  return `[${members.map((member) => memberJson(member)).join(',')}]`;
}

/** The context of a configuration change: the member, and whether the change promotes it. */
export interface MemberContext {
  readonly member: MemberInfo;
  readonly isPromotion: boolean;
}

/** @throws JsonError */
export function decodeMember(bytes: Uint8Array): MemberInfo {
  return decodeMemberContext(bytes).member;
}

/** @throws JsonError */
export function decodeMemberContext(bytes: Uint8Array): MemberContext {
  const object = parseObject(bytes);
  return { member: memberOf(object), isPromotion: jsonField(object, 'isPromote') === true };
}

/**
 * Decodes the response to GET /members.
 * @throws JsonError
 */
export function decodeMembers(bytes: Uint8Array): MemberInfo[] {
  const array = parseValue(bytes);
  if (!Array.isArray(array)) throw malformed('not an array');
  return array.map((value) => {
    if (!(value instanceof Map)) throw malformed('a member is no object');
    return memberOf(value);
  });
}

function memberOf(object: GoJsonObject): MemberInfo {
  const id = jsonField(object, 'id') ?? 0n;
  if (typeof id !== 'bigint' || id < 0n || id > 0xffff_ffff_ffff_ffffn) throw malformed('bad id');
  return {
    id,
    name: stringField(object, 'name'),
    peerUrls: stringsField(object, 'peerURLs'),
    clientUrls: stringsField(object, 'clientURLs'),
    isLearner: jsonField(object, 'isLearner') === true,
  };
}

function stringField(object: GoJsonObject, name: string): string {
  const value = jsonField(object, name) ?? '';
  if (typeof value !== 'string') throw malformed(`${name} is no string`);
  return value;
}

function stringsField(object: GoJsonObject, name: string): string[] {
  const value = jsonField(object, name) ?? [];
  if (!Array.isArray(value)) throw malformed(`${name} is no array`);
  return value.map((item) => {
    if (typeof item !== 'string') throw malformed(`${name} holds something else than strings`);
    return item;
  });
}

function parseObject(bytes: Uint8Array): GoJsonObject {
  const value = parseValue(bytes);
  if (!(value instanceof Map)) throw malformed('not an object');
  return value;
}

function parseValue(bytes: Uint8Array): GoJsonValue {
  try {
    return parseGoJson(decodeUtf8Lossy(bytes, 0, bytes.length));
  } catch (cause) {
    throw Object.assign(malformed('not JSON'), { cause });
  }
}

function malformed(what: string): JsonError {
  return new JsonError(`bad member JSON: ${what}`);
}
