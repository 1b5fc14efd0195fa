export * from './backend/index.ts';
export * from './backup-file.ts';
export * from './datadir/index.ts';
export * from './snap/index.ts';
export * from './wal/index.ts';
export { decodeEntry } from './wal/raft-codec.ts';
