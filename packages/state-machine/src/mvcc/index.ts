export type { CompactionHash, KeyHashResult } from './compaction-hashes.ts';
export * from './contract.ts';
export { readDecidingValues } from './deciding-values.ts';
export { bytesOf, type Encoded, encodeField, partsOf } from './encoded.ts';
export { hashKeys } from './hash.ts';
export { intervalEnd } from './interval.ts';
export * from './key-index/index.ts';
export { KeyValueEncoder, KeyValueFields, recordLengthOf } from './key-value.ts';
export { finishRange, KeyValueList } from './key-value-list.ts';
export { findKeysInHoles } from './keys-in-holes.ts';
export { isNestedTxn, withNestedTxns } from './nested-txns.ts';
export { brokenPinCode, brokenPinError, readerIdleMsMax } from './pins.ts';
export { measurePrefix, type PrefixSizesOptions } from './prefix-sizes.ts';
export { PutCall } from './put-call.ts';
export { hasRevisionFilter, isPlainGet, RangeReader, type RangeResult } from './range-reader.ts';
export { type Growth, growthOf, type KeysSize, RangeSizes } from './range-sizes.ts';
export {
  checkDeleteRangeRequest,
  checkPutRequest,
  checkRangeRequest,
  checkRangeStreamRequest,
  checkTxnRequest,
  isReadOnlyTxn,
  isSerializableTxn,
  readsInGap,
} from './request-checks.ts';
export { newDraft, type ResponseDraft } from './response-draft.ts';
export { inlineBytesMax } from './response-size.ts';
export { loadStore, openStore } from './restore.ts';
export { encodeRestoreMarker, isRestoreMarker } from './restore-marker.ts';
export { type DeleteResult, MvccStore, type StoreDeps, type StoreOptions } from './store.ts';
export { readTxn, runTxn, type TxnResult } from './txn.ts';
export { putsDeletedKey } from './txn-overlap.ts';
export { estimateWrite, type WriteEstimate } from './write-estimate.ts';
