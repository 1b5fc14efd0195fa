import { cursor, DecodeError, readTag, skipField, WireType } from '@quorate/api';

/**
 * Rejects fields that the generated codecs accept, but that the readers of log and snapshot files reject because no
 * version of etcd writes them: groups, and a repeated message in field `single`.
 * @throws DecodeError when an outermost field is of this kind
 */
export function rejectUnusualFields(bytes: Uint8Array, single = 0, start = 0, end: number = bytes.length): void {
  let singles = 0;
  for (let position = start; position < end;) {
    const tag = readTag(bytes, position, end);
    if ((tag & 7) === WireType.groupStart) throw new DecodeError('invalid-tag', position);
    if (tag === ((single << 3) | WireType.bytes) && ++singles > 1) throw new DecodeError('invalid-tag', position);
    position = skipField(bytes, cursor.position, end, tag);
  }
}
