import { type Descent, descentFromText } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { StreamSearch } from '@quorate/bbolt';
import { BucketId, bucketNameBytes, descentKey } from '@quorate/storage';

/** Reads the descent from a snapshot while the snapshot passes, because etcd has no call that tells the descent. */
export class SnapshotDescent extends StreamSearch {
  constructor() {
    super(bucketNameBytes[BucketId.meta] as Uint8Array, descentKey);
  }

  /** A restore only adds to the descent, so a former value in a free page is shorter than the present value. */
  get descent(): Descent {
    const found = this.values.map((value) => descentFromText(latin1FromBytes(value)) ?? []);
    return found.reduce((longest, one) => (one.length > longest.length ? one : longest), []);
  }
}
