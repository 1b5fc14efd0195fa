import type { ClusterEvent } from './cluster-event.ts';
import { plainer, withoutNode } from './cluster-setup.ts';
import { failureKind, type Outcome, replay, type Scenario } from './run.ts';

/** Limits the work of shrinking, in events and ticks of recoveries. It takes a few seconds. */
const EFFORT_MAX = 6_000_000;

export interface Shrunk {
  readonly scenario: Scenario;
  readonly failure: Error;
  /** The number of runs that were needed. */
  readonly runs: number;
}

/**
 * Reduces a failing run. It removes events (delta debugging: large pieces first), then nodes, and simplifies options
 * and events, as long as the run fails for the same reason. It repeats this until nothing helps or the work limit is
 * reached.
 * @param run executes a scenario
 */
export function shrink(scenario: Scenario, failure: Error, run: (scenario: Scenario) => Outcome = replay): Shrunk {
  return new Shrinker(scenario, failure, run).shrink();
}

class Shrinker {
  private best: Scenario;
  private failure: Error;
  private readonly kind: string;
  private readonly run: (scenario: Scenario) => Outcome;
  private runs = 0;
  private effort = 0;

  constructor(scenario: Scenario, failure: Error, run: (scenario: Scenario) => Outcome) {
    this.best = scenario;
    this.failure = failure;
    this.kind = failureKind(failure);
    this.run = run;
  }

  shrink(): Shrunk {
    for (let changed = true; changed;) {
      changed = this.dropEvents();
      changed = this.dropNodes() || changed;
      changed = this.simplifySetup() || changed;
      changed = this.mergeTicks() || changed;
      changed = this.simplifyEvents() || changed;
    }
    return { scenario: this.best, failure: this.failure, runs: this.runs };
  }

  /** Keeps the candidate if it still fails for the same reason. */
  private attempt(candidate: Scenario): boolean {
    if (this.effort >= EFFORT_MAX) return false;
    this.runs++;
    const { failure, scenario, activity } = this.run(candidate);
    this.effort += activity.steps;
    if (failure === undefined || failureKind(failure) !== this.kind) return false;
    this.best = scenario;
    this.failure = failure;
    return true;
  }

  private dropEvents(): boolean {
    const previousLength = this.best.events.length;
    for (let size = previousLength; size >= 1; size = Math.floor(size / 2)) {
      // The loop begins at the end, so that a removed event does not move events that are still to be tried.
      for (let start = this.best.events.length - size; start > -size; start -= size) {
        const { events } = this.best;
        if (start >= events.length) continue;
        const kept = [...events.slice(0, Math.max(0, start)), ...events.slice(start + size)];
        this.attempt({ ...this.best, events: kept });
      }
    }
    return this.best.events.length < previousLength;
  }

  private dropNodes(): boolean {
    const previousLength = this.best.setup.nodes.length;
    for (const node of this.best.setup.nodes) {
      const setup = withoutNode(this.best.setup, node);
      if (setup !== undefined) this.attempt({ ...this.best, setup });
    }
    return this.best.setup.nodes.length < previousLength;
  }

  private simplifySetup(): boolean {
    let changed = false;
    for (const simplify of plainer) {
      const setup = simplify(this.best.setup);
      if (setup !== undefined) changed = this.attempt({ ...this.best, setup }) || changed;
    }
    return changed;
  }

  /** Merges successive ticks of a node into one event, which can then be simplified as a whole. */
  private mergeTicks(): boolean {
    const merged: ClusterEvent[] = [];
    for (const event of this.best.events) {
      const last = merged.at(-1);
      if (last?.kind !== 'tick' || event.kind !== 'tick' || last.node !== event.node) merged.push(event);
      else merged[merged.length - 1] = { ...last, times: last.times + event.times };
    }
    return merged.length < this.best.events.length && this.attempt({ ...this.best, events: merged });
  }

  private simplifyEvents(): boolean {
    let changed = false;
    for (let i = this.best.events.length - 1; i >= 0; i--) {
      const event = this.best.events[i];
      for (const simpler of event === undefined ? [] : simplerEvents(event)) {
        const events = this.best.events.with(i, simpler);
        if (!this.attempt({ ...this.best, events })) continue;
        changed = true;
        break;
      }
    }
    return changed;
  }
}

/** Returns simpler events that could replace this one, the simplest first. */
function simplerEvents(event: ClusterEvent): ClusterEvent[] {
  switch (event.kind) {
    case 'tick':
      return [
        { kind: 'campaign', node: event.node },
        ...[1, event.times >> 1, event.times - 1]
          .filter((times, i, all) => times >= 1 && times < event.times && all.indexOf(times) === i)
          .map((times) => ({ ...event, times })),
      ];
    case 'propose':
      return event.count > 1 ? [{ ...event, count: 1 }] : [];
    case 'repeat':
      return [{ ...event, kind: 'deliver' }];
    case 'deliver':
    case 'lose':
      return event.place > 0 ? [{ ...event, place: 0 }] : [];
    case 'crash':
      return [
        ...(event.torn > 0 ? [{ ...event, torn: 0 }] : []),
        ...(event.losesUnsynced ? [{ ...event, losesUnsynced: false }] : []),
      ];
    case 'stage':
      return [{ ...event, kind: 'work' }];
    default:
      return [];
  }
}
