import type { LoadMember, LoadRequest, LoadResponse, MemberInfo, MemberLoad } from '@quorate/api';
import { messageOf } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { memberIdText } from '@quorate/state-machine';
import type { SettingsMonitor } from '../membership/settings/settings-monitor.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import type { LoadCounter, LoadQuery } from './load-counter.ts';
import { invalidRequest, loadQueryOf, parseFields } from './load-requests.ts';
import { mergeTables } from './tally.ts';

export interface ClusterLoadDeps {
  readonly counter: Pick<LoadCounter, 'report'>;
  readonly peerClient: Pick<PeerClient, 'load'>;
  readonly settings: Pick<SettingsMonitor, 'respond'>;
  readonly releases: Pick<MemberReleases, 'readEtcdRelease'>;
  readonly memberId: bigint;
  readonly members: () => readonly MemberInfo[];
}

/** It names the member that is asked, because another process may listen at its URL. */
interface PeerRequest extends LoadRequest {
  readonly member: string;
  /** With this field, the request asks for the settings instead of the load. */
  readonly settingProofs?: object;
}

export const peerTimeoutMs = 1000;

/** Collects the reports of all members over the peer port. It needs no leader and no quorum. */
export class ClusterLoad {
  private readonly deps: ClusterLoadDeps;

  constructor(deps: ClusterLoadDeps) {
    this.deps = deps;
  }

  async report(query: LoadQuery): Promise<LoadResponse> {
    const members = await Promise.all(this.deps.members().map((member) => this.describe(member, query)));
    const loads = members.flatMap((member) => (member.state === 'reporting' ? [member.load] : []));
    return { answeredBy: memberIdText(this.deps.memberId), members, ...mergeTables(loads) };
  }

  /** Answers another member. @throws CodedError for an invalid request */
  handle(request: string): string {
    const { counter, settings, memberId } = this.deps;
    const fields = parseFields<PeerRequest>(request);
    if (fields.member !== memberIdText(memberId)) throw invalidRequest('another member listens at this URL');
    if (fields.settingProofs !== undefined) return JSON.stringify(settings.respond(fields.settingProofs));
    return JSON.stringify(counter.report(loadQueryOf(fields)));
  }

  private async describe(member: MemberInfo, query: LoadQuery): Promise<LoadMember> {
    const { counter, peerClient, releases, memberId } = this.deps;
    const { name, isLearner, peerUrls, clientUrls } = member;
    const identity = { id: memberIdText(member.id), name, isLearner, peerUrls, clientUrls };
    if (member.id === memberId) return { ...identity, state: 'reporting', load: counter.report(query) };
    const request = JSON.stringify({ ...query, member: identity.id });
    const ask = async (url: string) => {
      const text = await peerClient.load?.(url, request, peerTimeoutMs);
      return text === undefined ? undefined : parseLoad(text);
    };
    try {
      const load = await Promise.any(peerUrls.map(ask));
      if (load !== undefined) return { ...identity, state: 'reporting', load };
      const etcdRelease = await releases.readEtcdRelease(member.id);
      return { ...identity, state: 'unsupported', ...(etcdRelease !== undefined && { etcdRelease }) };
    } catch (error) {
      return { ...identity, state: 'unreachable', problem: messageOf((error as AggregateError).errors[0] ?? error) };
    }
  }
}

/** Checks the parts that the sums need. @throws Error */
function parseLoad(text: string): MemberLoad {
  const load = JSON.parse(text) as Partial<MemberLoad> | null;
  const lists = [load?.clients, load?.methods, load?.prefixes, load?.slowest, load?.history];
  if (typeof load?.total?.requests !== 'number' || !lists.every(Array.isArray))
    throw new Error('the response is not a report of the load');
  return load as MemberLoad;
}
