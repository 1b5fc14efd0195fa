import type { etcdserverpb, FieldTable } from '@quorate/api';
import { emptyBytes } from '@quorate/base';

/**
 * Holds the arguments of a put. Key and value are byte ranges, so that the store can read them directly from a log
 * entry. The store copies what it keeps, unless the value is immutable.
 */
export class PutCall implements FieldTable<etcdserverpb.PutRequest, unknown> {
  key: Uint8Array = emptyBytes;
  keyStart = 0;
  keyEnd = 0;
  value: Uint8Array = emptyBytes;
  valueStart = 0;
  valueEnd = 0;
  lease = 0n;
  prevKv = false;
  ignoreValue = false;
  ignoreLease = false;
  /** No code changes the bytes of the value later. */
  isImmutable = false;

  /** Sets the fields from a decoded request. */
  set(request: etcdserverpb.PutRequest): this {
    this.key = request.key;
    this.keyStart = 0;
    this.keyEnd = request.key.length;
    this.value = request.value;
    this.valueStart = 0;
    this.valueEnd = request.value.length;
    this.lease = request.lease;
    this.prevKv = request.prevKv;
    this.ignoreValue = request.ignoreValue;
    this.ignoreLease = request.ignoreLease;
    this.isImmutable = false;
    return this;
  }
}
