import { allocate, view } from './allocate.ts';
import { DecodeError } from './decode-error.ts';
import { cursor, readTag, skipField, WireType, writeRaw, writeTag, writeVarint } from './wire.ts';

/** Functions of the generated decoders for rare cases: unknown fields and duplicate fields. */

/** The unknown fields of one message as alternating start and end positions. */
export type Ranges = number[];

/**
 * Records that `[start, end)` contains an unknown field. Adjacent fields are merged into one range, so there is usually
 * only one.
 */
export function keepUnknown(ranges: Ranges | undefined, start: number, end: number): Ranges {
  if (ranges === undefined) return [start, end];
  if (ranges[ranges.length - 1] === start) ranges[ranges.length - 1] = end;
  else ranges.push(start, end);
  return ranges;
}

/** Returns the unknown fields one after the other: a view for one range, and otherwise a copy. */
export function gatherUnknown(bytes: Uint8Array, ranges: Ranges): Uint8Array {
  if (ranges.length === 2) return view(bytes, ranges[0] as number, ranges[1] as number);
  let size = 0;
  for (let i = 0; i < ranges.length; i += 2) size += (ranges[i + 1] as number) - (ranges[i] as number);
  const whole = allocate(size);
  let position = 0;
  for (let i = 0; i < ranges.length; i += 2) {
    position = writeRaw(view(bytes, ranges[i] as number, ranges[i + 1] as number), whole, position);
  }
  return whole;
}

/**
 * The numbers of the fields with a single sub-message, each with the number of its oneof (0 for none, otherwise 1, 2
 * …).
 */
export type MergeTable = ReadonlyMap<number, number>;

/** One sub-message of the rebuilt message, with the ranges of all its occurrences. */
interface Part {
  readonly fieldNumber: number;
  ranges: Ranges;
}

/** Limits the rebuilt bytes to this multiple of the bytes passed to `decode`. */
const rebuiltFactor = 8;

/** The number of bytes that may still be rebuilt. Decoding is synchronous, so all calls can share this object. */
const merging = { bytesLeft: 0 };

/**
 * Merges the duplicates of sub-messages. According to protobuf, a sub-message that occurs twice is merged, which gives
 * the same result as decoding both encodings one after the other. Real encoders never write duplicates. Therefore
 * decoders only detect them, rebuild the message with this function and start again, which costs nothing for other
 * messages.
 *
 * The second pass decodes the sub-messages again, so that nested duplicates would double the work with each level. The
 * number of rebuilt bytes is limited, and the work stays linear for every input.
 *
 * In a oneof only the last member is valid. The replaced members stay in the message and are decoded, because they must
 * be well-formed.
 */
export function mergeDuplicates(bytes: Uint8Array, start: number, end: number, table: MergeTable): Uint8Array {
  merging.bytesLeft -= end - start;
  if (merging.bytesLeft < 0) throw new DecodeError('too-deep', start);
  const others: Ranges = [];
  const parts: Part[] = [];
  /**
   * The parts that the next occurrence of their field continues, by field number, or by the negative number of the
   * oneof.
   */
  const open = new Map<number, Part>();
  for (let position = start; position < end;) {
    const tag = readTag(bytes, position, end);
    const value = cursor.position;
    const next = skipField(bytes, value, end, tag);
    const fieldNumber = tag >>> 3;
    const oneof = (tag & 7) === WireType.bytes ? table.get(fieldNumber) : undefined;
    if (oneof === undefined) keepUnknown(others, position, next);
    else {
      // skipField has stored the position after the length in the cursor.
      const content = cursor.position;
      const key = oneof === 0 ? fieldNumber : -oneof;
      let part = open.get(key);
      if (part?.fieldNumber !== fieldNumber) {
        part = { fieldNumber, ranges: [] };
        open.set(key, part);
        parts.push(part);
      }
      checkFields(bytes, content, next);
      part.ranges = keepUnknown(part.ranges, content, next);
    }
    position = next;
  }
  return rebuild(bytes, others, parts, end - start);
}

/**
 * Checks that each occurrence contains only complete fields. Otherwise two halves of fields could look like one field
 * after the merge.
 */
function checkFields(bytes: Uint8Array, start: number, end: number): void {
  for (let position = start; position < end;) {
    const tag = readTag(bytes, position, end);
    position = skipField(bytes, cursor.position, end, tag);
  }
}

function rebuild(bytes: Uint8Array, others: Ranges, parts: readonly Part[], sizeBefore: number): Uint8Array {
  // Two length prefixes become one, which may be some bytes longer for each field.
  const target = allocate(sizeBefore + parts.length * 10);
  let position = 0;
  for (let i = 0; i < others.length; i += 2) {
    position = writeRaw(view(bytes, others[i] as number, others[i + 1] as number), target, position);
  }
  for (const { fieldNumber, ranges } of parts) {
    const content = gatherUnknown(bytes, ranges);
    position = writeTag(fieldNumber, WireType.bytes, target, position);
    position = writeVarint(content.length, target, position);
    position = writeRaw(content, target, position);
  }
  return view(target, 0, position);
}

/**
 * Checks the range that the caller wants to decode, and resets the limit for rebuilt bytes. A wrong range is an error
 * of the caller.
 */
export function checkWindow(bytes: Uint8Array, start: number, end: number): void {
  if (start < 0 || start > end || end > bytes.length) {
    throw new RangeError(`no window [${start}, ${end}) in ${bytes.length} bytes`);
  }
  merging.bytesLeft = (end - start) * rebuiltFactor;
}

/** Throws when the message did not fit: typed arrays silently ignore writes after their end. */
export function checkWritten(position: number, target: Uint8Array): number {
  if (position > target.length)
    throw new RangeError(`the message needs ${position} bytes, the target has ${target.length}`);
  return position;
}
