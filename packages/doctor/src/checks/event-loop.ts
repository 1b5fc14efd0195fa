import { type Finding, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';
import { latencyMs } from './latency.ts';

const noteMs = 10;

/** The histogram has 100 samples a second. A load that has ended is only a note. */
const periods = [
  { isRecent: true, quantile: 0.5, countMin: 50, title: 'median now', warningMs: 100 },
  { isRecent: false, quantile: 0.9, countMin: 1000, title: 'p90 since its start', warningMs: Number.POSITIVE_INFINITY },
] as const;

/** Reports the members whose requests wait for the event loop, also if no other member is faster. */
export function checkEventLoops({ view, command }: Context): Finding[] {
  const compared = view.responders.flatMap(({ now }) => metricsOf(now)?.slowMembers ?? []);
  return view.responders.flatMap((responder): Finding[] => {
    const { id } = responder.now;
    // The finding `member-slow` has the same cause.
    if (compared.some((slow) => slow.id === id && slow.cause === 'event-loop')) return [];
    const period = periods.find((one) => latencyMs(responder, 'loopWait', one) > noteMs);
    if (period === undefined) return [];
    const ms = latencyMs(responder, 'loopWait', period);
    return [
      {
        code: 'event-loop-slow',
        severity: ms > period.warningMs ? 'warning' : 'note',
        summary: `${view.nameOf(id)} is busy: a request waits ${Math.round(ms)} ms for its event loop (${period.title}).`,
        members: [id],
        steps: [
          step('Find the clients and the requests that cause the load:', command([responder.endpoint], 'top')),
          step('If the load is small, check the CPU limit of the member, and the load and swapping of its machine.'),
        ],
      },
    ];
  });
}
