export type { BackupStore } from './backup-store.ts';
