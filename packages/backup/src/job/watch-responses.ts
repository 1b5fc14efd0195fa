import { cursor, etcdserverpb, type Method, mvccpb, readLength, readTag, services, skipField } from '@quorate/api';
import { concatBytes } from '@quorate/base';

const { Watch } = services.Watch.methods;
const eventsTag = 0x5a;
const eventsPerSlice = 2_000;

/** A response whose events are decoded in slices, because one delete may have millions. */
export interface LazyWatchResponse extends Omit<etcdserverpb.WatchResponse, 'events'> {
  readonly bytes: Uint8Array;
  readonly eventCount: number;
}

function decode(bytes: Uint8Array): LazyWatchResponse {
  const others: Uint8Array[] = [];
  let eventCount = 0;
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    const tag = readTag(bytes, start, bytes.length);
    end = skipField(bytes, cursor.position, bytes.length, tag);
    if (tag === eventsTag) eventCount++;
    else others.push(bytes.subarray(start, end));
  }
  return Object.assign(etcdserverpb.WatchResponse.decode(concatBytes(others)), { bytes, eventCount });
}

/** The call Watch with such responses. The client uses nothing of their codec but `decode`. */
export const lazyWatch = { ...Watch, response: { decode } } as unknown as Method<
  etcdserverpb.WatchRequest,
  LazyWatchResponse
>;

/** Yields the events of a response, and whether they are its last ones. */
export function* slicesOf({
  bytes,
  eventCount,
}: LazyWatchResponse): Generator<{ events: mvccpb.Event[]; isLast: boolean }> {
  let events: mvccpb.Event[] = [];
  for (let position = 0, left = eventCount; left > 0;) {
    const tag = readTag(bytes, position, bytes.length);
    if (tag !== eventsTag) {
      position = skipField(bytes, cursor.position, bytes.length, tag);
      continue;
    }
    const length = readLength(bytes, cursor.position, bytes.length);
    position = cursor.position + length;
    events.push(mvccpb.Event.decode(bytes, position - length, position));
    if (--left > 0 && events.length < eventsPerSlice) continue;
    yield { events, isLast: left === 0 };
    events = [];
  }
}
