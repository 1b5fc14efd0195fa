import { type Logger, memberWarnings } from '@quorate/base';
import type { PeerClient, PeerVersion } from '@quorate/rafthttp';
import { type MemberInfo, memberIdText } from '@quorate/state-machine';
import { etcdVersion } from '../../version.ts';

export interface VersionPollDeps {
  readonly peerClient: Pick<PeerClient, 'version'>;
  readonly logger: Logger;
}

/** The version of each member; undefined for a member that does not respond. */
export type VersionTable = ReadonlyMap<bigint, PeerVersion | undefined>;

/** A request for a member's version times out after an election timeout and a second for the connection. */
export function versionPollTimeoutMs({ electionMs }: { readonly electionMs: number }): number {
  return electionMs + 1_000;
}

/** Reads the versions of members: all members in parallel, the URLs of one member one after the other. */
export async function pollVersions(
  deps: VersionPollDeps,
  members: readonly MemberInfo[],
  timeoutMs: number,
): Promise<VersionTable> {
  const polls = members.map(async (member) => [member.id, await pollVersion(deps, member, timeoutMs)] as const);
  return new Map(await Promise.all(polls));
}

/** Adds the version of this member. */
export function withOwnVersion(
  versions: VersionTable,
  memberId: bigint,
  clusterVersion: string | undefined,
): VersionTable {
  return new Map([...versions, [memberId, { server: etcdVersion, cluster: clusterVersion }]]);
}

async function pollVersion(
  { peerClient, logger }: VersionPollDeps,
  member: MemberInfo,
  timeoutMs: number,
): Promise<PeerVersion | undefined> {
  let last = 'no peer URLs';
  for (const url of member.peerUrls) {
    try {
      return await peerClient.version(url, timeoutMs);
    } catch (error) {
      last = String(error);
      const fields = { address: `${url}/version`, 'remote-member-id': memberIdText(member.id), error: last };
      logger.warn(memberWarnings.peerUrlUnreachable, fields);
    }
  }
  logger.warn(memberWarnings.versionUnknown, { 'remote-member-id': memberIdText(member.id), error: last });
  return undefined;
}
