/*
 * A member proposes an instance id as one more field of the entry that publishes its attributes. etcd and earlier
 * releases skip the field.
 *
 *     | the request | tag of field 50,000 | length | "INSTANCE AFTER-INDEX" |
 */
import { cursor, encodeInstanceField, readLength, readTag, skipField } from '@quorate/api';
import { concatBytes, latin1FromBytes, nextUint64, type Random } from '@quorate/base';
import { type Instance, instanceFromText, instanceText } from '@quorate/storage';

export interface Candidate {
  readonly instance: Instance;
  /** No member had an instance id when the entry with this index was committed. */
  readonly afterIndex: number;
}

const candidateTag = (50_000 << 3) | 2;

export const newInstanceId = (random: Random): string => nextUint64(random).toString(16).padStart(16, '0');

export function withCandidate(request: Uint8Array, { instance, afterIndex }: Candidate): Uint8Array {
  return concatBytes([request, encodeInstanceField(`${instanceText(instance)} ${afterIndex}`)]);
}

/** Returns undefined if the entry has no valid candidate. */
export function readCandidate(data: Uint8Array): Candidate | undefined {
  for (let position = 0; position < data.length;) {
    const tag = readTag(data, position, data.length);
    if (tag !== candidateTag) {
      position = skipField(data, cursor.position, data.length, tag);
      continue;
    }
    const length = readLength(data, cursor.position, data.length);
    const [, text = '', index] =
      /^(\S+) (\d+)$/.exec(latin1FromBytes(data, cursor.position, cursor.position + length)) ?? [];
    const instance = instanceFromText(text);
    return instance?.id === undefined ? undefined : { instance, afterIndex: Number(index) };
  }
  return undefined;
}
