import type { Random, Timer } from '@quorate/base';
import { type CancelSignal, Client, EtcdError } from '@quorate/client';
import { chance, exponential, pick, SimulatedClock } from '@quorate/simulated-io';
import { ClientProcess } from '../clients/client-process.ts';
import { SimulatedChannel } from '../clients/simulated-channel.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { Model } from './model.ts';

/** Pure code is compiled without the types of the platform. */
declare const AbortController: new () => { readonly signal: CancelSignal; abort(reason: unknown): void };

export const createController = (): InstanceType<typeof AbortController> => new AbortController();
export const abortReason: Error = new Error('the program has aborted');
/** After this time a closed client must have no timer and no connection. */
const exitMs = 1_100;

/** A clock that knows whether it would keep a process alive. */
class CountingClock extends SimulatedClock {
  readonly timers = new Set<Timer>();

  override setTimer(delayMs: number, callback: () => void): Timer {
    const timer = super.setTimer(delayMs, () => {
      this.timers.delete(timer);
      callback();
    });
    this.timers.add(timer);
    return {
      cancel: () => {
        this.timers.delete(timer);
        timer.cancel();
      },
    };
  }
}

/** A process with one client, which runs several activities at once. */
export class Program {
  readonly model: Model;
  readonly name: string;
  readonly random: Random;
  readonly client: Client;
  isClosed = false;
  private readonly clock: CountingClock;
  private readonly channels: SimulatedChannel[] = [];
  private readonly activities = new Set<{ readonly name: string }>();
  private values = 0;

  /** @param hasOneEndpoint each connection reaches a random member, as behind a Kubernetes service */
  constructor(model: Model, name: string, random: Random, hasOneEndpoint: boolean) {
    this.model = model;
    this.name = name;
    this.random = random;
    const { network, scheduler, nodes } = model.cluster;
    const clientProcess = new ClientProcess(scheduler);
    this.clock = new CountingClock(clientProcess, { rate: 1, wallOffsetMs: 0 });
    this.client = new Client(
      {
        clock: this.clock,
        random,
        openChannel: (endpoint, observer) => {
          const node = hasOneEndpoint ? pick(random, model.cluster.nodes) : model.cluster.nodes[Number(endpoint)];
          const channel = new SimulatedChannel({ network, clientProcess }, name, node as SimulatedNode, observer);
          this.channels.push(channel);
          return channel;
        },
      },
      hasOneEndpoint ? ['service'] : nodes.map(({ index }) => String(index)),
      {
        timeoutMs: 4_000,
        onWarning: (text) => model.check('warnings', text.startsWith('a watch cannot connect'), text),
      },
    );
  }

  /** Returns a value that no other write has. */
  nextValue(): string {
    return `${this.name}.${this.values++}`;
  }

  pause(meanMs: number): Promise<void> {
    return this.model.cluster.scheduler.delay(Math.min(2 * meanMs, exponential(this.random, meanMs)));
  }

  /** Runs an action at a random moment, or never. */
  sometime(probability: number, action: () => void): void {
    if (chance(this.random, probability)) void this.pause(pick(this.random, [3, 100, 1_000])).then(action);
  }

  start(activity: (program: Program) => Promise<unknown>): void {
    const { model, name } = this;
    const entry = { name: activity.name };
    this.activities.add(entry);
    model.cluster.trace.add(name, entry.name);
    activity(this)
      .catch((error: unknown) => {
        model.cluster.trace.add(name, `${entry.name}: ${error}`);
        model.check('errors', error instanceof EtcdError || error === abortReason, `${name}: ${error}`);
      })
      .finally(() => this.activities.delete(entry));
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    const { model, name } = this;
    model.cluster.trace.add(name, 'close');
    await this.client.close();
    await model.cluster.scheduler.delay(exitMs);
    const left = [
      ...[...this.activities].map((activity) => activity.name),
      ...[...this.clock.timers].map(() => 'a timer'),
      ...this.channels.filter(({ isReady }) => isReady).map(() => 'a connection'),
    ];
    model.check('close', left.length === 0, `${name} is closed and still has ${left.join(', ')}`);
  }
}
