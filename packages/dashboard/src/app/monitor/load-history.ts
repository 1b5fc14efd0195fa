import { type Signal, signal } from '@preact/signals';
import type { LoadMember, LoadPoint } from '@quorate/api';

/** The plots cover at most this time. */
export const historyMs = 60 * 60 * 1_000;
/** The members measure at this interval. */
const stepMs = 2_000;
/** Clocks that differ by up to this time count as equal, because a report is also some time on its way. */
const toleranceMs = 2 * stepMs;

/** The points that the members have measured at one time. A moment without points is a gap in the plots. */
export interface Moment {
  readonly timeMs: number;
  readonly points: readonly LoadPoint[];
}

/**
 * Collects the points of all members. A member has ten minutes of them when the page opens. The clocks of the members
 * may be wrong, so the points get the times of the page's clock.
 */
export class LoadHistory {
  /** The page has the points of all reporting members up to this time. */
  completeUntilMs = 0;
  private readonly byMember: Signal<ReadonlyMap<string, readonly LoadPoint[]>> = signal(new Map());
  /** The time of the page minus that of each reporting member. It is a multiple of the step. */
  private offsetsMs: ReadonlyMap<string, number> = new Map();

  /** The page lacks no point before this time, on the clock of any member. */
  get historyAfterMs(): number {
    return Math.max(0, this.completeUntilMs - Math.max(0, ...this.offsetsMs.values()));
  }

  add(members: readonly LoadMember[], nowMs: number): void {
    this.measureOffsets(members, nowMs);
    const isPast = ({ timeMs }: LoadPoint) => timeMs <= nowMs + toleranceMs;
    const byMember = new Map<string, readonly LoadPoint[]>();
    const ends: number[] = [];
    for (const member of members) {
      const known = this.byMember.peek().get(member.id)?.filter(isPast) ?? [];
      const offsetMs = this.offsetsMs.get(member.id) ?? 0;
      const added = (member.state === 'reporting' ? member.load.history : [])
        .map((point) => ({ ...point, timeMs: point.timeMs + offsetMs }))
        .filter(isPast);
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

  /** Prefers an offset that is in use, so that the points of members with equal clocks keep matching. */
  private measureOffsets(members: readonly LoadMember[], nowMs: number): void {
    const offsetsMs = new Map<string, number>();
    for (const member of members) {
      if (member.state !== 'reporting') continue;
      const measuredMs = nowMs - member.load.timeMs;
      const fitting = [this.offsetsMs.get(member.id) ?? 0, ...offsetsMs.values()].find(
        (offsetMs) => Math.abs(offsetMs - measuredMs) <= toleranceMs,
      );
      offsetsMs.set(member.id, fitting ?? Math.round(measuredMs / stepMs) * stepMs);
    }
    this.offsetsMs = offsetsMs;
  }
}
