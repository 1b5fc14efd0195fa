import {
  compareIds,
  type GoJsonObject,
  type GoJsonValue,
  jsonString,
  type MemberInfo,
  memberIdText,
  parseGoJson,
} from '@quorate/api';
import { CodedError, type Reason, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { MembershipState } from './cluster.ts';
import { memberIdFromText } from './member.ts';
import { attributesJson, parseAttributes, parseRaftAttributes, raftAttributesJson } from './member-json.ts';

/*
 * The data of a raft snapshot, in the snapshot file and in the message to a peer, is the JSON tree of the v2 store.
 * Members of etcd 3.4 and 3.5 read the membership from it. Later members only require that it is valid:
 *
 *     {"Root":NODE,"CurrentIndex":n,"CurrentVersion":2}
 *     NODE = {"Path":"/0/members","CreatedIndex":1,"ModifiedIndex":1,"ExpireTime":"0001-01-01T00:00:00Z",
 *             "Value":"","Children":{...}|null}
 *
 *     /0/members/<id>/raftAttributes   {"peerURLs":[...],"isLearner":true}
 *     /0/members/<id>/attributes       {"name":"a","clientURLs":[...]}      after the member has published them
 *     /0/removed_members/<id>          empty
 *     /0/version                       3.4.0                                after the leader has set it
 *     /1                               empty directory; the keys of the v2 API in etcd
 *     /2/enabled, /2/users, /2/roles   only in etcd: the authentication of the v2 API
 */

/** Each directory of the v2 API takes two levels of JSON. */
const depthMax = 1_000;

const authPath = '/2';

/** Represents a directory, or the value of a leaf. */
type Tree = string | ReadonlyMap<string, Tree>;

/** Encodes a node with its children in byte order, like Go. The names are ASCII. */
function nodeJson(path: string, tree: Tree): string {
  const head = `{"Path":${jsonString(path)},"CreatedIndex":1,"ModifiedIndex":1,"ExpireTime":"0001-01-01T00:00:00Z"`;
  if (typeof tree === 'string') return `${head},"Value":${jsonString(tree)},"Children":null}`;
  const children = [...tree.entries()]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, child]) => `${jsonString(name)}:${nodeJson(path === '/' ? `/${name}` : `${path}/${name}`, child)}`);
  return `${head},"Value":"","Children":{${children.join(',')}}}`;
}

/** Encodes the membership as the data of a snapshot. */
export function encodeV2Store(state: MembershipState): Uint8Array {
  const members = new Map<string, Tree>();
  for (const member of state.members) {
    const leaves = new Map<string, Tree>([['raftAttributes', raftAttributesJson(member)]]);
    if (member.name !== '' || member.clientUrls.length > 0)
      leaves.set('attributes', attributesJson(member.name, member.clientUrls));
    members.set(memberIdText(member.id), leaves);
  }
  const cluster = new Map<string, Tree>([['members', members]]);
  cluster.set('removed_members', new Map(state.removedIds.map((id) => [memberIdText(id), ''])));
  if (state.version !== undefined) cluster.set('version', state.version);
  const root = new Map<string, Tree>([
    ['0', cluster],
    ['1', new Map()],
  ]);
  return utf8ToBytes(`{"Root":${nodeJson('/', root)},"CurrentIndex":2,"CurrentVersion":2}`);
}

export type V2StoreError = CodedError<'membership/bad-v2-store'>;

function malformed(what: string, cause?: unknown, reason?: Reason): V2StoreError {
  return new CodedError('membership/bad-v2-store', `failed to recover v2 store: ${what}`, { cause, reason });
}

/**
 * Decodes the membership from the data of a snapshot. Like etcd 3.7, it ignores the users and roles of the v2 API,
 * which protect nothing without its keys.
 * @throws {V2StoreError} when the data is malformed or contains keys of the v2 API
 */
export function decodeV2Store(data: Uint8Array): MembershipState {
  const { state, clientPaths } = splitV2Store(data);
  const path = clientPaths.find((one) => one !== authPath);
  if (path !== undefined) throw malformed(`illegal v2store content under ${path}`, undefined, 'membership/v2-keys');
  return state;
}

/**
 * Returns the membership in the data of a snapshot, and the directories that have keys or users of the v2 API.
 * @throws {V2StoreError} when the data is malformed
 */
export function splitV2Store(data: Uint8Array): { readonly state: MembershipState; readonly clientPaths: string[] } {
  const root = childrenOf(objectOf(rootOf(data).get('Root'), 'Root'), '/');
  const clientPaths = [...root].flatMap(([name, node]) => (hasClientData(`/${name}`, node) ? `/${name}` : []));
  return { state: membershipIn(directory(root, '0')), clientPaths };
}

function hasClientData(path: string, node: GoJsonValue): boolean {
  if (path !== authPath) return path !== '/0' && hasContent(node);
  // No request deletes the flag `enabled`.
  return [...childrenOf(objectOf(node, path), path)].some(([name, child]) => name !== 'enabled' && hasContent(child));
}

function membershipIn(cluster: GoJsonObject): MembershipState {
  const members: MemberInfo[] = [];
  for (const [name, node] of directory(cluster, 'members')) members.push(memberOf(name, node));
  const removedIds = [...directory(cluster, 'removed_members').keys()].map(idOf);
  const version = cluster.get('version');
  return {
    members: members.sort((a, b) => compareIds(a.id, b.id)),
    removedIds: removedIds.sort(compareIds),
    version: version === undefined ? undefined : textOf(version),
  };
}

function rootOf(data: Uint8Array): GoJsonObject {
  let value: GoJsonValue;
  try {
    value = parseGoJson(utf8FromBytes(data), depthMax);
  } catch (cause) {
    throw malformed('not JSON', cause);
  }
  return objectOf(value, 'store');
}

function memberOf(idText: string, node: GoJsonValue): MemberInfo {
  const leaves = childrenOf(objectOf(node, idText), idText);
  let raft: Pick<MemberInfo, 'peerUrls' | 'isLearner'> | undefined;
  let attributes: Pick<MemberInfo, 'name' | 'clientUrls'> = { name: '', clientUrls: [] };
  for (const [name, leaf] of leaves) {
    try {
      if (name === 'raftAttributes') raft = parseRaftAttributes(textOf(leaf));
      else if (name === 'attributes') attributes = parseAttributes(textOf(leaf));
      else throw malformed(`unknown child ${name} of member ${idText}`);
    } catch (cause) {
      throw malformed(`member ${idText}`, cause);
    }
  }
  if (raft === undefined) throw malformed(`member ${idText} has no raftAttributes`);
  return { id: idOf(idText), ...raft, ...attributes };
}

function idOf(text: string): bigint {
  const id = memberIdFromText(text);
  if (id === undefined) throw malformed(`${text} is no member id`);
  return id;
}

function objectOf(value: GoJsonValue | undefined, what: string): GoJsonObject {
  if (!(value instanceof Map)) throw malformed(`${what} is no object`);
  return value;
}

function childrenOf(node: GoJsonObject, what: string): GoJsonObject {
  const children = node.get('Children');
  return children === null || children === undefined ? new Map() : objectOf(children, `Children of ${what}`);
}

/** Returns the children of a directory, or an empty map when it does not exist. */
function directory(parent: GoJsonObject, name: string): GoJsonObject {
  const node = parent.get(name);
  return node === undefined ? new Map() : childrenOf(objectOf(node, name), name);
}

function textOf(node: GoJsonValue): string {
  const value = objectOf(node, 'leaf').get('Value');
  if (typeof value !== 'string') throw malformed('a leaf has no value');
  return value;
}

/** Returns whether there is any leaf below the node. Old versions leave empty directories. */
function hasContent(node: GoJsonValue | undefined): boolean {
  const object = objectOf(node, 'node');
  if (object.get('Children') === null) return true;
  for (const child of childrenOf(object, 'node').values()) if (hasContent(child)) return true;
  return false;
}
