import {
  type AnyMessageCodec,
  cursor,
  encodeBase64,
  type Field,
  readLength,
  readTag,
  skipField,
  toJson,
  WireType,
} from '@quorate/api';
import { assert, type ByteSource, type SliceScheduler, type Steps, utf8ToBytes } from '@quorate/base';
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
  const writer = new JsonWriter(source, output);
  return writer.convert(type, slices, (text, isLast) => output.write(utf8ToBytes(text), isLast));
}

/**
 * Returns the size of the text that {@link writeJson} writes. It adds the lengths of the parts, and never joins them.
 * @param checkOpen throws to end the work
 */
export async function measureJson(
  type: AnyMessageCodec,
  source: ByteSource,
  slices: SliceScheduler,
  form: JsonForm,
  checkOpen: () => void,
): Promise<number> {
  const writer = new JsonWriter(source, form);
  let characters = 0;
  await writer.convert(type, slices, (text) => {
    checkOpen();
    characters += text.length;
    return undefined;
  });
  return characters + writer.extraBytes;
}

/** A long message whose fields are being written. */
interface OpenMessage {
  readonly type: AnyMessageCodec;
  readonly end: number;
  /** The field that was written last. */
  field: Field | undefined;
}

const listEndOf = (field: Field | undefined): string => (field?.label === 'repeated' ? ']' : '');

class JsonWriter {
  /** The number of bytes by which the UTF-8 of all text so far exceeds its length. */
  extraBytes = 0;
  private text = '';
  private readonly input: SourceWindow;
  private readonly length: number;
  private readonly form: JsonForm;
  private readonly open: OpenMessage[] = [];

  constructor(source: ByteSource, form: JsonForm) {
    this.input = new SourceWindow(source, partBytes + fieldHeadBytesMax);
    this.form = form;
    this.length = source.length;
  }

  async convert(
    type: AnyMessageCodec,
    slices: SliceScheduler,
    write: (text: string, isLast: boolean) => Promise<void> | undefined,
  ): Promise<void> {
    const [before, after] = this.form.around ?? ['', ''];
    this.text = before;
    const steps = this.message(type, this.length);
    for (let isDone = false; !isDone;) {
      await slices.run((slice) => {
        let drained: Promise<void> | undefined;
        do {
          isDone = steps.next().done === true;
          if (!isDone && this.text.length < pieceCharacters) continue;
          drained = write(isDone ? this.text + after : this.text, isDone);
          this.text = '';
        } while (!isDone && drained === undefined && !slice.isOver());
        return drained;
      });
    }
  }

  private *message(type: AnyMessageCodec, length: number): Steps<void> {
    const { input, open } = this;
    this.begin(type, length);
    for (let message = open.at(-1); message !== undefined; message = open.at(-1)) {
      if (input.position < message.end) yield* this.field(message);
      else this.text += `${listEndOf(open.pop()?.field)}}`;
      if (this.text.length >= pieceCharacters) yield;
    }
  }

  private begin(type: AnyMessageCodec, length: number): void {
    this.open.push({ type, end: this.input.position + length, field: undefined });
    this.text += '{';
  }

  private *field(message: OpenMessage): Steps<void> {
    const { input } = this;
    const restBytes = message.end - input.position;
    if (!input.has(Math.min(fieldHeadBytesMax, restBytes))) yield* input.fill(Math.min(fieldHeadBytesMax, restBytes));
    // Only the head is read. The end of the message limits the length in it.
    const [{ bytes, start }, end] = [input, input.start + restBytes];
    const tag = readTag(bytes, start, end);
    const hasLength = (tag & 7) === WireType.bytes;
    const afterTag = cursor.position;
    const fieldBytes = skipField(bytes, afterTag, hasLength ? end : Math.min(end, input.end), tag) - start;
    const field = message.type.fields.find(({ number }) => number === tag >>> 3);
    if (!hasLength || (field?.kind !== 'message' && (field?.kind !== 'bytes' || fieldBytes <= partBytes))) {
      if (!input.has(fieldBytes)) yield* input.fill(fieldBytes);
      this.scalar(message, field, input.take(fieldBytes));
      return;
    }
    readLength(bytes, afterTag, end);
    input.start = cursor.position;
    const length = start + fieldBytes - input.start;
    const type = field.message?.();
    this.name(message, field);
    if (type === undefined) yield* this.longBytes(length);
    else if (length > partBytes) this.begin(type, length);
    else {
      if (!input.has(length)) yield* input.fill(length);
      this.text += this.textOf(field, toJson(type, type.decode(input.take(length))));
    }
  }

  /** Writes a field as the JSON of a message with only this field has it. */
  private scalar(message: OpenMessage, field: Field | undefined, encoded: Uint8Array): void {
    const json = toJson(message.type, message.type.decode(encoded)) as Record<string, unknown>;
    if (field === undefined) return;
    for (const value of [json[field.name] ?? []].flat()) {
      this.name(message, field);
      this.text += this.textOf(field, value);
    }
  }

  private *longBytes(length: number): Steps<void> {
    this.text += '"';
    for (let rest = length; rest > 0; rest -= partBytes) {
      const count = Math.min(rest, partBytes);
      yield* this.input.fill(count);
      this.text += encodeBase64(this.input.take(count));
    }
    this.text += '"';
  }

  /** Writes what precedes a value of the field. */
  private name(message: OpenMessage, field: Field): void {
    const { field: last } = message;
    const isList = field.label === 'repeated';
    assert(last === undefined || field.number > last.number || (isList && field === last), 'the fields are in order');
    message.field = field;
    if (isList && field === last) this.text += ',';
    else this.text += `${listEndOf(last)}${last === undefined ? '' : ','}"${field.name}":${isList ? '[' : ''}`;
  }

  /** Returns what `JSON.stringify` does, which would spend most of its time on searching base64 for escapes. */
  private textOf(field: Field, value: unknown): string {
    if (Array.isArray(value)) return `[${value.map((item) => this.textOf(field, item)).join()}]`;
    const { kind, label } = field;
    if (label !== 'map' && (kind === 'bytes' || kind === 'int64' || kind === 'uint64')) return `"${value}"`;
    if (label !== 'map' && field.message !== undefined) {
      let text = '';
      for (const inner of field.message().fields) {
        const item = (value as Record<string, unknown>)[inner.name];
        if (item !== undefined) text += `${text === '' ? '' : ','}"${inner.name}":${this.textOf(inner, item)}`;
      }
      return `{${text}}`;
    }
    const plain = JSON.stringify(value);
    const text = this.form.escapeText?.(plain) ?? plain;
    if (kind === 'string' || label === 'map') this.extraBytes += utf8ToBytes(text).length - text.length;
    return text;
  }
}
