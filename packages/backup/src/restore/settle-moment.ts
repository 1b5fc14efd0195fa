import { Histories } from '../catalog/histories.ts';
import type { Timeline } from '../catalog/timeline.ts';
import { baseNameOf } from '../format/names.ts';
import { mustChoose } from './choices.ts';
import type { Moment, Plan, ReadDeps } from './contract.ts';
import { timelineText } from './pin-moment.ts';
import { withPlan } from './plan.ts';
import { highestRevisionOf, loadRestores } from './restore-records.ts';

/** The state of the target in which a plan was made. */
export interface Catalog {
  /** The timelines with later states of the plan's cluster, the oldest first. */
  readonly later: readonly Timeline[];
  /** An unrelated history has followed that of the plan. */
  readonly isReplaced: boolean;
  /** The highest revision that the target shows. */
  readonly highestRevision: number;
}

/**
 * Works like {@link withPlan}, but stops if the keys of the plan may not be those that the caller means.
 * @throws CodedError backup/choice, backup/moment
 */
export async function withSettledPlan<Result>(
  deps: ReadDeps,
  moment: Moment,
  work: (plan: Plan, catalog: Catalog) => Promise<Result>,
): Promise<Result> {
  const restores = await loadRestores(deps.store);
  return withPlan(deps, moment, (plan, timelines) => {
    const histories = new Histories(timelines, restores);
    const { timeline } = plan.period;
    // A revision that only one timeline has names that timeline.
    if (moment.timeline === undefined && moment.revision === undefined) {
      checkHistory(deps, timeline, histories.replacedBy(timeline));
    }
    if (moment.snapshot === undefined) checkSnapshot(deps, plan);
    const highestRevision = highestRevisionOf(timelines, restores);
    return work(plan, {
      later: histories.after(timeline),
      isReplaced: histories.isReplaced(timeline),
      highestRevision,
    });
  });
}

/** The newer timeline may be that of a member that has lost its volume, and has started empty. */
function checkHistory(deps: ReadDeps, timeline: Timeline, replaced: readonly Timeline[]): void {
  if (replaced.length === 0) return;
  throw mustChoose('the cluster was wiped or replaced, so the backup has several histories', [
    ...replaced.map((one) => ({
      change: { timeline: one.id, timeMs: undefined },
      effect: `the last state of the earlier ${timelineText(deps, one)}`,
    })),
    { change: { timeline: timeline.id }, effect: `the newer ${timelineText(deps, timeline)}` },
  ]);
}

function checkSnapshot({ showTime }: ReadDeps, { period, snapshot }: Plan): void {
  if (!snapshot.isSuspect) return;
  const sound = period.snapshots.find((one) => !one.isSuspect && one.high >= snapshot.high);
  const timeline = period.timeline.id;
  throw mustChoose(`the member that sent ${snapshot.name} had a CORRUPT alarm later, so its keys may be wrong`, [
    ...(sound === undefined
      ? []
      : [
          {
            change: { timeline, revision: sound.high, timeMs: undefined, snapshot: baseNameOf(sound) },
            effect: `the state of ${showTime(sound.timeMs)}, from a sound member`,
          },
        ]),
    {
      change: { snapshot: baseNameOf(snapshot) },
      effect: 'the keys of that member; "quorate backup verify --all" compares them with the hash of a sound member',
    },
  ]);
}
