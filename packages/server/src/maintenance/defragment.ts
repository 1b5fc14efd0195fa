import type { Logger } from '@quorate/base';
import type { ServingState } from '../member/serving-state.ts';

export interface DefragmentDeps {
  readonly logger: Logger;
  readonly backend: { defragment(): Promise<void> };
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
    await backend.defragment();
    logger.info('finished defragment');
  } catch (error) {
    logger.warn('failed to defragment', { error: String(error) });
    throw error;
  } finally {
    if (isPaused && !isStopping()) serving.begin();
  }
}
