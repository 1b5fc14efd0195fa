import { cursor, DecodeError, readLength, readTag, services, skipField, WireType } from '@quorate/api';

/** A put up to this size is light. */
export const lightBytesMax = 4096;

/** The search for a key ends after this many fields. It runs before the request is checked. */
const searchedFieldsMax = 4096;

/** Reads a request of one method into a summary. */
type RequestReader = (summary: RequestSummary, message: Uint8Array) => void;

/** Finds the key of a request without decoding the request. The fields are valid until the next {@link read}. */
export class RequestSummary {
  /** The key is `message[start, end)`. The range is empty if the request has no key. */
  start = 0;
  end = 0;
  isWrite = false;
  /** The request takes only microseconds: it is a small put, a get of one key, or the renewal of a lease. */
  isLight = false;
  private fieldsLeft = 0;

  read(reader: RequestReader | undefined, message: Uint8Array): void {
    this.start = 0;
    this.end = 0;
    this.isWrite = false;
    this.isLight = false;
    this.fieldsLeft = searchedFieldsMax;
    try {
      reader?.(this, message);
    } catch (error) {
      // The handler rejects the request with its own error.
      if (!(error instanceof DecodeError)) throw error;
      this.end = this.start;
    }
  }

  /** Sets the range to the first bytes field with this number in `message[start, end)`, or to an empty range. */
  select(message: Uint8Array, start: number, end: number, field: number): boolean {
    for (let position = start; position < end && this.fieldsLeft-- > 0;) {
      const tag = readTag(message, position, end);
      if (tag === ((field << 3) | WireType.bytes)) {
        const length = readLength(message, cursor.position, end);
        this.start = cursor.position;
        this.end = this.start + length;
        return true;
      }
      // A group can hold any number of fields.
      if ((tag & 7) === WireType.groupStart && message.length > lightBytesMax) break;
      position = skipField(message, cursor.position, end, tag);
    }
    this.end = this.start;
    return false;
  }

  /** Does the same within the selected field. */
  descend(message: Uint8Array, field: number): boolean {
    return this.select(message, this.start, this.end, field);
  }
}

/** Returns the reader for requests whose key is at this path of field numbers. */
function keyAt(path: readonly number[], isWrite: boolean): RequestReader {
  return (summary, message) => {
    summary.isWrite = isWrite;
    summary.end = message.length;
    for (const field of path) summary.descend(message, field);
  };
}

const readPut: RequestReader = (summary, message) => {
  summary.isWrite = true;
  summary.isLight = message.length <= lightBytesMax;
  summary.select(message, 0, message.length, 1);
};

const readRange: RequestReader = (summary, message) => {
  summary.isLight = message.length <= lightBytesMax && !summary.select(message, 0, message.length, 2);
  summary.select(message, 0, message.length, 1);
};

const TxnField = { compare: 1, success: 2, failure: 3 } as const;
const OperationField = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;
const compareKeyField = 3;
/** Deeper transactions are not searched. */
const txnDepthMax = 4;

/** A transaction counts for its first write. Without one it counts for its first read, or else its first comparison. */
const readTxn: RequestReader = (summary, message) => {
  const { length } = message;
  summary.isWrite = selectOperation(summary, message, 0, length, true, 0);
  if (summary.isWrite || selectOperation(summary, message, 0, length, false, 0)) summary.descend(message, 1);
  else if (summary.select(message, 0, length, TxnField.compare)) summary.descend(message, compareKeyField);
};

/** Selects the request of the first write, or of the first read, in the transaction `message[start, end)`. */
function selectOperation(
  summary: RequestSummary,
  message: Uint8Array,
  start: number,
  end: number,
  isWrite: boolean,
  depth: number,
): boolean {
  for (let branch: number = TxnField.success; branch <= TxnField.failure; branch++) {
    for (let next = start; summary.select(message, next, end, branch);) {
      next = summary.end;
      const field = summary.start < next ? readTag(message, summary.start, next) >>> 3 : 0;
      if (!summary.descend(message, field)) continue;
      if (field === OperationField.txn) {
        if (depth < txnDepthMax && selectOperation(summary, message, summary.start, summary.end, isWrite, depth + 1))
          return true;
      } else if (isWrite === (field !== OperationField.range)) return true;
    }
  }
  return false;
}

const { KV, Watch, Lease, Lock, Election } = services;

/** The readers by the paths of their methods. The requests of other methods have no key. */
export const requestReaders: ReadonlyMap<string, RequestReader> = new Map([
  [KV.methods.Put.path, readPut],
  [KV.methods.Range.path, readRange],
  [KV.methods.RangeStream.path, keyAt([1], false)],
  [KV.methods.DeleteRange.path, keyAt([1], true)],
  [KV.methods.Txn.path, readTxn],
  [Watch.methods.Watch.path, keyAt([1, 1], false)],
  [
    Lease.methods.LeaseKeepAlive.path,
    (summary) => {
      summary.isLight = true;
    },
  ],
  [Lock.methods.Lock.path, keyAt([1], true)],
  [Lock.methods.Unlock.path, keyAt([1], true)],
  [Election.methods.Campaign.path, keyAt([1], true)],
  [Election.methods.Proclaim.path, keyAt([1, 2], true)],
  [Election.methods.Resign.path, keyAt([1, 2], true)],
  [Election.methods.Leader.path, keyAt([1], false)],
  [Election.methods.Observe.path, keyAt([1], false)],
]);
