import type { BackupMoment } from '@quorate/recovery';
import type { ContinuousBackup } from '../recovery/member-recovery.ts';

/** Returns a backup whose last moment `write` writes, and which has no earlier revision. */
export const fakeBackup = (
  write: (path: string) => Promise<void>,
  moment: Partial<BackupMoment> = {},
): ContinuousBackup => ({
  name: '/backup',
  async write(path) {
    await write(path);
    const usual = { timeline: 'one', revision: 1, clusterId: '', instanceId: undefined, hasChosenUsers: false };
    return { ...usual, text: 'a moment', ...moment };
  },
  writeRevision: async () => false,
});
