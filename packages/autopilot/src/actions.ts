import type { Clock, LogFields, Logger, Metrics } from '@quorate/base';

/** The names are values of the label `action`, which the dashboard knows too. */
const actions = {
  form: ['info', 'forms a new cluster'],
  join: ['info', 'joins the cluster'],
  repair: ['warn', 'moves the files of this member aside'],
  stop: ['error', 'stops this member for a repair'],
  remove: ['warn', 'removes the former self of a member'],
  add: ['info', 'adds a learner'],
  promote: ['info', 'promotes a learner'],
  compact: ['info', 'compacts old history'],
  'compact-early': ['warn', 'compacts history that is less than an hour old'],
  shrink: ['info', 'has shrunk the database file'],
  disarm: ['info', 'disarms alarm NOSPACE'],
  'disarm-corrupt': ['warn', 'disarms alarm CORRUPT'],
  transfer: ['warn', 'transfers the leadership'],
} as const;

export type Action = keyof typeof actions;

export interface ActionLogDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

const repeatMs = 10_000;

/** Reports what the autopilot does, and why it waits. */
export class ActionLog {
  private readonly deps: ActionLogDeps;
  private readonly warnedMs = new Map<string, number>();

  constructor(deps: ActionLogDeps) {
    this.deps = deps;
  }

  record(action: Action, reason: string, fields: LogFields = {}): void {
    const { clock, logger, metrics } = this.deps;
    const [level, text] = actions[action];
    logger[level](`autopilot ${text}`, { reason, ...fields });
    metrics
      .counter('quorate_autopilot_actions_total', 'The number of actions that the autopilot has taken.', { action })
      .add(1);
    metrics
      .gauge('quorate_autopilot_last_action_timestamp_seconds', 'The time of the last action.', { action })
      .set(clock.wallMs() / 1000);
  }

  /** Logs a lasting condition at most every ten seconds. `text` must be a constant. */
  warn(text: string, fields: LogFields): void {
    const { clock, logger } = this.deps;
    if (clock.nowMs() - (this.warnedMs.get(text) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    this.warnedMs.set(text, clock.nowMs());
    logger.warn(`autopilot ${text}`, fields);
  }
}
