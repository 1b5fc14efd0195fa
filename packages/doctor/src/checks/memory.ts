import { humanBytes } from '@quorate/base';
import { type Finding, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';
import { smallerLimits } from './settings.ts';
import { compactStep } from './space.ts';

/** A member that installs a snapshot has two indexes. */
const warningShare = 0.5;
/** A member that has begun to refuse keys goes on until it is below this share. */
const criticalShare = 0.95;

/** Reports the members whose key index approaches its share of their memory limit. */
export function checkMemory(context: Context): Finding[] {
  const { view, command } = context;
  return view.responders.flatMap(({ now }): Finding[] => {
    const {
      indexBytes = 0,
      indexLimitBytes = 0,
      memoryLimitBytes = 0,
      nextMemoryLimitBytes = memoryLimitBytes,
      compactRevision = 0,
      autopilot,
    } = metricsOf(now) ?? {};
    if (indexLimitBytes === 0 || indexBytes < warningShare * indexLimitBytes) return [];
    const isCritical = indexBytes >= criticalShare * indexLimitBytes;
    const use = `The keys and leases of ${view.nameOf(now.id)} take ${humanBytes(indexBytes)} of the ${humanBytes(indexLimitBytes)} that its memory limit of ${humanBytes(memoryLimitBytes)} leaves for them.`;
    const risk = isCritical
      ? 'At that size the member refuses new keys and leases.'
      : 'The member needs twice as much while it installs a snapshot.';
    const endpoints = view.endpointsWithout();
    const compactsFirst = autopilot?.compacts !== true && compactRevision < now.revision;
    const isRaised = (nextMemoryLimitBytes || Infinity) > (memoryLimitBytes || Infinity);
    const restart = isRaised
      ? `${view.nameOf(now.id)}, so that it uses the raised memory limit of its container.`
      : 'the members one at a time with a higher memory limit, for their containers or in --memory-limit.';
    const finding = {
      code: 'memory-near',
      severity: isCritical ? 'critical' : 'warning',
      summary: `${use} ${risk}`,
      members: [now.id],
    } as const;
    if (!isRaised && smallerLimits(view, now.id).includes('--memory-limit')) {
      const text = `Restart ${view.nameOf(now.id)} with the higher memory limit of the other members, for its container or in --memory-limit.`;
      return [{ ...finding, steps: [step(text)] }];
    }
    return [
      {
        ...finding,
        steps: [
          ...(compactsFirst ? [compactStep(context, now.revision)] : []),
          step(`${compactsFirst ? 'If that is not enough, restart' : 'Restart'} ${restart}`),
          step('Or delete keys that you do not need:', command(endpoints, 'del --prefix <prefix>')),
          step(
            'A compaction after the revision of the delete frees their memory. Change any existing key, and compact at the revision of that change:',
            command(endpoints, 'compaction <revision>'),
          ),
        ],
      },
    ];
  });
}
