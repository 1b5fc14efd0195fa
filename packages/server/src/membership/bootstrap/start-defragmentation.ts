import { humanBytes } from '@quorate/base';
import { type Backend, databaseSizeFields } from '@quorate/storage';
import type { MemberDeps } from '../../contracts/member-deps.ts';
import { findNoSpace } from '../../space/find-no-space.ts';

/** Defragments the database before the member starts if that frees at least `thresholdBytes`. 0 disables it. */
export async function defragmentAtStart(
  { logger, onStartStep }: Pick<MemberDeps, 'logger' | 'onStartStep'>,
  backend: Pick<Backend, 'size' | 'sizeInUse' | 'defragment'>,
  thresholdBytes: number,
): Promise<void> {
  if (thresholdBytes === 0) return;
  const bytes = backend.size();
  const inUseBytes = backend.sizeInUse();
  if (bytes - inUseBytes >= thresholdBytes) {
    onStartStep?.('defragmenting the database');
    await backend.defragment().catch((error: unknown) => {
      if (findNoSpace(error) === undefined) throw error;
      logger.warn('the disk has no room for a copy of the database, so the member starts without a defragmentation');
    });
    return;
  }
  logger.info('Skipping defragmentation', {
    ...databaseSizeFields({ bytes, inUseBytes }),
    'bootstrap-defrag-threshold-bytes': thresholdBytes,
    'bootstrap-defrag-threshold': humanBytes(thresholdBytes),
  });
}
