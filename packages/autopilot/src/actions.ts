import { type Clock, type LogFields, type Logger, type Metrics, RateLimitedLogger } from '@quorate/base';

/** The names are values of the label `action`, which the dashboard knows too. */
const actions = {
  form: ['info', 'forms a new cluster'],
  join: ['info', 'joins the cluster'],
  repair: ['warn', 'moves the files of this member aside'],
  stop: ['error', 'stops this member for a repair'],
  remove: ['warn', 'removes the former self of a member'],
  'remove-dead': ['warn', 'removes a dead voter'],
  add: ['info', 'adds a learner'],
  promote: ['info', 'promotes a learner'],
  move: ['warn', 'updates the peer URLs of this member'],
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

/** Reports what the autopilot does, and why it waits. */
export class ActionLog {
  /** Each message begins with this subject. */
  readonly actor: string;
  private readonly deps: ActionLogDeps;
  private readonly warnings: RateLimitedLogger;

  constructor(deps: ActionLogDeps, actor = 'autopilot') {
    this.actor = actor;
    this.deps = deps;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
  }

  record(action: Action, reason: string, fields: LogFields = {}): void {
    const { clock, logger, metrics } = this.deps;
    const [level, text] = actions[action];
    logger[level](`${this.actor} ${text}`, { reason, ...fields });
    metrics
      .counter('quorate_autopilot_actions_total', 'The number of actions that the autopilot has taken.', { action })
      .add(1);
    metrics
      .gauge('quorate_autopilot_last_action_timestamp_seconds', 'The time of the last action.', { action })
      .set(clock.wallMs() / 1000);
    if (action === 'repair') this.showRepair(clock.wallMs());
  }

  /** Shows the time of the last repair, which outlasts a restart, unlike the counts of the actions. */
  showRepair(timeMs: number): void {
    const help =
      'The time at which this member has last moved its damaged files aside for a repair; 0 if it never has.';
    this.deps.metrics.gauge('quorate_autopilot_repaired_timestamp_seconds', help).set(timeMs / 1000);
  }

  /** Logs a lasting condition at most every ten seconds. `text` must be a constant. */
  warn(text: string, fields: LogFields): void {
    this.warnings.warn('', `${this.actor} ${text}`, fields);
  }
}
