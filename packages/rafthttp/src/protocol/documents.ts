import { attempt, CodedError, utf8FromBytes } from '@quorate/base';
import { formatTime, parseTime } from '@quorate/text-formats';
import type { PeerHash, PeerVersion } from '../peer-client.ts';

/*
 * The JSON documents that members exchange. Their form is that of Go: the order of the fields, and which zero fields
 * are missing. The state machine encodes lists of members (`membersJson`), since they are also written into the log.
 */

/** The version of the cluster until it is decided. */
const undecided = 'not_decided';

export function versionJson(server: string, cluster: string | undefined, storage: string | undefined): string {
  return `{"etcdserver":"${server}","etcdcluster":"${cluster ?? undecided}","storage":"${storage ?? 'unknown'}"}`;
}

/** @throws CodedError peer/bad-answer */
export function parseVersionJson(body: Uint8Array): PeerVersion {
  const { etcdserver: server, etcdcluster: cluster } = parseObject(body);
  if (typeof server !== 'string') throw badResponse('a version without etcdserver');
  const isDecided = typeof cluster === 'string' && cluster !== '' && cluster !== undecided;
  return { server, cluster: isDecided ? cluster : undefined };
}

/** Encodes a request for a hash. Revision 0 stands for the current one. */
export function hashRequestJson(revision: number): string {
  return revision === 0 ? '{}' : `{"revision":${revision}}`;
}

/** Returns the requested revision, or undefined if the request is invalid. */
export function parseHashRequest(body: Uint8Array): number | undefined {
  return attempt(() => optionalCount(parseObject(body), 'revision'));
}

export function hashJson(result: PeerHash & { readonly currentRevision: number }): string {
  const { currentRevision, hash, compactRevision, hashRevision } = result;
  const fields = [
    `"header":{${currentRevision === 0 ? '' : `"revision":${currentRevision}`}}`,
    ...Object.entries({ hash, compact_revision: compactRevision, hash_revision: hashRevision })
      .filter(([, value]) => value !== 0)
      .map(([name, value]) => `"${name}":${value}`),
  ];
  return `{${fields.join(',')}}`;
}

/** @throws CodedError peer/bad-answer */
export function parseHashJson(body: Uint8Array): PeerHash {
  const object = parseObject(body);
  const header = object.header ?? {};
  if (typeof header !== 'object') throw badResponse('a hash with a header that is no object');
  return {
    revision: optionalCount(header as JsonObject, 'revision'),
    hash: optionalCount(object, 'hash'),
    compactRevision: optionalCount(object, 'compact_revision'),
    hashRevision: optionalCount(object, 'hash_revision'),
  };
}

export function probeJson(wallMs: number): string {
  return `{"OK":true,"Now":"${formatTime(wallMs)}"}`;
}

export interface Probe {
  readonly isOk: boolean;
  /** The time of the member's clock; undefined if it is missing. */
  readonly wallMs: number | undefined;
}

/** @throws CodedError peer/bad-answer */
export function parseProbeJson(body: Uint8Array): Probe {
  const { OK: isOk, Now: now } = parseObject(body);
  return { isOk: isOk === true, wallMs: typeof now === 'string' ? parseTime(now) : undefined };
}

export function badResponse(what: string, cause?: unknown): CodedError<'peer/bad-answer'> {
  return new CodedError('peer/bad-answer', what, cause === undefined ? {} : { cause });
}

type JsonObject = Readonly<Record<string, unknown>>;

/** Parses a JSON object. It loses the last digits of ids, so it suits only documents without ids that matter. */
function parseObject(body: Uint8Array): JsonObject {
  let value: unknown;
  try {
    value = JSON.parse(utf8FromBytes(body));
  } catch (cause) {
    throw badResponse('not JSON', cause);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw badResponse('not a JSON object');
  return value as JsonObject;
}

/** Returns an integer, which is 0 if it is missing. The value -1 stands for "none". */
function optionalCount(object: JsonObject, name: string): number {
  const value = object[name] ?? 0;
  if (!Number.isSafeInteger(value) || (value as number) < -1) throw badResponse(`${name} is no count`);
  return value as number;
}
