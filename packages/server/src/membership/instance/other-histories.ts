import type { Clock, Logger, Metrics } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import { describeInstance, type Instance, instanceText } from '@quorate/storage';
import type { InstanceReport } from './instance-protocol.ts';

/** A member with the same cluster id and another history. */
export interface OtherMember extends InstanceReport {
  readonly url: string;
  readonly evidence: string;
}

export interface OtherHistoriesDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

const repeatMs = 10_000;

/** Reports the members with another history, in the log and as a metric. */
export class OtherHistories {
  members: readonly OtherMember[] = [];
  private readonly deps: OtherHistoriesDeps;
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: OtherHistoriesDeps) {
    this.deps = deps;
  }

  update(members: readonly OtherMember[], own: Instance, revision: number): void {
    const { clock, logger } = this.deps;
    const isNew = ({ url }: OtherMember) => !this.members.some((known) => known.url === url);
    const isDue = members.some(isNew) || clock.nowMs() - this.warnedMs >= repeatMs;
    this.export(this.members, 0);
    this.export(members, 1);
    this.members = members;
    if (!isDue || members.length === 0) return;
    this.warnedMs = clock.nowMs();
    for (const group of Map.groupBy(members, ({ instance }) => instanceText(instance)).values()) {
      const { instance, evidence } = group[0] as OtherMember;
      const urls = group.map(({ url }) => url);
      const newest = Math.max(...group.map((member) => member.revision));
      logger.warn('found members with the same cluster id and another history; no data is exchanged with them', {
        'this-member': `${describeInstance(own)}, now at revision ${revision}`,
        'other-members': `${urls.join(', ')}: ${describeInstance(instance)}, now at revision ${newest}`,
        evidence,
        advice: `${newest === 1 && revision > 1 ? 'The others have no keys. ' : ''}${recoverAdvice.choose}`,
      });
    }
  }

  private export(members: readonly OtherMember[], value: number): void {
    const help =
      '1 for each peer that has the same cluster id but a different instance id, and so a different history.';
    const oldHelp =
      'The same as quorate_cluster_other_instance_info. Prometheus renames the label instance to exported_instance.';
    const { metrics } = this.deps;
    for (const { url, instance } of members) {
      const id = instance.id ?? '';
      metrics.gauge('quorate_cluster_other_instance_info', help, { peer_url: url, instance_id: id }).set(value);
      metrics.gauge('quorate_cluster_other_instance', oldHelp, { peer_url: url, instance: id }).set(value);
    }
  }
}
