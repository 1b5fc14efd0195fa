export type { Destination } from './destination.ts';
export { Exporter, type ExportFormat, textField } from './exporter.ts';
export { FileError } from './file-error.ts';
export { type Effect, Importer, type ImportOptions, UnknownTtlError } from './importer.ts';
export { LeaseTtls } from './lease-ttls.ts';
export type { OriginalLeasePolicy } from './original-leases.ts';
export { type ReadOptions, readRecords } from './read-records.ts';
export {
  endedLeaseSeconds,
  type FileKind,
  fileKinds,
  type KeyRecord,
  type LeaseOrigin,
  recordOf,
  type StoredKey,
  type TtlSource,
} from './record.ts';
export { Warnings } from './warnings.ts';
