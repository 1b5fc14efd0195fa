import { latin1FromBytes } from '@quorate/base';
import type { History, Violation } from '../history/history.ts';
import { keyPrefix } from '../key-space.ts';
import { checkHeaders } from './headers.ts';
import { checkKeyValueOrder } from './key-value-order.ts';
import { checkMirrors } from './mirrors.ts';
import { checkRealTime } from './real-time.ts';
import { replayLog } from './replay.ts';
import { checkResponses } from './responses.ts';
import { checkWatches } from './watch.ts';

export interface CheckOptions {
  /** The maximum number of search steps for each group of keys. */
  readonly orderStepsMax?: number;
}

export interface HistoryReport {
  readonly violations: readonly Violation[];
  readonly statistics: HistoryStatistics;
}

/** Counts what a history contained, so that a test can tell what it has covered. */
export interface HistoryStatistics {
  readonly operations: number;
  readonly unknown: number;
  readonly events: number;
  /** The number of key groups whose check was not decided. */
  readonly undecidedGroups: number;
}

const orderStepsMax = 300_000;

/** Runs all checks on a recorded history. */
export function checkHistory(history: History, options: CheckOptions = {}): HistoryReport {
  const replay = replayLog(history.log);
  const order = checkKeyValueOrder(history, options.orderStepsMax ?? orderStepsMax);
  const violations = [
    ...checkResponses(history, replay),
    ...checkRealTime(history, replay),
    ...checkHeaders(history),
    ...checkWatches(history, replay),
    ...checkMirrors(history.mirrors ?? [], (revision) => replay.model.keysAt(revision), latin1FromBytes(keyPrefix)),
    ...order.violations,
  ];
  const count = (kind: string) => history.operations.filter(({ outcome }) => outcome.kind === kind).length;
  let events = 0;
  for (const { responses } of history.watches) for (const { message } of responses) events += message.events.length;
  return {
    violations,
    statistics: {
      operations: history.operations.length,
      unknown: count('unknown'),
      events,
      undecidedGroups: order.undecided,
    },
  };
}
