import { DecodeError } from '@quorate/api';
import { apiVersion, clusterVersion, minorVersion } from '@quorate/api/version';
import { CodedError, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { type Entry, EntryType } from '@quorate/raft';
import { applyMembershipEntry } from '@quorate/state-machine';
import { type BackendView, BucketId, MetaKey, revisionLimit } from '@quorate/storage';
import { isNewer, versionTooHighError } from './cluster-version-check.ts';
import { unlessDamaged } from './unless-damaged.ts';

// A newer release of etcd may store data that this release does not know, and that would look like damage. So these
// checks come before other checks, and before the first write.

/** Returns the cluster version or the storage version of a database, if this release does not support that version. */
export function newerVersionOf(content: Pick<BackendView, 'get'>): string | undefined {
  const versions = [
    content.get(BucketId.cluster, latin1ToBytes('clusterVersion')),
    content.get(BucketId.meta, latin1ToBytes(MetaKey.storageVersion)),
  ];
  return versions.map((bytes) => (bytes === undefined ? '' : latin1FromBytes(bytes))).find(isNewer);
}

/** Says how to get data of this version into a form that Quorate opens. */
export function downgradeAdvice(version: string): string {
  const etcd = `etcd ${minorVersion(version)}`;
  return (
    `The data is from ${etcd}, and Quorate opens data up to etcd ${apiVersion}. Start ${etcd} on the data directory, ` +
    `and downgrade the cluster with \`etcdctl downgrade enable\` until \`etcdctl endpoint status\` shows the storage version ${clusterVersion}.`
  );
}

/**
 * Rejects a database that a newer release of etcd has written, or whose revision is too high.
 * @throws CodedError member/version-too-high, member/revision-too-high
 */
export function checkDatabaseVersion(content: Pick<BackendView, 'get' | 'unsafeRevision'>): void {
  const version = newerVersionOf(content);
  if (version !== undefined) throw versionTooHighError(version, downgradeAdvice(version));
  checkRevision(content);
}

/** @throws CodedError member/revision-too-high */
export function checkRevision(content: Pick<BackendView, 'unsafeRevision'>): void {
  // The later checks report a damaged page.
  const revision = unlessDamaged(() => content.unsafeRevision?.());
  if (revision !== undefined) throw revisionTooHighError(revision);
}

export const revisionTooHighError = (revision: bigint): CodedError =>
  new CodedError(
    'member/revision-too-high',
    `the database has the revision ${revision}, and Quorate takes only revisions below ${revisionLimit}. Keep this data ` +
      "on etcd. Or copy its keys, without their leases, to a new cluster with `make-mirror` of etcd's own etcdctl",
  );

/**
 * Rejects a log that raises the cluster version too high. If etcd was killed just after an upgrade, the database does
 * not have the new version yet.
 * @throws CodedError member/version-too-high
 */
export function checkLogVersion(entries: readonly Entry[], consistentIndex: number): void {
  const versions: string[] = [];
  const membership = {
    setAttributes() {},
    setDowngrade() {},
    setClusterVersion: (version: string) => void versions.push(version),
  };
  for (const { index, type, data } of entries) {
    if (index <= consistentIndex || type !== EntryType.Normal) continue;
    try {
      applyMembershipEntry(data, membership);
    } catch (error) {
      // The member reports a bad entry when it applies the entry. Raft may replace the entry before that.
      if (!(error instanceof DecodeError || error instanceof CodedError)) throw error;
    }
  }
  const version = versions.find(isNewer);
  if (version !== undefined) throw versionTooHighError(version, downgradeAdvice(version));
}
