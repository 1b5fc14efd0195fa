/** The priority of a member that has reported none, such as an etcd member. */
export const defaultPriority = 1;

/**
 * Knows how much each member is preferred as the leader. A member keeps its last reported priority while it is down.
 */
export class Priorities {
  readonly own: number;
  private readonly reported = new Map<bigint, number>();

  constructor(id: bigint, own = defaultPriority) {
    this.own = own;
    this.reported.set(id, own);
  }

  /** @param priority undefined forgets the member */
  learn(id: bigint, priority: number | undefined): void {
    if (priority === undefined) this.reported.delete(id);
    else this.reported.set(id, priority);
  }

  of(id: bigint): number {
    return this.reported.get(id) ?? defaultPriority;
  }

  /** Tells whether a member is known to have a higher priority than this member. */
  wantsToLead(id: bigint): boolean {
    return (this.reported.get(id) ?? 0) > this.own;
  }

  hasHigher(): boolean {
    for (const priority of this.reported.values()) if (priority > this.own) return true;
    return false;
  }

  /** Tells whether one member campaigns before another one when the leader has died. */
  precedes(one: bigint, other: bigint): boolean {
    return this.of(one) === this.of(other) ? one < other : this.of(one) > this.of(other);
  }
}
