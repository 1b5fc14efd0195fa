import { type LimitName, limitRemedies } from '@quorate/base';
import { listed } from '@quorate/text-formats';
import { type Finding, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

const recentMinutes = 10;
/** etcd refuses these requests too, and an idle connection loses no request. So the cluster is still healthy. */
const harmless: ReadonlySet<string> = new Set<LimitName>([
  'request-size',
  'request-without-user',
  'txn-operations',
  'idle-connections',
]);

/** Reports the members whose limits have recently refused or disconnected clients. */
export function checkRefusals({ view, observations }: Context): Finding[] {
  const sinceMs = Math.max(0, observations.nowMs - recentMinutes * 60_000);
  return view.responders.flatMap(({ now }): Finding[] => {
    const limits = [...(metricsOf(now)?.refusedMs ?? [])].flatMap(([limit, timeMs]) => (timeMs > sinceMs ? limit : []));
    if (limits.length === 0) return [];
    // A newer member may have limits that this doctor does not know.
    const remedies = Object.entries(limitRemedies).filter(([limit]) => limits.includes(limit));
    return [
      {
        code: 'clients-refused',
        severity: limits.every((limit) => harmless.has(limit)) ? 'note' : 'warning',
        summary: `In the last ${recentMinutes} minutes, ${view.nameOf(now.id)} has refused or disconnected clients at its ${limits.length === 1 ? 'limit' : 'limits'} ${listed(limits)}.`,
        members: [now.id],
        steps: [
          step('Find the clients in the log of the member, in the lines "a limit has refused a client".'),
          ...remedies.map(([limit, remedy]) => step(`${limit}: ${remedy}`)),
        ],
      },
    ];
  });
}
