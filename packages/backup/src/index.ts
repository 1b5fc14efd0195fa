/**
 * Continuous backup of a cluster of etcd or Quorate. Begin with {@link startBackup}; `quorate backup` restores.
 * @module
 */
export type { BackupStatus } from './job/health.ts';
export { type Backup, type BackupOptions, startBackup } from './node/start-backup.ts';
