import { idsOf } from '../cluster-view.ts';
import { type Finding, type Result, step } from '../finding.ts';
import { metricsOf, type Responder } from '../observations.ts';
import { type Context, failuresOf, skippedFor } from './context.ts';
import { hasSlowDisk, successors } from './data.ts';
import { hasFullDisk } from './free-space.ts';
import { latencyMs, type Period } from './latency.ts';

/**
 * A note begins at the latency that etcd recommends to stay below. A warning begins where the default heartbeats are
 * delayed.
 */
const histograms = [
  { name: 'walFsync', title: 'WAL fsync', noteMs: 10, warningMs: 100 },
  { name: 'backendCommit', title: 'backend commit', noteMs: 25, warningMs: 250 },
] as const;

const periods: readonly Period[] = [
  { isRecent: true, quantile: 0.5, countMin: 5, title: 'median now' },
  { isRecent: false, quantile: 0.99, countMin: 100, title: 'p99 since its start' },
];

interface Slowness {
  readonly text: string;
  readonly isWarning: boolean;
}

function slownessOf(responder: Responder): Slowness[] {
  return histograms.flatMap(({ name, title, noteMs, warningMs }) => {
    const measured = periods.map((period) => ({ period, ms: latencyMs(responder, name, period) }));
    const { period, ms } = measured.reduce((worst, one) => (one.ms > worst.ms ? one : worst));
    // A member that waits for a processor also waits for it in its syncs.
    if (ms <= warningMs && ms <= latencyMs(responder, 'loopWait', period)) return [];
    return ms > noteMs ? [{ text: `${title} ${Math.round(ms)} ms (${period.title})`, isWarning: ms > warningMs }] : [];
  });
}

export function checkDisks(context: Context): Result[] {
  return [...slowDisks(context), ...skippedFor(context, 'disk', failuresOf(context.view, 'metrics'))];
}

function slowDisks(context: Context): Finding[] {
  const { view, command } = context;
  // A wait for space counts as the time of a sync.
  const slow = view.responders.filter((responder) => slownessOf(responder).length > 0 && !hasFullDisk(responder));
  if (slow.length === 0) return [];
  const details = slow.map(
    (one) =>
      `${view.nameOf(one.now.id)} has ${slownessOf(one)
        .map(({ text }) => text)
        .join(' and ')}`,
  );
  const successor = successors(context).find(
    (one) => metricsOf(one.now) !== undefined && !slow.includes(one) && !hasSlowDisk(context, one.now.id),
  );
  const steps = [step('Use a faster disk, or one that no other program writes to.')];
  if (view.leader !== undefined && slow.includes(view.leader) && successor !== undefined) {
    const move = command([view.leader.endpoint], `move-leader ${successor.now.id.toString(16)}`);
    steps.push(step(`Until then, let ${view.nameOf(successor.now.id)} lead:`, move));
  }
  const severity = slow.flatMap(slownessOf).some(({ isWarning }) => isWarning) ? 'warning' : 'note';
  return [
    { code: 'disk-slow', severity, summary: `The disk is slow: ${details.join('; ')}.`, members: idsOf(slow), steps },
  ];
}
