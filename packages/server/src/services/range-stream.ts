import type { etcdserverpb } from '@quorate/api';
import { Fifo, type Steps } from '@quorate/base';
import { encodeField, KeyValueList, type MvccStore, type RangeReader } from '@quorate/state-machine';
import type { StreamCall } from '@quorate/transport';
import type { PermissionCheck } from '../auth/access.ts';
import type { HeaderBytes } from './header-bytes.ts';
import { LongResponse, type LongResponseDeps } from './long-response.ts';
import { rangeParts } from './range-response.ts';
import { StreamMessages } from './stream-messages.ts';

interface RangeStreamDeps {
  readonly store: MvccStore;
  readonly header: HeaderBytes;
  readonly requestBytesMax: number;
  readonly responses: LongResponseDeps;
}

/** The number of keys in the first chunk. It doubles while chunks are small, and halves when they are large. */
const firstChunkKeys = 10;
const keysPerStep = 256;
/** After many short values, the number of keys alone would allow a chunk of any size. */
const chunkRequestsMax = 16;

/** Sends the range in chunks, divided as in etcd. Only the last chunk has a header, count and more. */
export async function streamRange(
  deps: RangeStreamDeps,
  call: StreamCall,
  request: etcdserverpb.RangeRequest,
  requestBytes: number,
  check: PermissionCheck,
): Promise<void> {
  const { store, header, requestBytesMax } = deps;
  const response = new LongResponse(deps.responses, call);
  const { draft } = response;
  const { size, pin } = draft;
  /** The keys that the reader has found, and that no chunk has yet. */
  const found = new Fifo<number>();
  const add = (id: number) => {
    found.push(id);
    return 0;
  };
  const reader = store.openRange(request, { add });
  if (typeof reader === 'string') return response.fail(reader);
  const revision = request.revision > 0 ? request.revision : store.currentRevision;
  // One pin serves the reader and all chunks, so that the progress of the client counts for all of them.
  reader.pinWith(pin.hold(store.pins, revision));
  response.guard(check);
  const messages = new StreamMessages(response);
  for (let chunkKeys = firstChunkKeys; ;) {
    [size.bytes, size.heldBytes] = [0, requestBytes];
    const list = new KeyValueList(store, 2, draft, { ...request, revision }, 'part');
    const isFull = () => list.count === chunkKeys || list.bytes >= chunkRequestsMax * requestBytesMax;
    const addFound = (id: number) => (store.index.findAt(id, revision) ? list.add(id) : 0);
    if ((await response.prepare(fillChunk({ reader, found, isFull, addFound }))) === undefined) return;
    const isLast = found.length === 0;
    const { error } = reader;
    if (error !== undefined) return (await messages.whenSent()) ? response.fail(error) : response.close();
    const parts = isLast ? rangeParts(header, reader.result, list.finish()) : [list.finish()];
    const isOpen = await messages.send(pin.source([encodeField(1, parts)]), isLast);
    if (isOpen && isLast) call.end();
    if (!isOpen || isLast) return response.close();
    if (list.bytes < requestBytesMax / 2) chunkKeys = 2 * list.count;
    else chunkKeys = list.bytes > requestBytesMax * 2 ? Math.max(1, list.count >> 1) : list.count;
  }
}

interface Chunk {
  readonly reader: RangeReader;
  readonly found: Fifo<number>;
  isFull(): boolean;
  addFound(id: number): number;
}

/** Only a further key shows that a full chunk is not the last one. */
function* fillChunk({ reader, found, isFull, addFound }: Chunk): Steps<void> {
  for (; found.length === 0 ? !reader.isDone : !isFull(); yield) {
    if (found.length === 0) reader.step(keysPerStep);
    for (let bytes = 0; found.length > 0 && !isFull() && bytes < 1024 * keysPerStep;)
      bytes += addFound(found.shift() as number);
  }
}
