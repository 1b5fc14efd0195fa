/*
 * Quorate's extension of the call Status. A request with field 50,000 gets the instance id of the cluster in the same
 * field of the response, the release of Quorate in field 50,001, and the descent in field 50,002. etcd skips the field
 * of the request, and other clients never see these fields.
 */
import { type Descent, descentFromText, descentText } from './descent.ts';
import { StatusResponse } from './generated/etcdserverpb.ts';
import type { History } from './history.ts';
import { type Method, services } from './services.ts';
import { cursor, readString, readTag, skipField, writeDelimited, writeVarint } from './wire.ts';

const instanceTag = (50_000 << 3) | 2;
const releaseTag = (50_001 << 3) | 2;
const descentTag = (50_002 << 3) | 2;

/** The response of {@link instanceStatus}. The instance id is empty if the member does not know the id. */
export interface InstanceStatus extends StatusResponse {
  readonly instance: string;
  /** The release of Quorate, such as `0.1.0`. It is missing in the response of etcd. */
  readonly release?: string;
  /** The restores that have led to the cluster's data. It is missing in the response of etcd. */
  readonly descent?: Descent | undefined;
}

/** Returns what a status tells about the history of the member's data. */
export function historyOf({ header, instance, descent }: InstanceStatus): History {
  return {
    clusterId: header?.clusterId.toString(16),
    instance: instance || undefined,
    descent,
    revision: header?.revision,
  };
}

/** Encodes the protobuf field that carries the instance id. The id must consist of ASCII characters. */
export function encodeInstanceField(instance: string): Uint8Array {
  return encodeField(instanceTag, instance);
}

/** Encodes the protobuf field that carries the release of Quorate. */
export function encodeReleaseField(release: string): Uint8Array {
  return encodeField(releaseTag, release);
}

/** Encodes the protobuf field that carries the descent. */
export function encodeDescentField(descent: Descent): Uint8Array {
  return encodeField(descentTag, descentText(descent));
}

function encodeField(tag: number, ascii: string): Uint8Array {
  const text = Uint8Array.from(ascii, (character) => character.charCodeAt(0));
  const bytes = new Uint8Array(text.length + 8);
  return bytes.subarray(0, writeDelimited(text, bytes, writeVarint(tag, bytes, 0)));
}

function decode(bytes: Uint8Array): InstanceStatus {
  const extension: { instance: string; release?: string; descent?: Descent | undefined } = { instance: '' };
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = readTag(bytes, position, bytes.length);
    if (tag === instanceTag) extension.instance = readString(bytes, cursor.position, bytes.length);
    else if (tag === releaseTag) extension.release = readString(bytes, cursor.position, bytes.length);
    else if (tag === descentTag) extension.descent = descentFromText(readString(bytes, cursor.position, bytes.length));
    else cursor.position = skipField(bytes, cursor.position, bytes.length, tag);
  }
  return Object.assign(StatusResponse.decode(bytes), extension);
}

const { Status } = services.Maintenance.methods;

/**
 * The method Status with Quorate's extension, which also returns the release and the instance id. The instance id is a
 * random id that tells apart clusters with the same cluster id. The codecs can only encode the request and decode the
 * response.
 */
export const instanceStatus = {
  ...Status,
  request: { ...Status.request, encode: () => encodeInstanceField('') },
  response: { decode },
} as unknown as Method<object, InstanceStatus>;
