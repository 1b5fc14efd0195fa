import { nextUint64 } from '@quorate/base';
import { type NewMemberDeps, type RestoreWork, startLog, writeMembership } from '@quorate/recovery';
import type { DataDirectoryLayout } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import type { MemberDeps } from '../contracts/member-deps.ts';
import { describeNewCluster } from '../membership/bootstrap/first-start.ts';
import { recordReplaced } from '../membership/bootstrap/open-instance.ts';

/**
 * Makes the database in a directory that of a new cluster of this member, and writes its log. The random token gives
 * the cluster new ids, so that not even etcd takes it for the former one.
 */
export async function beginCluster(
  deps: NewMemberDeps & Pick<MemberDeps, 'sha1' | 'resolver'>,
  config: MemberConfig,
  layout: DataDirectoryLayout,
  { revisionBump, beginning, isSalvage = false }: RestoreWork,
): Promise<void> {
  const initialCluster = new Map([[config.name, config.advertisePeerUrls.map(({ href }) => href)]]);
  const initialClusterToken = nextUint64(deps.random).toString(16);
  const member = await describeNewCluster(deps, { ...config, initialCluster, initialClusterToken });
  const { from, replaced, marksCompacted = false } = beginning ?? {};
  // A salvage keeps no history.
  await writeMembership(deps, layout, member, {
    bumpRevision: revisionBump,
    from,
    marksCompacted: marksCompacted || isSalvage,
  });
  await startLog(deps, layout, member, config.tuning?.walShape?.segmentBytes);
  if (replaced !== undefined) await recordReplaced(deps.disk, layout, member, replaced);
}
