import { crc32c, joinCrc32c, latin1ToBytes } from '@quorate/base';
import { writeRevisionKey } from '@quorate/storage';
import type { RecordDigests } from './record-digests.ts';
import type { RecordReceiver } from './record-scan.ts';
import type { StoreState } from './store-state.ts';

/** Continues etcd's hash by revision with records in ascending order. */
export class RecordHasher implements RecordReceiver {
  crc = crc32c(0, latin1ToBytes('key'));
  private readonly store: StoreState;
  private readonly compactRevision: number;
  private readonly stateRevision: number;
  private readonly digests: RecordDigests | undefined;
  private readonly recordKey = new Uint8Array(18);

  /**
   * @param stateRevision a record up to `compactRevision` counts only if it is the state of its key at this revision
   * @param digests receives the records that their compaction keeps
   */
  constructor(store: StoreState, compactRevision: number, stateRevision: number, digests: RecordDigests | undefined) {
    this.store = store;
    this.compactRevision = compactRevision;
    this.stateRevision = stateRevision;
    this.digests = digests;
  }

  add(main: number, sub: number, tombstone: boolean, record: Uint8Array): void {
    const { crc, digests, recordKey } = this;
    const isOld = main <= this.compactRevision;
    const id = !tombstone && (isOld || digests !== undefined) ? this.idIfState(main, sub, record) : 0;
    if (isOld && id === 0) return;
    const length = writeRevisionKey(recordKey, 0, main, sub, tombstone);
    const isKept = digests !== undefined && id !== 0 && main < digests.revision;
    const sum = crc32c(crc32c(isKept ? 0 : crc, recordKey, 0, length), record);
    if (isKept) digests.add(main, sub, id, sum, length + record.length);
    this.crc = isKept ? joinCrc32c(crc, sum, length + record.length) : sum;
  }

  /** Returns the id of the key if the record is its state, and otherwise 0. */
  private idIfState(main: number, sub: number, record: Uint8Array): number {
    const { index, fields } = this.store;
    fields.read(record);
    const id = index.find(record, fields.keyStart, fields.keyEnd);
    const exists = id !== 0 && index.findAt(id, this.stateRevision);
    return exists && index.foundMain === main && index.foundSub === sub ? id : 0;
  }
}
