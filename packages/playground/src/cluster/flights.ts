import type { Timer } from '@quorate/base';
import type { Message } from '@quorate/raft';
import { Network, type Scheduler, sourceOf, Trace } from '@quorate/simulated-io';
import { coveredAt } from '../model/queries.ts';
import type { Flight } from '../model/views.ts';
import { nameOf } from '../model/words.ts';

const latencyMs = 20;
export const delayMs = 150;

export interface FlightsDeps {
  readonly scheduler: Scheduler;
  readonly onArrival: (message: Message) => void;
  /** The partition has stopped a message. */
  readonly onLoss: (message: Message) => void;
}

/** Sends messages over the simulated network, and lets the user see, drop and delay each of them. */
export class Flights {
  all: readonly Flight[] = [];
  cutOff: readonly number[] = [];
  private readonly deps: FlightsDeps;
  private readonly network: Network;
  private readonly timers = new Map<number, Timer>();
  private count = 0;

  constructor(deps: FlightsDeps) {
    const { scheduler } = deps;
    this.deps = deps;
    const trace = new Trace({ update() {}, finish: () => '' }, () => scheduler.nowMs);
    const quality = { latencyMs, jitterMs: 0, loss: 0, duplication: 0, reorders: false };
    this.network = new Network({ scheduler, trace, random: sourceOf(0, 'network') }, quality);
    const isCutOff = (name: string) => this.cutOff.some((id) => nameOf(id) === name);
    this.network.isSeparated = (from, to) => isCutOff(from) !== isCutOff(to);
  }

  send(message: Message): void {
    const { scheduler, onLoss } = this.deps;
    const id = ++this.count;
    this.all = [
      ...this.all,
      { id, message, sinceMs: scheduler.nowMs, covered: 0, arrivesMs: scheduler.nowMs + latencyMs },
    ];
    const arrive = () => {
      if (!this.timers.has(id)) this.arrive(id);
    };
    if (this.network.sendPacket(nameOf(message.from), nameOf(message.to), false, arrive)) return;
    // The user sees the message fly until the middle of its way.
    const lose = () => {
      if (this.remove(id) !== undefined) onLoss(message);
    };
    this.timers.set(id, scheduler.after(latencyMs / 2, lose));
  }

  private arrive(id: number): void {
    const message = this.remove(id);
    if (message === undefined) return;
    if (this.network.isSeparated(nameOf(message.from), nameOf(message.to))) this.deps.onLoss(message);
    else this.deps.onArrival(message);
  }

  /** Returns undefined if the message is not in flight. */
  remove(id: number): Message | undefined {
    const flight = this.all.find((other) => other.id === id);
    this.all = this.all.filter((other) => other !== flight);
    this.timers.get(id)?.cancel();
    this.timers.delete(id);
    return flight?.message;
  }

  /** Lets a message arrive later, so that others overtake it. */
  delay(flight: Flight): void {
    const { scheduler } = this.deps;
    const { id } = flight;
    const { nowMs } = scheduler;
    const later = {
      ...flight,
      sinceMs: nowMs,
      covered: coveredAt(flight, nowMs),
      arrivesMs: flight.arrivesMs + delayMs,
    };
    this.all = this.all.map((other) => (other.id === id ? later : other));
    this.timers.get(id)?.cancel();
    this.timers.set(
      id,
      scheduler.at(later.arrivesMs, () => this.arrive(id)),
    );
  }
}
