import type { authpb, Descent, etcdserverpb, History, MemberCertificate } from '@quorate/api';
import type { Buckets, SlowMember } from '@quorate/base';
import { settledHistory } from './two-histories.ts';

export type ListedMember = Pick<etcdserverpb.Member, 'id' | 'name' | 'peerUrls' | 'clientUrls' | 'isLearner'>;

/** The reason why something could not be read. */
export interface Failure {
  readonly problem: string;
  /** Tells a person what to do. */
  readonly hint?: string | undefined;
  readonly isTimeout?: boolean;
}

export const isFailure = (result: object): result is Failure => 'problem' in result;

export interface Alarm {
  readonly name: string;
  readonly memberId: bigint;
}

/** The state of a member at one moment. It comes from Status, or from the metrics if the member rejects that call. */
export interface Reading {
  readonly id: bigint;
  readonly version: string;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly bytes: number;
  readonly bytesInUse: number;
  /** Is 0 if the quota is unknown, and negative if the member has none. */
  readonly quotaBytes: number;
  readonly status: StatusDetails | Failure;
  readonly metrics: MetricsDetails | Failure;
}

/** The facts that only Status has. */
export interface StatusDetails {
  readonly clusterId: bigint;
  /** Neither etcd nor the JSON gateway tells the instance id and the descent. */
  readonly instance?: string | undefined;
  readonly descent?: Descent | undefined;
  readonly leader: bigint;
  readonly term: number;
  readonly alarms: readonly Alarm[];
  readonly downgradeTarget: string | undefined;
  readonly isDiskFull?: boolean;
  /** See {@link MetricsDetails.isUnhealthy}. */
  readonly isUnhealthy?: boolean;
}

export interface LowVolume {
  /** It is `data` or `log`. */
  readonly directory: string;
  readonly availableBytes: number;
  readonly wantedBytes: number;
}

export interface SettingValue {
  /** The name of the flag. */
  readonly setting: string;
  readonly memberId: bigint;
  readonly value: string;
}

/** The facts that only the metrics have. */
export interface MetricsDetails {
  readonly isQuorate: boolean;
  /** The release of Quorate. */
  readonly release?: string | undefined;
  /** The minor version that the cluster has agreed on, such as `3.7`. */
  readonly clusterVersion?: string | undefined;
  /** The values of the settings in which the members differ, as far as this member knows them. */
  readonly settingValues?: readonly SettingValue[];
  /** The autopilot accepts no peer certificate as a credential, and has no join token. */
  readonly needsJoinToken?: boolean;
  /** Is undefined without the autopilot. One that does not compact still repairs, shrinks and ends NOSPACE. */
  readonly autopilot?: { readonly compacts: boolean } | undefined;
  /** Identifies the history of the cluster. etcd has none. */
  readonly instance?: string | undefined;
  /** The peers that the member refuses for their history. Their instance may be empty. */
  readonly otherInstances: readonly { readonly peerUrl: string; readonly instance: string }[];
  /** The members of other clusters that send Raft requests to this member. */
  readonly foreignPeers?: readonly { readonly clusterId: string; readonly peerUrl: string; readonly isEtcd: boolean }[];
  readonly connected: readonly bigint[];
  /** The peers that have lost their logs, and wait until all other members run. */
  readonly lostLogs?: readonly bigint[];
  /** The connected voters that do not work. A follower knows only of those that have lost their logs. */
  readonly notWorking?: readonly bigint[];
  /** The peer URLs in the flags of the member, and the peers that its probes do not reach. etcd shows neither. */
  readonly probes?: { readonly advertisedUrls: readonly string[]; readonly failing: readonly bigint[] } | undefined;
  /** The count and the sum of the histogram of round trips, by the id of the peer. */
  readonly roundTrips: ReadonlyMap<bigint, { readonly count: number; readonly seconds: number }>;
  readonly compactRevision: number | undefined;
  /** The log is on disk up to this index. etcd does not report it, because etcd applies only synced entries. */
  readonly syncedIndex?: number | undefined;
  /** Raft has the member as a learner. etcd forgets this at a restart if a snapshot has replaced the entry. */
  readonly isRaftLearner?: boolean | undefined;
  readonly authRevision?: number | undefined;
  /** The member has `--initial-auth`, but authentication is off. */
  readonly lacksAuth?: boolean;
  /** The memory of the key index and the leases. The limits are 0 or undefined if there is none. */
  readonly indexBytes?: number | undefined;
  readonly indexLimitBytes?: number | undefined;
  /** The time at which each limit last refused a client, or 0. */
  readonly refusedMs?: ReadonlyMap<string, number>;
  /** A disk of the member hangs, or a write would fail there. */
  readonly isUnhealthy?: boolean;
  /** A change of a file has found no space, and the member waits for more. */
  readonly isDiskFull?: boolean;
  /** A volume has no room for another file. */
  readonly lacksInodes?: boolean;
  /** The volumes with less free space than the member wants. */
  readonly lowVolumes?: readonly LowVolume[];
  readonly memoryLimitBytes?: number | undefined;
  /** The limit after a restart. It is 0 if the container has no limit any more. */
  readonly nextMemoryLimitBytes?: number | undefined;
  /** The number of entries that another member may have applied differently, by the id of the difference. */
  readonly divergentEntries?: ReadonlyMap<string, number> | undefined;
  /** What the member knows about damage on its disk. The time of an event that has not happened is 0. */
  readonly damage?:
    | {
        readonly scrubbedMs: number;
        readonly findings: number;
        /** The pages that nothing can repair, and the pages that the member has written again since its start. */
        readonly damagedPages?: number;
        readonly mendedPages?: number;
        readonly healedMs: number;
        readonly salvagedMs?: number;
        readonly replacedMs?: number;
        readonly incompleteLogMs?: number;
      }
    | undefined;
  /** etcd does not report its certificates. */
  readonly certificates?: readonly MemberCertificate[] | undefined;
  readonly keys: number;
  readonly walFsync: Buckets;
  readonly backendCommit: Buckets;
  /** The waits for the event loop. etcd has none. */
  readonly loopWait?: Buckets;
  readonly slowMembers: readonly SlowMember[];
}

export const statusOf = ({ status }: Reading): StatusDetails | undefined => (isFailure(status) ? undefined : status);
export const metricsOf = ({ metrics }: Reading): MetricsDetails | undefined =>
  isFailure(metrics) ? undefined : metrics;

/** @param listedId takes the place of the cluster id of a status that the member has rejected */
export function historyIn(reading: Reading, listedId?: bigint): History {
  const { clusterId = listedId, instance = metricsOf(reading)?.instance, descent } = statusOf(reading) ?? {};
  return settledHistory({ clusterId: clusterId ? clusterId.toString(16) : undefined, instance, descent });
}

export const hasAutopilot = ({ now }: Responder): boolean => metricsOf(now)?.autopilot !== undefined;

/** An endpoint at which a member has responded. */
export interface Responder {
  readonly endpoint: string;
  /** The user has named the endpoint. Other endpoints come from the member list. */
  readonly isGiven: boolean;
  readonly now: Reading;
  /** The reading from the start of the examination; undefined if the member has responded only once. */
  readonly before?: Reading | undefined;
  readonly members: readonly ListedMember[] | Failure;
  /** The cluster id that came with the member list, which needs fewer permissions than the status. */
  readonly clusterId?: bigint | undefined;
  /** The result of a linearizable read. A learner and a member without a leader get none. */
  readonly read?: 'served' | Failure | undefined;
}

export interface FailedEndpoint extends Failure {
  readonly endpoint: string;
  readonly isGiven: boolean;
  /** The endpoint accepts connections but does not respond. Behind a firewall it would accept none. */
  readonly hangs: boolean;
  /** The endpoint has responded, but with an error. */
  readonly isRejection?: boolean;
}

/** One direction between two members: `from` connects to the listed peer URLs of `to`. */
export interface Connection {
  readonly from: bigint;
  readonly to: bigint;
}

export interface Connections {
  readonly failing: readonly Connection[];
  /** The members whose connections were not all checked, with the reason. */
  readonly unwatched: readonly (readonly [bigint, Failure])[];
}

export interface Hash {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
  /** Names a release before etcd 3.6. These compute hashes in different ways. */
  readonly release?: string | undefined;
}

/** Two readings of a member. The member has applied all entries that any member had applied at the first readings. */
export interface CaughtUp {
  readonly first: Reading;
  readonly last: Reading;
}

export interface DifferingKey {
  readonly key: Uint8Array;
  /** The compared members that do not have the key. */
  readonly missingAt: readonly bigint[];
  /** The fields that differ between the members that have the key. */
  readonly fields: readonly ('value' | 'revisions' | 'lease')[];
}

export interface KeyComparison {
  /** The revision of the last page. After a compaction, the comparison continues at a newer revision. */
  readonly revision: number;
  /** The number of keys that were compared. */
  readonly keys: number;
  /** Groups of members with equal keys, largest first. */
  readonly groups: readonly (readonly bigint[])[];
  /** These members have not reached the revision of another member, although they have applied the same entries. */
  readonly lowerRevisions: ReadonlyMap<bigint, number>;
  readonly differingKeys: number;
  readonly firstDiffering: readonly DifferingKey[];
  /** The members whose keys were not all read. */
  readonly failures: ReadonlyMap<bigint, Failure>;
  /** Tells why the comparison has ended before the last key. */
  readonly cutShort?: Failure | undefined;
}

/** The users and roles of the cluster. */
export interface Access {
  readonly users: readonly string[];
  /** The grants by the name of the role. */
  readonly roles: ReadonlyMap<string, readonly authpb.Permission[] | Failure>;
  /** The users that can log in with an empty password; undefined if the doctor has not tried that. */
  readonly emptyPasswords?: readonly string[] | Failure | undefined;
}

/** What the v2 API of a member shows. */
export interface V2Content {
  /** Is `many` if the list is too long to read, and `hidden` if only a user of the v2 API may read it. */
  readonly keys: readonly string[] | 'many' | 'hidden';
  /** The v2 API has its own authentication. If it is on, the lists of users and roles are not readable, and empty. */
  readonly isAuthEnabled: boolean;
  readonly users: readonly string[];
  readonly roles: readonly string[];
}

/** The data that matters for a move from etcd to Quorate. */
export interface StoredData {
  readonly access: Access | Failure;
  /** Has the members whose release has a v2 API. */
  readonly v2: ReadonlyMap<bigint, V2Content | 'disabled' | Failure>;
}

export interface PrefixSize {
  readonly prefix: Uint8Array;
  /** The keys have no separator, and a digit follows the prefix. */
  readonly isNumbered: boolean;
  readonly keys: number;
  /** The size of the current keys and values, without their history. */
  readonly bytes: number;
  readonly isEstimate: boolean;
  readonly children: readonly PrefixSize[];
}

export interface Prefixes {
  /** The prefixes of the first level, largest first. The empty prefix has the keys that the search has not reached. */
  readonly largest: readonly PrefixSize[];
  readonly keys: number;
  /** The size of all current keys and values. */
  readonly bytes: number;
  /** A limit has ended the search, so that a large prefix may be missing. */
  readonly isPartial: boolean;
}

export interface Certificate {
  /** The endpoint that presents the certificate; undefined for that of the client. */
  readonly endpoint: string | undefined;
  readonly subject: string;
  /** The certificate belongs to an authority in the chain. */
  readonly isIssuer: boolean;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** At this URL, which is no loopback URL, a member serves a caller without a certificate and without a user. */
export interface OpenPort {
  readonly memberId: bigint;
  readonly port: 'client' | 'peer';
  readonly url: string;
}

export interface Ports {
  readonly open: readonly OpenPort[];
  /** The members with a URL that may be open to other machines, but that the doctor does not reach. */
  readonly untested: readonly (readonly [bigint, Failure])[];
}

/** Authentication is off, although some client certificates may be meant to have only some rights. */
export interface UnlimitedCertificates {
  /** The users except for root. The list is empty if only the members' certificates show the purpose. */
  readonly users: readonly string[];
}

/** The end of a log. */
export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/** The files of a member, which the user has named. */
export interface Directory {
  readonly path: string;
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly instance?: string | undefined;
  readonly descent?: Descent | undefined;
  readonly last: LogPosition;
  readonly committedIndex: number;
  /** Is undefined if the database was not read, because its member runs or the path names only a log. */
  readonly members: readonly ListedMember[] | undefined;
}

export const historyOfDirectory = ({ clusterId, instance, descent }: Directory): History =>
  settledHistory({ clusterId: clusterId.toString(16), instance, descent });

export interface UnusableDirectory extends Failure {
  readonly path: string;
}

/** Everything that the doctor has read. The findings are a pure function of it. */
export interface Observations {
  readonly nowMs: number;
  readonly responders: readonly Responder[];
  readonly failed: readonly FailedEndpoint[];
  readonly connections: Connections;
  /** The hashes by the ids of the members. */
  readonly hashes: ReadonlyMap<bigint, Hash | Failure> | Failure;
  readonly prefixes: Prefixes | Failure;
  /** The user has asked for the checks of a move. */
  readonly isMoveRequested?: boolean;
  /** The doctor reads this and the following fields only if a check needs them. */
  readonly caughtUp?: ReadonlyMap<bigint, CaughtUp | Failure> | undefined;
  readonly keyComparison?: KeyComparison | Failure | undefined;
  readonly isAuthEnabled?: boolean | undefined;
  readonly stored?: StoredData | undefined;
  readonly certificates: readonly Certificate[];
  /** The dashboard cannot read this field and the next field. */
  readonly ports?: Ports | undefined;
  readonly unlimitedCertificates?: UnlimitedCertificates | Failure | undefined;
  readonly directories: readonly (Directory | UnusableDirectory)[];
}
