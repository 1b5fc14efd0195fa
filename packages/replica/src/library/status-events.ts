import type { ReplicaEvent, ReplicaStatus } from './api.ts';
import { invalid } from './replica-error.ts';
import { checkType } from './settings.ts';

interface Subscription {
  readonly event: ReplicaEvent;
  readonly listener: (status: ReplicaStatus) => void;
  seen: string | undefined;
}

const summaries: Readonly<Record<ReplicaEvent, (status: ReplicaStatus) => string>> = {
  role: ({ role }) => role,
  leader: ({ leader }) => leader ?? '',
  members: ({ members }) => members.map(({ id, isLearner }) => `${id} ${isLearner}`).join(),
  version: ({ version }) => String(version),
};

/** Informs the user's listeners of changes of the status. */
export class StatusEvents {
  private readonly status: () => ReplicaStatus;
  private readonly subscriptions = new Set<Subscription>();

  constructor(status: () => ReplicaStatus) {
    this.status = status;
  }

  on(event: ReplicaEvent, listener: Subscription['listener']): () => void {
    if (!Object.hasOwn(summaries, event))
      throw invalid(`unknown event ${String(event)}; there are ${[...Object.keys(summaries), 'applied'].join(', ')}`);
    checkType('a listener', listener, 'function');
    const subscription = { event, listener, seen: undefined };
    this.subscriptions.add(subscription);
    this.update();
    return () => void this.subscriptions.delete(subscription);
  }

  update(): void {
    if (this.subscriptions.size === 0) return;
    const status = this.status();
    for (const subscription of this.subscriptions) {
      const summary = summaries[subscription.event](status);
      if (summary === subscription.seen) continue;
      subscription.seen = summary;
      // A listener may throw or call the replica, so it does not run inside the loop.
      void Promise.resolve().then(() => this.subscriptions.has(subscription) && subscription.listener(status));
    }
  }
}
