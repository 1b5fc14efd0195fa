import type { MemberInfo } from '@quorate/api';
import type { CodedError } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { type Instance, instanceFromText } from '@quorate/storage';
import type { AutopilotClient, MemberStatus, WaitingStatus } from '../protocol.ts';

export interface MemberPeer {
  readonly kind: 'member';
  readonly url: string;
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
  /** It is undefined for etcd. */
  readonly instance?: Instance | undefined;
  /** It is undefined for a member without an autopilot. */
  readonly status: MemberStatus | undefined;
}

/** What a peer URL has answered. */
export type Peer =
  | MemberPeer
  | (WaitingStatus & { readonly url: string })
  | { readonly kind: 'silent'; readonly url: string; readonly problem: string; readonly httpStatus?: unknown };

export const runningOf = (peers: readonly Peer[]): MemberPeer[] => peers.filter((peer) => peer.kind === 'member');

export interface SurveyDeps {
  readonly peerClient: PeerClient;
  readonly client: AutopilotClient;
  /** Nobody asks these URLs. */
  readonly skippedUrls: readonly string[];
  readonly timeoutMs: number;
}

/** Asks these URLs at the same time, and then the members that they name. */
export async function survey(deps: SurveyDeps, urls: readonly string[]): Promise<Peer[]> {
  const asked = new Set(deps.skippedUrls);
  const askNew = (candidates: readonly string[]) => {
    const fresh = [...new Set(candidates)].filter((url) => !asked.has(url));
    for (const url of fresh) asked.add(url);
    return Promise.all(fresh.map((url) => ask(deps, url)));
  };
  const first = await askNew(urls);
  const listed = first.flatMap((peer) => (peer.kind === 'member' ? peer.members : []));
  return [...first, ...(await askNew(listed.flatMap(({ peerUrls }) => peerUrls)))];
}

async function ask({ peerClient, client, timeoutMs }: SurveyDeps, url: string): Promise<Peer> {
  try {
    const status = await client.status(url, timeoutMs);
    if (status !== undefined && status.kind !== 'member') return { ...status, url };
    const { clusterId, members, instance = '' } = await peerClient.members(url, timeoutMs);
    return { kind: 'member', url, status, clusterId, members, instance: instanceFromText(instance) };
  } catch (error) {
    return { kind: 'silent', url, problem: (error as Error).message, httpStatus: (error as CodedError).data };
  }
}
