import { PeriodicTask, silentLogger } from '@quorate/base';
import { areSameUrls, movedMemberAdvice } from '@quorate/text-formats';
import { fixedPeerUrls } from '../config/any-port.ts';
import { type HostResolver, UrlMatcher } from '../config/url-match.ts';
import type { Member } from '../member/member.ts';

const repeatMs = 60_000;

/**
 * Warns while the member list has other peer URLs than the member advertises. Such a member seems to work, because it
 * connects to the others. But they may be unable to send it requests.
 */
export class AddressMonitor {
  private readonly member: Member;
  private readonly resolver: HostResolver;
  private readonly advertisedUrls: readonly string[];
  private readonly task: PeriodicTask;
  private state: { readonly listedUrls: readonly string[]; readonly checkedMs: number } | undefined;
  private isClosed = false;

  constructor(member: Member, resolver: HostResolver) {
    this.member = member;
    this.resolver = resolver;
    this.advertisedUrls = fixedPeerUrls(member.config);
    this.task = new PeriodicTask(member.clock, 2 * member.config.electionMs, () => this.check(), 'approximate');
    if (this.advertisedUrls.length > 0) this.task.start();
  }

  close(): void {
    this.isClosed = true;
    this.task.stop();
  }

  private check(): Promise<void> | void {
    const { clock, cluster, memberId } = this.member;
    const { state } = this;
    const listedUrls = cluster.member(memberId)?.peerUrls;
    if (listedUrls === undefined || areSameUrls(listedUrls, this.advertisedUrls)) {
      this.state = undefined;
      return;
    }
    if (state !== undefined && areSameUrls(state.listedUrls, listedUrls) && clock.nowMs() < state.checkedMs + repeatMs)
      return;
    this.state = { listedUrls, checkedMs: clock.nowMs() };
    return this.warnUnlessAliases(listedUrls);
  }

  private async warnUnlessAliases(listedUrls: readonly string[]): Promise<void> {
    const { advertisedUrls, resolver } = this;
    const { clock, logger, cluster, memberId } = this.member;
    const matcher = new UrlMatcher({ clock, resolver, logger: silentLogger }, 0);
    // The member list may have a URL that the flags would not accept.
    const match = await matcher.match(listedUrls, advertisedUrls).catch(() => undefined);
    if (match?.isEqual === true || this.isClosed) return;
    logger.warn('the member list has other peer URLs than this member advertises', {
      'listed-peer-urls': listedUrls,
      'advertised-peer-urls': advertisedUrls,
      advice: movedMemberAdvice(memberId, advertisedUrls, cluster.members),
    });
  }
}
