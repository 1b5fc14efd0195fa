export { Exporter, type ExportFormat, textField } from './exporter.ts';
export { FileError } from './file-error.ts';
export { type Destination, type Effect, Importer } from './importer.ts';
export { LeaseTtls } from './lease-ttls.ts';
export { type ReadOptions, readRecords } from './read-records.ts';
export { type FileKind, fileKinds, type KeyRecord, recordOf, type StoredKey } from './record.ts';
export { Warnings } from './warnings.ts';
