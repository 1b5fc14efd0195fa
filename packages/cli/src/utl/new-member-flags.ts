import { createHash } from 'node:crypto';
import { isAbsolute, relative, sep } from 'node:path';
import type { Clock, Logger } from '@quorate/base';
import { sharedResolver } from '@quorate/base/node';
import { jumpText } from '@quorate/recovery';
import { type DataDirectoryLayout, layoutOf } from '@quorate/storage';
import { parseMemberUrl } from '@quorate/text-formats';
import { describeNewCluster, type NewMember, parseInitialCluster } from 'quorate/parts';
import type { FlagValues } from '../command-line/flag.ts';

/** Returns the paths of the member that a restore creates. */
export function layoutOfFlags(flags: FlagValues, dataDir = flags.text('data-dir')): DataDirectoryLayout {
  return layoutOf(dataDir, spellBelow(dataDir, flags.text('wal-dir')));
}

/** Spells a path inside the data directory with that directory's name, by which the restore recognizes it. */
function spellBelow(dataDir: string, path: string): string {
  const inner = relative(dataDir, path);
  if (path === '' || inner.startsWith('..') || isAbsolute(inner)) return path;
  return `${layoutOf(dataDir).root}/${inner.replaceAll(sep, '/')}`;
}

export const hasPeers = (flags: FlagValues): boolean =>
  new Set(flags.list('initial-cluster').map((member) => member.split('=')[0])).size > 1;

/** Tells what the clients of a restored member get, and which flags a member that runs etcd needs. */
export const revisionNotes = (revision: number, marksCompacted: boolean, etcdFlags: string): string[] => [
  jumpText(revision, marksCompacted),
  ...(marksCompacted
    ? []
    : [`etcd cannot tell its clients that. If a member runs etcd, restore all members with ${etcdFlags}.`]),
];

/** Reads the flags that describe the new cluster. */
export async function newMemberOf(
  flags: FlagValues,
  clock: Clock,
  logger: Logger,
  tokenSuffix = '',
): Promise<NewMember> {
  const advertisePeerUrls = flags.text('initial-advertise-peer-urls').split(',').map(parseMemberUrl);
  const sha1 = (bytes: Uint8Array): Uint8Array => createHash('sha1').update(bytes).digest();
  const { memberId, clusterId, bootstrap } = await describeNewCluster(
    { clock, logger, resolver: sharedResolver, sha1 },
    {
      name: flags.text('name'),
      initialCluster: parseInitialCluster(flags.text('initial-cluster')),
      initialClusterToken: flags.text('initial-cluster-token') + tokenSuffix,
      advertisePeerUrls,
    },
  );
  return { memberId, clusterId, bootstrap };
}
