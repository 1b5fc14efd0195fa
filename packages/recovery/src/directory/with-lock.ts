import type { Clock, Disk, Logger } from '@quorate/base';
import { DataDirectory, type DataDirectoryLayout, type DirectoryUse } from '@quorate/storage';

/** Changes the directory of a member that is not open. It waits for the tools that use the directory. */
export async function withLock<Result>(
  deps: { readonly clock: Clock; readonly disk: Disk; readonly logger: Logger },
  layout: DataDirectoryLayout,
  change: () => Promise<Result>,
  use: DirectoryUse = 'serve',
): Promise<Result> {
  const wait = { clock: deps.clock, timeoutMs: Number.POSITIVE_INFINITY };
  const directory = await DataDirectory.open(deps, layout, { use, wait });
  return change().finally(() => directory.close());
}
