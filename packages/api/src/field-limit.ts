import type { AnyMessageCodec } from './codec.ts';
import { DecodeError } from './decode-error.ts';
import { wireTypeOf } from './decode-stored.ts';
import { cursor, readTag, skipField, WireType } from './wire.ts';

/** A field counts once more for each of these levels of nesting, because the checks of each level visit it again. */
const levelsPerWeight = 32;
/** The decoders reject such a depth themselves. */
const depthMax = 1100;

/**
 * Returns whether an encoded message has more than `fieldsMax` fields, including those of its sub-messages and
 * groups. It allocates nothing, whereas a decoder needs about a hundred bytes for each field of two bytes. A malformed
 * message counts up to its first error.
 */
export function hasTooManyFields(
  codec: Pick<AnyMessageCodec, 'fields'>,
  bytes: Uint8Array,
  fieldsMax: number,
): boolean {
  const budget = { left: fieldsMax };
  try {
    countFields(codec, bytes, 0, bytes.length, 0, budget);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
  return budget.left < 0;
}

function countFields(
  { fields }: Pick<AnyMessageCodec, 'fields'>,
  bytes: Uint8Array,
  start: number,
  end: number,
  depth: number,
  budget: { left: number },
): void {
  for (let position = start, groups = 0; position < end && budget.left >= 0;) {
    const tag = readTag(bytes, position, end);
    const type = tag & 7;
    budget.left -= 1 + Math.floor(depth / levelsPerWeight);
    if (type === WireType.groupStart || type === WireType.groupEnd) {
      groups += type === WireType.groupStart ? 1 : -1;
      position = cursor.position;
      continue;
    }
    position = skipField(bytes, cursor.position, end, tag);
    if (type !== WireType.bytes || groups > 0) continue;
    // skipField has stored the start of the content in the cursor.
    const content = cursor.position;
    const field = fields.find(({ number }) => number === tag >>> 3);
    if (field?.message !== undefined && depth < depthMax)
      countFields(field.message(), bytes, content, position, depth + 1, budget);
    else if (field?.label === 'repeated' && wireTypeOf(field) === WireType.varint) budget.left -= position - content;
  }
}
