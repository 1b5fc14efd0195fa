import { compareVersions, parseVersion } from './compare-versions.ts';

/** Describes log entries that some releases of etcd treat differently from the newest release. */
export interface KnownDifference {
  /** Says what the affected releases do. The text continues a sentence whose subject is one member. */
  readonly behaviour: string;
  /** The first affected release. Without it, the difference exists in etcd 3.4.0 already. */
  readonly since?: string;
  /**
   * The first release without the difference, for each minor version that has such a release, in ascending order. All
   * patches of an older minor version that is missing here are affected. An empty list means that no release has a fix.
   */
  readonly fixedIn: readonly string[];
  /**
   * Quorate never proposes an entry that members would apply differently. If etcd has proposed the entry:
   *
   * - `report`: Quorate applies it as the newest etcd does, and reports the affected members.
   * - `follow`: Quorate applies it as the affected releases do if all patches of the cluster version are affected.
   *   Otherwise it does the same as for `report`.
   * - `avoid`: there is nothing to report. Either etcd never proposes the entry, or the affected members stop.
   */
  readonly handling: 'report' | 'follow' | 'avoid';
  /** The difference matters only in a cluster that has users or roles. */
  readonly needsAuth?: true;
}

const table = {
  'invalid-grant': {
    behaviour: 'grants a permission with an empty key or an empty range',
    fixedIn: ['3.4.25', '3.5.8'],
    handling: 'report',
    needsAuth: true,
  },
  'nested-permissions': {
    behaviour: 'checks no permissions in a nested transaction',
    fixedIn: ['3.4.42', '3.5.28', '3.6.9'],
    handling: 'report',
    needsAuth: true,
  },
  'put-permissions': {
    behaviour: 'checks no permissions for the lease and the previous value of a put in a transaction',
    fixedIn: ['3.4.44', '3.5.30', '3.6.11'],
    handling: 'report',
    needsAuth: true,
  },
  'alarm-permissions': {
    behaviour: 'checks no permissions of writes after an alarm was raised',
    fixedIn: ['3.5.36'],
    handling: 'report',
    needsAuth: true,
  },
  'root-lease-revision': {
    behaviour:
      'refuses to revoke a lease, also one that has expired, if users or roles have changed since an administrator or the leader got the token',
    fixedIn: ['3.4.27', '3.5.10'],
    handling: 'report',
    needsAuth: true,
  },
  'long-password': {
    behaviour: 'accepts a password of more than 72 bytes',
    fixedIn: ['3.4.30'],
    handling: 'report',
    needsAuth: true,
  },
  'hashed-password': {
    behaviour: 'stores an empty password if the entry has only the hash of the password',
    fixedIn: ['3.5.0'],
    handling: 'report',
    needsAuth: true,
  },
  'missing-options': {
    behaviour: 'stores no password for a new user if the request has no options',
    fixedIn: ['3.4.4'],
    handling: 'report',
    needsAuth: true,
  },
  'auth-replay': {
    behaviour:
      'gets another auth revision by a restart or a swap, unless a key was written after the last change of users',
    fixedIn: ['3.4.8'],
    handling: 'report',
    needsAuth: true,
  },
  'refused-replay': {
    behaviour:
      'may apply a write after a restart or a swap that it has refused for an alarm or a missing lease, unless a key was written since',
    fixedIn: ['3.5.0'],
    handling: 'report',
  },
  'snapshot-permissions': {
    behaviour: 'keeps its old permissions, and may refuse all tokens, from the receipt of a snapshot until it restarts',
    fixedIn: ['3.4.22', '3.5.6'],
    handling: 'report',
    needsAuth: true,
  },
  'permission-order': {
    behaviour:
      'may replace or keep a permission that is granted with another type, in a role with 7 or more permissions',
    fixedIn: [],
    handling: 'report',
    needsAuth: true,
  },
  'skipped-reads': {
    behaviour:
      'applies the writes of a transaction whose read fails, unless a client of that member waits for the result',
    fixedIn: ['3.7.0'],
    handling: 'report',
  },
  'two-alarms': {
    behaviour: 'obeys only the last change of the alarms after NOSPACE and CORRUPT were active together',
    fixedIn: ['3.6.0'],
    handling: 'report',
  },
  'alarm-without-type': {
    behaviour: 'raises an alarm of the type NONE',
    fixedIn: ['3.5.0'],
    handling: 'report',
  },
  'learner-update': {
    behaviour: 'lists a learner as a voter after a change of its peer URLs',
    fixedIn: ['3.5.31', '3.6.12'],
    handling: 'report',
  },
  'v2-keys': {
    behaviour: 'stores keys of the v2 API',
    fixedIn: ['3.6.0'],
    handling: 'report',
  },
  'nested-cost': {
    behaviour: 'applies the puts of a nested transaction during the alarm NOSPACE',
    fixedIn: ['3.5.33', '3.6.14', '3.7.1'],
    handling: 'follow',
  },
  'one-learner': {
    behaviour: 'refuses a second learner',
    fixedIn: ['3.6.0'],
    handling: 'follow',
  },
  'empty-password': {
    behaviour: 'lets a user with an empty password authenticate',
    fixedIn: ['3.5.0'],
    handling: 'follow',
    needsAuth: true,
  },
  'grant-order': {
    behaviour: 'searches permissions in another order, which decides whether a user may name an empty range',
    fixedIn: ['3.7.0'],
    handling: 'follow',
    needsAuth: true,
  },
  'empty-range-end': {
    behaviour: 'takes an encoded empty `range_end` for a range without an end',
    fixedIn: ['3.5.37', '3.6.18'],
    handling: 'avoid',
  },
  'wire-type': {
    behaviour: 'skips an entry, or stops on it, if a field has the wrong wire type',
    fixedIn: ['3.7.0'],
    handling: 'avoid',
  },
  'invalid-text': {
    behaviour: 'stops on a name or a password that is not UTF-8',
    since: '3.7.0',
    fixedIn: [],
    handling: 'avoid',
    needsAuth: true,
  },
  'long-name': {
    behaviour: 'stops on a user or a role whose name has more than 32,768 bytes',
    fixedIn: [],
    handling: 'avoid',
    needsAuth: true,
  },
  'missing-permission': {
    behaviour: 'stops on a grant without a permission',
    fixedIn: ['3.5.0'],
    handling: 'avoid',
    needsAuth: true,
  },
  'user-without-options': {
    behaviour: 'stops on a new password for a user that etcd 3.3 or older has created',
    since: '3.5.0',
    fixedIn: ['3.5.8'],
    handling: 'avoid',
    needsAuth: true,
  },
  'auth-status': {
    behaviour: 'stops on an entry that asks for the status of authentication',
    fixedIn: ['3.5.0'],
    handling: 'avoid',
  },
  'deleted-key': {
    behaviour: 'stops on a transaction that deletes a key and then keeps its value or its lease',
    fixedIn: [],
    handling: 'avoid',
  },
  'delete-and-put': {
    behaviour: 'stops after a compaction at a transaction that deletes a key and then puts it',
    since: '3.4.34',
    fixedIn: [],
    handling: 'avoid',
  },
  'unknown-alarm': {
    behaviour: 'stops on an alarm of an unknown type',
    since: '3.5.0',
    fixedIn: ['3.6.0'],
    handling: 'avoid',
  },
  downgrade: {
    behaviour: 'stops on a downgrade to an older version than its own',
    fixedIn: ['3.6.0'],
    handling: 'avoid',
  },
  'socket-url': {
    behaviour: 'stops on a peer URL of a Unix socket that does not have the form `unix://NAME:NUMBER`',
    fixedIn: ['3.5.13'],
    handling: 'avoid',
  },
} as const satisfies Record<string, KnownDifference>;

/** Metrics and logs contain these ids. */
export type DifferenceId = keyof typeof table;

/**
 * Lists the known differences between the releases of etcd from 3.4 on, from their source and their changelogs. If the
 * first patch of 3.4 with a fix is not known, all patches of 3.4 count as affected.
 */
export const knownDifferences: Readonly<Record<DifferenceId, KnownDifference>> = table;

/** The metric that counts, by the label `difference`, the entries that another member applies differently. */
export const divergentEntriesMetric = 'quorate_divergent_entries_total';

/** Returns whether a release of etcd, such as `3.5.21`, has the difference. */
export function hasDifference(release: string, id: DifferenceId): boolean {
  const { since, fixedIn } = knownDifferences[id];
  if (since !== undefined && compareVersions(release, since) < 0) return false;
  const fix = fixedIn.find((one) => minorOf(one) === minorOf(release)) ?? fixedIn.at(-1);
  return fix === undefined || compareVersions(release, fix) < 0;
}

/**
 * Returns whether a release with the difference can be a member of a cluster with this version, now or later. A member
 * that joins later may read the whole log.
 * @param clusterVersion undefined while the cluster has no version
 */
export function mayHaveDifference(clusterVersion: string | undefined, id: DifferenceId): boolean {
  const fix = knownDifferences[id].fixedIn.at(-1);
  return fix === undefined || clusterVersion === undefined || compareVersions(clusterVersion, fix) < 0;
}

/**
 * Returns whether Quorate applies entries as the affected releases do. The answer depends only on the cluster version,
 * so it is the same when a member reads the log again.
 */
export function followsDifference(clusterVersion: string | undefined, id: DifferenceId): boolean {
  // A new cluster has the version 3.0.0 until all members have reported their versions.
  if (clusterVersion === undefined || compareVersions(clusterVersion, '3.4.0') < 0) return false;
  const { handling, fixedIn } = knownDifferences[id];
  const hasFixedPatch = fixedIn.some((one) => minorOf(one) === minorOf(clusterVersion));
  return handling === 'follow' && !hasFixedPatch && hasDifference(clusterVersion, id);
}

function minorOf(version: string): string | undefined {
  return parseVersion(version)?.slice(0, 2).join('.');
}
