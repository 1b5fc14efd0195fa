import { type etcdserverpb, type mvccpb, services } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import type { CallOptions } from '../connection/call-types.ts';
import type { Caller } from '../connection/caller.ts';
import { CompactedError } from '../errors.ts';
import { revisionOf } from '../keys/operations.ts';
import { setReadOptions } from '../keys/range-query.ts';
import { isFutureRevision } from '../watch/seen-history.ts';
import type { KeyId } from './write-set.ts';

const { Range } = services.KV.methods;

/** The reads of one attempt. All of them see the revision of the first response. */
export class ReadSet {
  private readonly caller: Caller;
  private readonly entries = new Map<KeyId, mvccpb.KeyValue | undefined>();
  private revision = 0;
  /** The error of a read whose revision was gone, after a compaction or a restore. */
  revisionError: unknown;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** The keys that were read, with the revisions of their last changes. A missing key has 0. */
  get modRevisions(): (readonly [KeyId, number])[] {
    return Array.from(this.entries, ([id, entry]) => [id, entry?.modRevision ?? 0]);
  }

  async read(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    if (!this.entries.has(id))
      this.entries.set(id, await (this.revision === 0 ? this.readFirst(id, options) : this.readPinned(id, options)));
    return this.entries.get(id);
  }

  /** Concurrent first reads do not wait for each other. Most responses are also true for the revision of the first. */
  private async readFirst(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    const response = await this.request(id, false, options);
    const [entry] = response.kvs;
    const seen = revisionOf(response);
    this.revision ||= seen;
    const isValid = (entry?.modRevision ?? seen) <= this.revision && this.revision <= seen;
    return isValid ? entry : await this.readPinned(id, options);
  }

  /** A revision is the same on all members, so only a member that lacks the revision must ask the leader. */
  private async readPinned(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    try {
      const { kvs } = await this.request(id, true, options).catch((error: unknown) => {
        if (!isFutureRevision(error)) throw error;
        return this.request(id, false, options);
      });
      return kvs[0];
    } catch (error) {
      if (error instanceof CompactedError || isFutureRevision(error)) this.revisionError = error;
      throw error;
    }
  }

  private request(id: KeyId, serializable: boolean, options: CallOptions): Promise<etcdserverpb.RangeResponse> {
    const request = Range.request.create();
    request.key = latin1ToBytes(id);
    const policy = setReadOptions(request, { revision: this.revision, serializable });
    return this.caller.call(Range, request, policy, options);
  }
}
