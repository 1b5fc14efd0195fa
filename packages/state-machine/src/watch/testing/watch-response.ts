import { etcdserverpb, mvccpb } from '@quorate/api';
import { concatBytes, emptyBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { LongOutput, WatchOutput } from '../watch-output.ts';
import type { WatchCreate } from '../watch-stream.ts';

export interface DecodedEvent {
  readonly type: number;
  readonly keyValue: Uint8Array;
  readonly previous: Uint8Array | undefined;
}

/** Describes a WatchResponse as a client decodes it. */
export interface DecodedResponse extends Omit<etcdserverpb.WatchResponseRaw, 'header' | 'events'> {
  readonly revision: number;
  readonly bytes: number;
  readonly events: DecodedEvent[];
}

/** Decodes a response with the generated codec, and rejects unknown fields. */
export function decodeResponse(message: Uint8Array): DecodedResponse {
  const { header = emptyBytes, events, ...fields } = etcdserverpb.WatchResponseRaw.decode(message);
  if (fields.unknown !== undefined) throw new Error('the response has an unknown field');
  const { revision } = etcdserverpb.ResponseHeader.decode(header);
  return { ...fields, revision, bytes: message.length, events: events.map(decodeEvent) };
}

function decodeEvent(message: Uint8Array): DecodedEvent {
  const { type, kv = emptyBytes, prevKv } = mvccpb.EventRaw.decode(message);
  return { type, keyValue: kv, previous: prevKv };
}

/** Returns `key@mod_revision` of an encoded KeyValue. */
export function nameOf(keyValue: Uint8Array): string {
  const { key, modRevision } = mvccpb.KeyValue.decode(keyValue);
  return `${latin1FromBytes(key)}@${modRevision}`;
}

export const modRevisionOf = (keyValue: Uint8Array): number => mvccpb.KeyValue.decode(keyValue).modRevision;

/** This output is full when it has `capacity` responses, until the test has read them all. */
export class TestOutput implements WatchOutput {
  capacity: number;
  long: LongOutput | undefined;
  /** It keeps the arrays as a transport does, so that a later change of them shows. */
  private readonly queue: Uint8Array[][] = [];
  private callback: (() => void) | undefined = undefined;
  private isFull = false;
  private hasBackpressure = false;
  /** It is true when `hasCapacity` returned false because of backpressure. */
  private needsDrainCallback = false;
  /** It is true while further fragments of a response must follow. */
  private isInFragments = false;

  constructor(capacity = Number.POSITIVE_INFINITY) {
    this.capacity = capacity;
  }

  send(head: Uint8Array, body: Uint8Array): boolean {
    const message = concatBytes([head, body]);
    if (this.isFull && !this.isInFragments) throw new Error('sent to a full output');
    this.isInFragments = decodeResponse(message).fragment;
    this.queue.push([head, body]);
    this.isFull ||= this.queue.length >= this.capacity;
    return !this.isFull;
  }

  sendCopy(response: Uint8Array): boolean {
    return this.send(response.slice(), emptyBytes);
  }

  hasCapacity(): boolean {
    this.needsDrainCallback ||= this.hasBackpressure;
    return !this.isFull && !this.hasBackpressure;
  }

  /** Simulates that all streams together exceed their limit. When that ends, the drain callback runs if it is due. */
  setBackpressure(hasBackpressure: boolean): void {
    this.hasBackpressure = hasBackpressure;
    if (hasBackpressure || !this.needsDrainCallback) return;
    this.needsDrainCallback = false;
    this.callback?.();
  }

  onDrain(callback: () => void): void {
    this.callback = callback;
  }

  /** Reads up to `count` responses. Calls the drain callback when a full output becomes empty. */
  read(count = Number.POSITIVE_INFINITY): DecodedResponse[] {
    const responses = this.queue.splice(0, count).map((parts) => decodeResponse(concatBytes(parts)));
    if (this.isFull && this.queue.length === 0) {
      this.isFull = false;
      this.callback?.();
    }
    return responses;
  }
}

/**
 * Describes a response as `id@revision`, the fields that are set, and the events as `key@mod`, with `-` before deletes.
 */
export function summarize(response: DecodedResponse): string {
  const parts = [`${response.watchId}@${response.revision}`];
  if (response.created) parts.push('created');
  if (response.canceled) parts.push('canceled');
  if (response.compactRevision !== 0) parts.push(`compact=${response.compactRevision}`);
  if (response.cancelReason !== '') parts.push(`"${response.cancelReason}"`);
  if (response.fragment) parts.push('fragment');
  for (const event of response.events) {
    parts.push(`${event.type === 1 ? '-' : ''}${nameOf(event.keyValue)}`);
    if (event.previous !== undefined) parts.push(`(was ${nameOf(event.previous)})`);
  }
  return parts.join(' ');
}

export const received = (output: TestOutput): string[] => output.read().map(summarize);

export type CreateFields = Partial<Omit<WatchCreate, 'key' | 'rangeEnd'>> & { key?: string; rangeEnd?: string };

export function createRequest({ key = 'foo', rangeEnd = '', ...rest }: CreateFields = {}): WatchCreate {
  const defaults = { startRevision: 0, progressNotify: false, filters: [], prevKv: false, watchId: 0, fragment: false };
  return { ...defaults, ...rest, key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) };
}
