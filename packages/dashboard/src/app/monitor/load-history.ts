import { type Signal, signal } from '@preact/signals';
import type { LoadMember, LoadPoint } from '@quorate/api';

/** The plots cover at most this time. */
export const historyMs = 60 * 60 * 1_000;
/** The members measure at this interval. */
const stepMs = 2_000;

/** The points that the members have measured at one time. A moment without points is a gap in the plots. */
export interface Moment {
  readonly timeMs: number;
  readonly points: readonly LoadPoint[];
}

/** Collects the points of all members. A member has ten minutes of them when the page opens. */
export class LoadHistory {
  /** The page has the points of all reporting members up to this time. */
  completeUntilMs = 0;
  private readonly byMember: Signal<ReadonlyMap<string, readonly LoadPoint[]>> = signal(new Map());

  add(members: readonly LoadMember[]): void {
    const byMember = new Map<string, readonly LoadPoint[]>();
    const ends: number[] = [];
    for (const member of members) {
      const known = this.byMember.peek().get(member.id) ?? [];
      const added = member.state === 'reporting' ? member.load.history : [];
      const all = [...known, ...added.filter(({ timeMs }) => timeMs > (known.at(-1)?.timeMs ?? 0))];
      const endMs = all.at(-1)?.timeMs;
      if (endMs === undefined) continue;
      byMember.set(
        member.id,
        all.filter(({ timeMs }) => timeMs > endMs - historyMs),
      );
      if (member.state === 'reporting') ends.push(endMs);
    }
    if (ends.length > 0) this.completeUntilMs = Math.min(...ends);
    this.byMember.value = byMember;
  }

  clear(): void {
    this.completeUntilMs = 0;
    this.byMember.value = new Map();
  }

  /** @param memberId in hexadecimal digits; undefined for the whole cluster */
  moments(memberId?: string): readonly Moment[] {
    const byTime = new Map<number, LoadPoint[]>();
    for (const [id, points] of this.byMember.value) {
      for (const point of memberId === undefined || id === memberId ? points : []) {
        const ageMs = this.completeUntilMs - point.timeMs;
        // A sum that lacks the newest point of a member would look like a drop of the load.
        if (ageMs >= 0 && ageMs < historyMs) byTime.set(point.timeMs, [...(byTime.get(point.timeMs) ?? []), point]);
      }
    }
    return [...byTime]
      .sort(([a], [b]) => a - b)
      .flatMap(([timeMs, points]) => {
        const isBeforeGap = timeMs < this.completeUntilMs && !byTime.has(timeMs + stepMs);
        return [{ timeMs, points }, ...(isBeforeGap ? [{ timeMs: timeMs + stepMs, points: [] }] : [])];
      });
  }
}
