import { scanWal } from '@quorate/storage';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { requestOf } from './salvaged-log.ts';

/** Tells whether a log shows that its database had users before the first entry. etcd can begin such a log. */
export async function hasEarlierUsers(deps: InspectionDeps, walDirectory: string): Promise<boolean> {
  let verdict: boolean | undefined;
  await scanWal(deps, walDirectory, (event) => {
    const request = verdict === undefined && event.kind === 'entry' ? requestOf(event.entry) : undefined;
    // The auth revision stays 1 until a user or a role is added.
    if (request?.authenticate !== undefined || (request?.header?.authRevision ?? 0) > 1) verdict = true;
    else if (request?.authUserAdd ?? request?.authRoleAdd) verdict = false;
  });
  return verdict === true;
}
