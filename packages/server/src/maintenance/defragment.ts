import type { Logger } from '@quorate/base';
import type { Backend } from '@quorate/storage';
import type { ServingState } from '../contracts/serving-state.ts';
import { findNoSpace } from '../space/find-no-space.ts';

export interface DefragmentDeps {
  readonly logger: Logger;
  readonly backend: Pick<Backend, 'defragment' | 'shrink'>;
  readonly serving: ServingState;
  /**
   * Tells whether the health service reports NOT_SERVING during the defragmentation (feature gate
   * StopGRPCServiceOnDefrag).
   */
  readonly stopsServing: boolean;
  readonly isStopping: () => boolean;
}

/** Rewrites a member's database without its free pages, when an operator requests it. */
export async function defragment({
  logger,
  backend,
  serving,
  stopsServing,
  isStopping,
}: DefragmentDeps): Promise<void> {
  logger.info('starting defragment');
  const isPaused = stopsServing && serving.isServing();
  if (isPaused) serving.pause('defrag is active');
  try {
    await defragmentOrShrink(logger, backend);
    logger.info('finished defragment');
  } catch (error) {
    logger.warn('failed to defragment', { error: String(error) });
    throw error;
  } finally {
    if (isPaused && !isStopping()) serving.begin();
  }
}

/** Without room for a copy, only moving pages within the file can free space. */
async function defragmentOrShrink(logger: Logger, backend: DefragmentDeps['backend']): Promise<void> {
  try {
    await backend.defragment();
  } catch (error) {
    if (findNoSpace(error) === undefined) throw error;
    const { bytesBefore, bytesAfter } = await backend.shrink();
    if (bytesAfter >= bytesBefore) throw error;
    logger.warn('the disk has no room for a copy of the database, so the file was shrunk in place', {
      'freed-bytes': bytesBefore - bytesAfter,
    });
  }
}
