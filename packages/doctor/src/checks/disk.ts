import { type Buckets, quantileBetween } from '@quorate/base';
import { idsOf } from '../cluster-view.ts';
import { type Finding, type Result, step } from '../finding.ts';
import { metricsOf, type Responder } from '../observations.ts';
import { type Context, failuresOf, skippedFor } from './context.ts';
import { hasSlowDisk, successors } from './data.ts';

/**
 * A note begins at the latency that etcd recommends to stay below. A warning begins where the default heartbeats are
 * delayed.
 */
const histograms = [
  { name: 'walFsync', title: 'WAL fsync', noteMs: 10, warningMs: 100 },
  { name: 'backendCommit', title: 'backend commit', noteMs: 25, warningMs: 250 },
] as const;

/**
 * The histograms count since the start of the member, which hides a recent change. The median of the examination shows
 * that.
 */
const periods = [
  { isRecent: true, quantile: 0.5, countMin: 5, title: 'median now' },
  { isRecent: false, quantile: 0.99, countMin: 100, title: 'p99 since its start' },
] as const;

const noBuckets: Buckets = new Map();
const countOf = (buckets: Buckets): number => buckets.get(Number.POSITIVE_INFINITY) ?? 0;

interface Slowness {
  readonly text: string;
  readonly isWarning: boolean;
}

function slownessOf({ now, before }: Responder): Slowness[] {
  return histograms.flatMap(({ name, title, noteMs, warningMs }) => {
    const last = metricsOf(now)?.[name] ?? noBuckets;
    const measured = periods.map((period) => {
      const first = period.isRecent ? ((before && metricsOf(before)?.[name]) ?? last) : noBuckets;
      const hasEnough = countOf(last) - countOf(first) >= period.countMin;
      return { period, ms: hasEnough ? 1000 * (quantileBetween(first, last, period.quantile) ?? 0) : 0 };
    });
    const { period, ms } = measured.reduce((worst, one) => (one.ms > worst.ms ? one : worst));
    return ms > noteMs ? [{ text: `${title} ${Math.round(ms)} ms (${period.title})`, isWarning: ms > warningMs }] : [];
  });
}

export function checkDisks(context: Context): Result[] {
  return [...slowDisks(context), ...skippedFor(context, 'disk', failuresOf(context.view, 'metrics'))];
}

function slowDisks(context: Context): Finding[] {
  const { view, command } = context;
  const slow = view.responders.filter((responder) => slownessOf(responder).length > 0);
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
