import type { MemberInfo } from '@quorate/api';
import { hasServed, isStarted, memberIdText } from '@quorate/state-machine';
import type { MemberPeer } from './survey.ts';

/** What the flags of a member say about the cluster that it is meant for. */
export interface ClusterFlags {
  readonly name: string;
  /** The id of the cluster that these flags would found. */
  readonly clusterId: bigint | undefined;
  /** A digest of `--initial-cluster-token`. */
  readonly clusterToken: string;
  /** The flag is left out. */
  readonly hasDefaultToken: boolean;
  /** `--join` or the state `existing` asks for a running cluster. */
  readonly joins: boolean;
}

export interface RecognitionView {
  readonly flags: ClusterFlags;
  /** The URLs of other members that the flags or the directory name. */
  readonly namedUrls: readonly string[];
  /** The running members of one cluster. */
  readonly running: readonly MemberPeer[];
  /** The member that the cluster lists at the URLs of this process. */
  readonly listed: MemberInfo | undefined;
  /** This process would take the id of the listed member, instead of asking the leader for a new one. */
  readonly keepsId: boolean;
}

/**
 * Returns why a process without a past in the running cluster is not meant for it; undefined if it is. An address
 * proves nothing.
 */
export function objectAsStranger({ flags, namedUrls, running, listed, keepsId }: RecognitionView): string | undefined {
  const hasOwnId = running.some(({ clusterId }) => clusterId === flags.clusterId);
  const urls = running.flatMap(({ url, members }) => [url, ...members.flatMap(({ peerUrls }) => peerUrls)]);
  const isNamed = namedUrls.some((url) => urls.includes(url));
  if (!isNamed && !(hasOwnId && listed !== undefined)) return 'the flags of this member name none of its members';
  const statuses = running.flatMap(({ status }) => status ?? []);
  // A restore or later flags can change the cluster id, so the token also counts if a running member has it.
  const tokens = statuses.flatMap(({ clusterToken }) => clusterToken ?? []);
  if (!hasOwnId && !tokens.includes(flags.clusterToken)) {
    if (tokens.length > 0 && !(flags.joins && flags.hasDefaultToken)) return 'it has another --initial-cluster-token';
    if (!flags.joins) return 'it was founded with another --initial-cluster or --initial-cluster-token';
  }
  if (listed === undefined || !isStarted(listed)) return undefined;
  if (statuses.length > 0 && statuses.every(({ refusesJoinToken }) => refusesJoinToken))
    return 'it has another token in --join-token-file';
  if (listed.name === flags.name || !hasServed(listed) || (flags.joins && !keepsId)) return undefined;
  return `its member ${memberIdText(listed.id)} at this address has the --name ${JSON.stringify(listed.name)}`;
}

/** Returns the steps that let the process join the cluster after all, or free its address. */
export function strangerAdvice(running: readonly MemberPeer[], listed: MemberInfo | undefined): string {
  const join = `To join that cluster, start this member with \`--join=${running.map(({ url }) => url)}\` and with the tokens of that cluster`;
  if (listed === undefined) return `${join}. Otherwise correct --join and --initial-cluster`;
  const remove = `\`quorate ctl member remove ${memberIdText(listed.id)}\``;
  return `${join}. If the member at this address is gone for good, run ${remove} with the --endpoints of that cluster`;
}
