import { cursor, decodeStored, etcdserverpb, readLength, readTag, skipField } from '@quorate/api';
import { CodedError, latin1FromBytes } from '@quorate/base';
import type { MembershipStateMachine } from './types.ts';

const methods: ReadonlySet<string> = new Set(['PUT', 'POST', 'SYNC', 'DELETE', 'QGET', 'GET', 'HEAD']);
const writeMethods: ReadonlySet<string> = new Set(['PUT', 'POST', 'DELETE']);
const attributesPath = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/;
const versionPath = '/0/version';
/** The keys of the clients are below this path. */
export const v2KeysPath = '/1/';

/**
 * Returns the request of the v2 store in a log entry, or undefined when there is none. Logs of etcd 3.4 and 3.5 have
 * member attributes and the cluster version in this form.
 *
 * The entry is either a Request, whose field 2 is the method, or an InternalRaftRequest, whose field 2 is a whole
 * Request.
 */
export function readV2Request(data: Uint8Array): etcdserverpb.Request | undefined {
  for (let position = 0; position < data.length;) {
    const tag = readTag(data, position, data.length);
    if (tag !== 0x12) {
      position = skipField(data, cursor.position, data.length, tag);
      continue;
    }
    const length = readLength(data, cursor.position, data.length);
    const start = cursor.position;
    const isMethod = methods.has(latin1FromBytes(data, start, start + Math.min(length, 8)));
    return decodeStored(etcdserverpb.Request, isMethod ? data : data.subarray(start, start + length));
  }
  return undefined;
}

/** Returns whether the request changes the keys or the users of the v2 API. All other paths are below `/0`. */
export function writesV2Data({ method, path }: etcdserverpb.Request): boolean {
  return writeMethods.has(method) && !path.startsWith('/0/');
}

/**
 * Applies a v2 request to the membership.
 * @returns false for any other v2 request. A server with the v3 API never writes one.
 */
export function applyV2Request(request: etcdserverpb.Request, membership: MembershipStateMachine): boolean {
  if (request.method !== 'PUT') return false;
  if (request.path === versionPath) {
    membership.setClusterVersion(request.val);
    return true;
  }
  const member = attributesPath.exec(request.path)?.[1];
  if (member === undefined) return false;
  const { name, clientUrls } = parseAttributes(request.val);
  membership.setAttributes(BigInt(`0x${member}`), name, clientUrls);
  return true;
}

/** Parses `{"name":"…","clientURLs":["…"]}`. Both fields are optional. */
function parseAttributes(text: string): { name: string; clientUrls: string[] } {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (cause) {
    throw new CodedError('apply/bad-entry', `member attributes are not JSON: ${text}`, {
      cause,
      damage: { kind: 'unusable', place: 'log' },
    });
  }
  const { name, clientURLs } = (parsed ?? {}) as { name?: unknown; clientURLs?: unknown };
  return {
    name: typeof name === 'string' ? name : '',
    clientUrls: Array.isArray(clientURLs) ? clientURLs.filter((url): url is string => typeof url === 'string') : [],
  };
}
