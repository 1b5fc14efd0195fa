interface Group<Value> {
  value: Value;
  connections: number;
  closedMs: number;
  isReplaced: boolean;
}

/** A group counts for this time after its last connection, which covers a daily job. */
const memoryMs = 25 * 3_600_000;
/** Beyond this number, the group whose last client has connected first is forgotten. */
const groupsMax = 64;

/** Keeps a value for each group of clients that is connected, or has been connected recently. */
export class RecentClients<Value> {
  private readonly groups = new Map<string, Group<Value>>();

  /** Records a connection. @returns a function that records its end */
  add(key: string, value: Value): (nowMs: number) => void {
    const group = this.groups.get(key) ?? { value, connections: 0, closedMs: 0, isReplaced: false };
    group.value = value;
    group.isReplaced = false;
    group.connections++;
    this.groups.delete(key);
    this.groups.set(key, group);
    const [oldest = key] = this.groups.keys();
    if (this.groups.size > groupsMax) this.groups.delete(oldest);
    return (nowMs) => {
      group.connections--;
      group.closedMs = nowMs;
    };
  }

  /** Lets a group end with its last connection. */
  replace(key: string): void {
    const group = this.groups.get(key);
    if (group !== undefined) group.isReplaced = true;
  }

  list(nowMs: number): Value[] {
    return [...this.groups.values()]
      .filter(
        ({ connections, closedMs, isReplaced }) => connections > 0 || (!isReplaced && nowMs - closedMs < memoryMs),
      )
      .map(({ value }) => value);
  }
}
