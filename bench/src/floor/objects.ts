import { etcdserverpb, mvccpb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { Files } from './files.ts';
import type { Store } from './store.ts';

const { RangeResponse, TxnResponse, WatchResponse } = etcdserverpb;
const { Event, KeyValue } = mvccpb;

/** The value is a part of the entry at `position`. */
type Stored = Readonly<Record<'position' | 'start' | 'length' | 'version' | 'modRevision', number>>;

/** Only the keys of Kubernetes begin with a slash. */
export const isObjectKey = (key: Uint8Array | undefined): boolean => key?.[0] === 0x2f;

/**
 * Serves the load of Kubernetes. It reads each previous or listed value from the file with one call. It has no tree,
 * history or compaction, and takes each comparison as true.
 */
export class Objects {
  private readonly files: Files;
  private readonly store: Store;
  private readonly objects = new Map<string, Stored>();
  private readonly watches: { readonly prefix: string; readonly send: (response: Uint8Array) => void }[] = [];
  /** The load lists only pods, and adds none. */
  private listed: string[] | undefined;
  private readonly values = Buffer.allocUnsafeSlow(2 ** 28);

  constructor(files: Files, store: Store) {
    this.files = files;
    this.store = store;
  }

  txn({ success }: etcdserverpb.TxnRequest, entry: Uint8Array, position: number): etcdserverpb.TxnResponse {
    const { header } = this.store.plainPut();
    const modRevision = header?.revision ?? 0;
    for (const { requestPut } of success) {
      const { key, value } = requestPut as etcdserverpb.PutRequest;
      const name = latin1FromBytes(key);
      const version = (this.objects.get(name)?.version ?? 0) + 1;
      for (const [watchId, { prefix, send }] of this.watches.entries()) {
        if (!name.startsWith(prefix)) continue;
        const kv = KeyValue.create({ key, value, version, modRevision });
        const events = [Event.create({ kv, prevKv: version > 1 ? this.read(name, 0) : undefined })];
        send(WatchResponse.encode(WatchResponse.create({ header, watchId, events })));
      }
      const start = value.byteOffset - entry.byteOffset;
      this.objects.set(name, { position, start, length: value.length, version, modRevision });
    }
    return TxnResponse.create({ header, succeeded: true });
  }

  range({ key, limit }: etcdserverpb.RangeRequest): etcdserverpb.RangeResponse {
    const from = latin1FromBytes(key);
    this.listed ??= [...this.objects.keys()].filter((name) => name.startsWith(from)).sort();
    const first = this.listed.findIndex((name) => name >= from);
    const kvs = this.listed.slice(first, first + limit).map((name, slot) => this.read(name, slot));
    return RangeResponse.create({ header: this.store.header(), kvs, more: first + limit < this.listed.length });
  }

  watch({ key }: etcdserverpb.WatchCreateRequest, send: (response: Uint8Array) => void): void {
    const watchId = this.watches.push({ prefix: latin1FromBytes(key), send }) - 1;
    send(WatchResponse.encode(WatchResponse.create({ header: this.store.header(), watchId, created: true })));
  }

  private read(name: string, slot: number): mvccpb.KeyValue {
    const { position, start, length, version, modRevision } = this.objects.get(name) as Stored;
    const value = this.files.read(position, start, this.values.subarray(slot * length, (slot + 1) * length));
    return KeyValue.create({ key: latin1ToBytes(name), value, version, modRevision });
  }
}
