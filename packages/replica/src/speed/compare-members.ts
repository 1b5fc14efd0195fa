/*
 * The rules that compare the speed of members. They are pure functions of the latest reports.
 */
import type { SpeedReport } from './speed-report.ts';

export const causes = ['disk', 'event-loop', 'network'] as const;
export type Cause = (typeof causes)[number];

/** The speed of one member. */
export interface MemberSpeed {
  readonly id: bigint;
  readonly priority: number;
  /** The delay of the network is the round trip to the nearest majority, or Infinity without a majority. */
  readonly delaysMs: Readonly<Record<Cause, number>>;
  /** The members that this member reaches, including itself. */
  readonly reached: ReadonlySet<bigint>;
}

export interface LeaderChoice {
  readonly member: MemberSpeed;
  readonly reason: 'connections' | 'speed' | 'priority';
}

/** A difference below this share of the election timeout is noise, as on a healthy member under full load. */
const marginShare = 0.02;

export function speedsOf(reports: readonly SpeedReport[], voters: readonly bigint[]): MemberSpeed[] {
  return reports.map(({ id, priority, diskMs, loopMs, roundTripsMs }) => {
    // A blocked member responds late. So of the two measurements of one link, the lower one shows the network.
    const roundTripMs = (other: bigint) => {
      const backMs = reports.find((report) => report.id === other)?.roundTripsMs.get(id) ?? Infinity;
      const outMs = other === id ? 0 : roundTripsMs.get(other);
      return outMs === undefined ? Infinity : Math.min(outMs, backMs);
    };
    const network = voters.map(roundTripMs).sort((a, b) => a - b)[voters.length >> 1] ?? Infinity;
    const reached = new Set([id, ...roundTripsMs.keys()]);
    return { id, priority, delaysMs: { disk: diskMs, 'event-loop': loopMs, network }, reached };
  });
}

const isClearlySlower = (ms: number, otherMs: number, electionMs: number): boolean =>
  ms >= 2 * otherMs && ms - otherMs >= marginShare * electionMs;

/** Tells whether a delay has changed by so much that it may soon matter for a comparison. */
export const hasChanged = (ms: number, beforeMs: number, electionMs: number): boolean =>
  Math.abs(ms - beforeMs) >= (marginShare * electionMs) / 2;

const totalMs = ({ delaysMs }: MemberSpeed): number => causes.reduce((sum, cause) => sum + delaysMs[cause], 0);

/** Returns the causes for which a member is clearly slower than at least half of the other members. */
export function slowCauses(member: MemberSpeed, all: readonly MemberSpeed[], electionMs: number): Cause[] {
  const others = all.filter(({ id }) => id !== member.id);
  return causes.filter((cause) => {
    const ms = member.delaysMs[cause];
    // A busy member measures too little for its disk, and counts the rest for its event loop.
    const atMostMs = ({ delaysMs }: MemberSpeed) => delaysMs[cause] + (cause === 'disk' ? delaysMs['event-loop'] : 0);
    const faster = others.filter((other) => isClearlySlower(ms, atMostMs(other), electionMs));
    return Number.isFinite(ms) && faster.length > 0 && 2 * faster.length >= others.length;
  });
}

/**
 * Returns the candidates that would be a better leader, the best first. Connections count most, then speed, then
 * priority. With the same figures, no rule reverses a transfer of another rule.
 */
export function chooseLeader(
  leader: MemberSpeed,
  candidates: readonly MemberSpeed[],
  electionMs: number,
): LeaderChoice[] {
  const leaderMs = totalMs(leader);
  // A member that has not synced since its start has not shown that its disk is faster.
  const expectedMs = (member: MemberSpeed) => totalMs(member) + (member.delaysMs.disk === 0 ? leader.delaysMs.disk : 0);
  const able = candidates.filter(
    (member) =>
      member.priority > 0 &&
      Number.isFinite(totalMs(member)) &&
      [...leader.reached].every((id) => member.reached.has(id)),
  );
  // This limit is well below that of `isClearlySlower`, so a preferred member does not lose the role again to any
  // other.
  const aboutAsFastMs = 1.5 * Math.min(leaderMs, ...able.map(expectedMs)) + (marginShare * electionMs) / 2;
  const reasonFor = (member: MemberSpeed): LeaderChoice['reason'] | undefined => {
    if (member.reached.size > leader.reached.size) return 'connections';
    if (isClearlySlower(leaderMs, expectedMs(member), electionMs)) return 'speed';
    return member.priority > leader.priority && expectedMs(member) < aboutAsFastMs ? 'priority' : undefined;
  };
  return able
    .flatMap((member) => {
      const reason = reasonFor(member);
      return reason === undefined ? [] : [{ member, reason }];
    })
    .sort(
      ({ member: a }, { member: b }) =>
        b.reached.size - a.reached.size || b.priority - a.priority || totalMs(a) - totalMs(b),
    );
}
