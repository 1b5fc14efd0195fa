import {
  type AnyMessageCodec,
  cursor,
  type Field,
  readLength,
  readTag,
  skipField,
  toJson,
  WireType,
} from '@quorate/api';
import { concatBytes, type Slice, type SliceScheduler, utf8ToBytes } from '@quorate/base';

/** Messages up to this size are converted in one piece. */
export const unslicedBytesMax = 64 * 1024;
/** The amount of work between two readings of the clock, in bytes of messages or in fields. */
const bytesPerClockCheck = 16 * 1024;
const fieldsPerClockCheck = 512;
const pieceCharacters = 32 * 1024;

/** The start and end positions of messages, in pairs. */
type Spans = number[];

/** The large parts of the message are separate. */
interface SplitMessage {
  /** The messages of repeated fields and large single messages, by field number. */
  readonly messages: ReadonlyMap<number, Spans>;
  /** All other fields. */
  readonly rest: object;
}

/** Receives a piece of some ten KiB. The conversion waits for the promise that it returns. */
export type PieceSink = (piece: Uint8Array, isLast: boolean) => Promise<void> | undefined;

export interface JsonOutput {
  readonly write: PieceSink;
  /** The texts before and after the message. */
  readonly around?: readonly [before: string, after: string];
  /** Escapes characters of the text. */
  readonly escapeText?: (text: string) => string;
}

/**
 * Writes the JSON text of an encoded message in pieces. The message may be large or have very many messages in it, for
 * example keys. It is converted in slices, so that it does not block the event loop.
 * @throws DecodeError (as a rejection)
 */
export async function writeJson(
  type: AnyMessageCodec,
  bytes: Uint8Array,
  slices: SliceScheduler,
  output: JsonOutput,
): Promise<void> {
  const writer = new JsonWriter(bytes, slices, await slices.next(), output);
  await writer.message(type, 0, bytes.length);
  await writer.finish();
}

class JsonWriter {
  private readonly bytes: Uint8Array;
  private readonly slices: SliceScheduler;
  private slice: Slice;
  private readonly output: JsonOutput;
  private text: string;
  private workLeft = bytesPerClockCheck;
  /** It resolves when the output takes further pieces. */
  private drained: Promise<void> | undefined;

  constructor(bytes: Uint8Array, slices: SliceScheduler, slice: Slice, output: JsonOutput) {
    this.bytes = bytes;
    this.slices = slices;
    this.slice = slice;
    this.output = output;
    this.text = output.around?.[0] ?? '';
  }

  finish(): Promise<void> | undefined {
    return this.output.write(utf8ToBytes(this.text + (this.output.around?.[1] ?? '')), true) ?? this.drained;
  }

  /** Writes the message in `[start, end)`. */
  async message(type: AnyMessageCodec, start: number, end: number): Promise<void> {
    if (end - start <= unslicedBytesMax || !type.fields.some((field) => field.kind === 'message')) {
      this.append(JSON.stringify(toJson(type, type.decode(this.bytes, start, end))));
      if (this.countWork(end - start)) await this.nextTurn();
      return;
    }
    const { messages, rest } = await this.splitMessage(type, start, end);
    let separator = '{';
    for (const field of type.fields) {
      const spans = messages.get(field.number);
      if (spans !== undefined) {
        this.append(`${separator}"${field.name}":`);
        await this.messages(field, spans);
      } else {
        const member = memberOf(type, field, rest);
        if (member === '') continue;
        this.append(separator + member);
      }
      separator = ',';
    }
    this.append(separator === '{' ? '{}' : '}');
  }

  private async messages(field: Field, spans: Spans): Promise<void> {
    const type = (field.message as () => AnyMessageCodec)();
    const isList = field.label === 'repeated';
    if (isList) this.append('[');
    for (let i = 0; i < spans.length; i += 2) {
      if (i > 0) this.append(',');
      await this.message(type, spans[i] as number, spans[i + 1] as number);
    }
    if (isList) this.append(']');
  }

  private async splitMessage(type: AnyMessageCodec, start: number, end: number): Promise<SplitMessage> {
    const messages = new Map<number, Spans>();
    const rest: Uint8Array[] = [];
    const { bytes } = this;
    for (let position = start; position < end; ) {
      const tag = readTag(bytes, position, end);
      const field = type.fields.find((candidate) => candidate.number === tag >>> 3);
      const afterTag = cursor.position;
      const next = skipField(bytes, afterTag, end, tag);
      if (field?.kind === 'message' && (tag & 7) === WireType.bytes && isWrittenSeparately(field, next - afterTag)) {
        const spans = messages.get(field.number) ?? [];
        if (spans.length === 0) messages.set(field.number, spans);
        readLength(bytes, afterTag, end);
        spans.push(cursor.position, next);
      } else {
        rest.push(bytes.subarray(position, next));
      }
      position = next;
      if (this.countWork(bytesPerClockCheck / fieldsPerClockCheck)) await this.nextTurn();
    }
    return { messages, rest: type.decode(concatBytes(rest)) };
  }

  private append(text: string): void {
    this.text += this.output.escapeText?.(text) ?? text;
    if (this.text.length < pieceCharacters) return;
    this.drained = this.output.write(utf8ToBytes(this.text), false) ?? this.drained;
    this.text = '';
  }

  /** Counts the work that was done. Returns true when other work should run first. */
  private countWork(bytes: number): boolean {
    if (this.drained !== undefined) return true;
    this.workLeft -= bytes;
    if (this.workLeft > 0) return false;
    this.workLeft = bytesPerClockCheck;
    return this.slice.isOver();
  }

  private async nextTurn(): Promise<void> {
    await this.drained;
    this.drained = undefined;
    this.slice = await this.slices.next();
  }
}

/** Tells whether the messages of a field are written one by one, and not together with the other fields. */
function isWrittenSeparately(field: Field, bytes: number): boolean {
  return field.label === 'repeated' || (field.label === undefined && bytes > unslicedBytesMax);
}

/** Returns one field as it is in the JSON of the whole message, or an empty text if that does not have it. */
function memberOf(type: AnyMessageCodec, field: Field, message: object): string {
  const value = (message as Record<string, unknown>)[field.key];
  return JSON.stringify(toJson(type, { ...type.create(), [field.key]: value })).slice(1, -1);
}
