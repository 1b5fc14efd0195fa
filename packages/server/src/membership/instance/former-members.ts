import { type Clock, type Logger, RateLimitedLogger, type Timer } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { type Cluster, memberIdText } from '@quorate/state-machine';
import type { Instance, Replaced } from '@quorate/storage';
import { type AskingMember, askInstance, dialSlackMs } from './ask-instance.ts';
import type { ClusterInstance } from './cluster-instance.ts';
import type { Notice } from './instance-protocol.ts';

export interface FormerMembersDeps extends AskingMember {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'instance' | 'members'>;
  readonly instance: Pick<ClusterInstance, 'current' | 'record'>;
  readonly cluster: Pick<Cluster, 'members' | 'member'>;
  readonly descent: () => Notice['descent'];
}

const pauseElections = 3;

/** Tells the members of the clusters that a recovery has replaced, whenever they return (docs/decisions/0027). */
export class FormerMembers {
  private readonly deps: FormerMembersDeps;
  private readonly electionMs: number;
  private readonly warnings: RateLimitedLogger;
  private readonly askedUrls = new Set<string>();
  /** The members at these URLs run an earlier build, which ignores the notice. */
  private readonly ignoringUrls = new Set<string>();
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(deps: FormerMembersDeps, { electionMs }: { readonly electionMs: number }) {
    this.deps = deps;
    this.electionMs = electionMs;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
  }

  start(): void {
    const { clock, cluster, instance } = this.deps;
    // A listed member hears the notice in the reports that it asks for.
    const isListed = (url: string) => cluster.members.some(({ peerUrls }) => peerUrls.includes(url));
    for (const url of instance.record.replaced?.peerUrls ?? []) if (!isListed(url)) void this.tell(url);
    this.timer = clock.setTimer(pauseElections * this.electionMs, () => this.start(), 'approximate');
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  /** Returns the fields that this member adds to a message about its instance. */
  notice(): Notice {
    const { instance, cluster, memberId, descent } = this.deps;
    const { replaced } = instance.record;
    return { descent: descent(), ...(replaced && { replaced, peerUrl: cluster.member(memberId)?.peerUrls[0] }) };
  }

  /** Tells the sender of a request at once if its instance was replaced. @returns whether the notice stops it */
  tellSender({ id }: Instance, urls: readonly string[]): boolean {
    const { clusters = [], peerUrls = [] } = this.deps.instance.record.replaced ?? {};
    const isFormer = id !== undefined && clusters.some(({ history }) => history.instance === id);
    const formerUrls = isFormer ? urls.filter((url) => peerUrls.includes(url)) : [];
    for (const url of formerUrls) void this.tell(url);
    return formerUrls.some((url) => !this.ignoringUrls.has(url));
  }

  private async tell(url: string): Promise<void> {
    const { replaced } = this.deps.instance.record;
    if (replaced === undefined || this.isStopped || this.askedUrls.has(url)) return;
    this.askedUrls.add(url);
    const timeoutMs = this.electionMs + dialSlackMs;
    try {
      const report = await askInstance(this.deps, url, timeoutMs, { catchesUp: false, samples: [], ...this.notice() });
      if (report?.descent !== undefined) return;
      if (report !== undefined) this.ignoringUrls.add(url);
      await this.warnOfMember(url, replaced, timeoutMs);
    } catch {
      // The member has not returned.
    } finally {
      this.askedUrls.delete(url);
    }
  }

  private async warnOfMember(url: string, { clusters }: Replaced, timeoutMs: number): Promise<void> {
    const { members } = await this.deps.peerClient.members(url, timeoutMs);
    const id = members.find(({ peerUrls }) => peerUrls.includes(url))?.id;
    if (id === undefined || !clusters.some(({ memberIds }) => memberIds.includes(memberIdText(id)))) return;
    this.warnings.warn(url, 'a member of the replaced cluster runs etcd or an earlier build, and may not stop', {
      'peer-url': url,
      advice: 'Stop that member by hand, because it may serve a second cluster.',
    });
  }
}
