import { parseMetrics } from './metrics-text.ts';

/** The keys are the values of the label `cause`. */
const causes = {
  disk: {
    measured: 'a sync of its log takes',
    advice: 'Use a faster disk, or one that no other program writes to.',
  },
  'event-loop': {
    measured: 'a request waits for its event loop for',
    advice: 'Check the CPU limit of the member, the load and swapping of its machine, and the requests of its clients.',
  },
  network: {
    measured: 'a network round trip to the nearest majority takes',
    advice: 'Check the network between this member and the others, unless the member is at a distant site.',
  },
} as const;

/** A member that is much slower than the others, in the words of the doctor and the dashboard. */
export interface SlowMember {
  readonly id: bigint;
  readonly cause: keyof typeof causes;
  readonly delayMs: number;
  /** Describes the delay, for example `a sync of its log takes 300 ms`. */
  readonly text: string;
  readonly advice: string;
}

const names = { slow: 'quorate_member_slow', delay: 'quorate_member_delay_seconds' } as const;
const isCause = (text: string): text is SlowMember['cause'] => Object.hasOwn(causes, text);

/** Returns one entry for each slow member and cause in the text of `/metrics`. The metrics of etcd have none. */
export function slowMembersOf(metricsText: string): SlowMember[] {
  const metrics = parseMetrics(metricsText, new Set(Object.values(names)));
  return (metrics.get(names.slow) ?? []).flatMap(({ labels: { member = '', cause = '' }, value }) => {
    const delay = metrics.get(names.delay)?.find(({ labels }) => labels.member === member && labels.cause === cause);
    if (value !== 1 || delay === undefined || !isCause(cause) || !/^[\da-f]+$/.test(member)) return [];
    const { measured, advice } = causes[cause];
    const delayMs = Math.round(delay.value * 1000);
    return [{ id: BigInt(`0x${member}`), cause, delayMs, text: `${measured} ${delayMs} ms`, advice }];
  });
}
