import {
  type AnyMessageCodec,
  cursor,
  type Field,
  readLength,
  readTag,
  readUint,
  skipField,
  toJson,
  WireType,
} from '@quorate/api';
import { assert, type ByteSource, type SliceScheduler, type Steps } from '@quorate/base';
import { CountedText, JoinedText, type JsonText } from './json-text.ts';
import { SourceWindow } from './source-window.ts';

/** Messages up to this size are converted in one piece. */
export const unslicedBytesMax = 64 * 1024;
/** A conversion in slices holds about this much memory, with the piece that its client has not read. */
export const conversionBytes = 128 * 1024;
/** A longer field is converted in parts of this size. It is a multiple of three, so that base64 needs no padding. */
const partBytes = 24 * 1024;
const pieceCharacters = 32 * 1024;
/** A tag with a length or a number has at most this size. */
const fieldHeadBytesMax = 20;
/** A varint of this size is a safe integer. */
const safeVarintBytesMax = 7;

/** Receives a piece of some ten KiB. The conversion waits for the promise that it returns. */
export type PieceSink = (piece: Uint8Array, isLast: boolean) => Promise<void> | undefined;

export interface JsonForm {
  /** The ASCII texts before and after the message. */
  readonly around?: readonly [before: string, after: string];
  /** Escapes characters of the text. */
  readonly escapeText?: (text: string) => string;
}

export interface JsonOutput extends JsonForm {
  readonly write: PieceSink;
}

/**
 * Writes the JSON text of an encoded message in pieces, while it reads the message. It works in slices, so that it does
 * not block the event loop. The fields must be in the order of their numbers, as a member encodes them.
 * @throws DecodeError, and the errors of the source and the sink (as a rejection)
 */
export function writeJson(
  type: AnyMessageCodec,
  source: ByteSource,
  slices: SliceScheduler,
  output: JsonOutput,
): Promise<void> {
  const text = new JoinedText();
  return new JsonWriter(source, output, text).convert(type, slices, (isLast) => output.write(text.take(), isLast));
}

/**
 * Returns the size of the text that {@link writeJson} writes.
 * @param checkOpen throws to end the work
 */
export async function measureJson(
  type: AnyMessageCodec,
  source: ByteSource,
  slices: SliceScheduler,
  form: JsonForm,
  checkOpen: () => void,
): Promise<number> {
  const text = new CountedText();
  let bytes = 0;
  await new JsonWriter(source, form, text).convert(type, slices, () => {
    checkOpen();
    bytes += text.take();
    return undefined;
  });
  return bytes;
}

/** A message whose fields are being written. */
interface OpenMessage {
  readonly type: AnyMessageCodec;
  readonly end: number;
  /** The field that was written last. */
  field: Field | undefined;
}

const listEndOf = (field: Field | undefined): string => (field?.label === 'repeated' ? ']' : '');

/** Converts the frequent kinds of field without decoding their message, and leaves the other kinds to `toJson`. */
class JsonWriter {
  private readonly text: JsonText;
  private readonly input: SourceWindow;
  private readonly length: number;
  private readonly form: JsonForm;
  private readonly open: OpenMessage[] = [];
  /** The rest of the field of bytes that is being written. */
  private restBytes = 0;

  constructor(source: ByteSource, form: JsonForm, text: JsonText) {
    this.input = new SourceWindow(source, partBytes + fieldHeadBytesMax);
    this.form = form;
    this.text = text;
    this.length = source.length;
  }

  /** @param takePiece removes the text that was written so far */
  async convert(
    type: AnyMessageCodec,
    slices: SliceScheduler,
    takePiece: (isLast: boolean) => Promise<void> | undefined,
  ): Promise<void> {
    const steps = this.message(type);
    for (let isDone = false; !isDone;) {
      await slices.run((slice) => {
        let drained: Promise<void> | undefined;
        do {
          isDone = steps.next().done === true;
          if (isDone || this.text.length >= pieceCharacters) drained = takePiece(isDone);
        } while (!isDone && drained === undefined && !slice.isOver());
        return drained;
      });
    }
  }

  private *message(type: AnyMessageCodec): Steps<void> {
    const [before, after] = this.form.around ?? ['', ''];
    this.text.addAscii(before);
    this.begin(type, this.length);
    while (this.open.length > 0) {
      const neededBytes = this.writeBuffered();
      if (neededBytes > 0) yield* this.input.fill(neededBytes);
      else if (this.open.length > 0) yield;
    }
    this.text.addAscii(after);
  }

  /** Writes until a piece is full. @returns the number of bytes that the window needs first, or 0 */
  private writeBuffered(): number {
    const { input, open, text } = this;
    for (let message = open.at(-1); message !== undefined && text.length < pieceCharacters; message = open.at(-1)) {
      let neededBytes = 0;
      if (this.restBytes > 0) neededBytes = this.bytesPart();
      else if (input.position < message.end) neededBytes = this.field(message);
      else text.addAscii(`${listEndOf(open.pop()?.field)}}`);
      if (neededBytes > 0) return neededBytes;
    }
    return 0;
  }

  private begin(type: AnyMessageCodec, length: number): void {
    this.open.push({ type, end: this.input.position + length, field: undefined });
    this.text.addAscii('{');
  }

  /** Writes the next field or its beginning. It returns as {@link writeBuffered}. */
  private field(message: OpenMessage): number {
    const { input, text } = this;
    const { bytes, start } = input;
    // Only the head is read. The end of the message limits the length in it.
    const end = start + message.end - input.position;
    const headBytes = Math.min(fieldHeadBytesMax, end - start);
    if (!input.has(headBytes)) return headBytes;
    const tag = readTag(bytes, start, end);
    const afterTag = cursor.position;
    const hasLength = (tag & 7) === WireType.bytes;
    const fieldEnd = skipField(bytes, afterTag, hasLength ? end : Math.min(end, input.end), tag);
    const field = message.type.fields.find(({ number }) => number === tag >>> 3);
    const length = hasLength ? readLength(bytes, afterTag, end) : 0;
    if (hasLength && field !== undefined && (field.message !== undefined || (field.kind === 'bytes' && length > 0))) {
      input.start = fieldEnd - length;
      this.name(message, field);
      if (field.message !== undefined) this.begin(field.message(), length);
      else {
        text.addAscii('"');
        this.restBytes = length;
      }
      return 0;
    }
    if (!input.has(fieldEnd - start)) return fieldEnd - start;
    const isInteger = (field?.kind === 'int64' || field?.kind === 'uint64') && (tag & 7) === WireType.varint;
    const integer = isInteger && fieldEnd - afterTag <= safeVarintBytesMax ? readUint(bytes, afterTag, end) : 0;
    input.start = fieldEnd;
    if (field === undefined) return 0;
    if (integer === 0) this.otherField(message, field, bytes.subarray(start, fieldEnd));
    else {
      this.name(message, field);
      text.addAscii(`"${integer}"`);
    }
    return 0;
  }

  private bytesPart(): number {
    const count = Math.min(this.restBytes, partBytes);
    if (!this.input.has(count)) return count;
    this.text.addBase64(this.input.bytes, this.input.start, this.input.start + count);
    this.input.start += count;
    this.restBytes -= count;
    if (this.restBytes === 0) this.text.addAscii('"');
    return 0;
  }

  /** Writes a field as the JSON of a message with only this field has it. */
  private otherField(message: OpenMessage, field: Field, encoded: Uint8Array): void {
    const json = toJson(message.type, message.type.decode(encoded))[field.name] ?? [];
    for (const value of Array.isArray(json) ? json : [json]) {
      const plain = JSON.stringify(value);
      this.name(message, field);
      this.text.add(this.form.escapeText?.(plain) ?? plain);
    }
  }

  /** Writes what precedes a value of the field. */
  private name(message: OpenMessage, field: Field): void {
    const { field: last } = message;
    const isList = field.label === 'repeated';
    assert(last === undefined || field.number > last.number || (isList && field === last), 'the fields are in order');
    message.field = field;
    if (isList && field === last) this.text.addAscii(',');
    else this.text.addAscii(`${listEndOf(last)}${last === undefined ? '' : ','}"${field.name}":${isList ? '[' : ''}`);
  }
}
