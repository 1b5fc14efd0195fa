import { GrpcStatus } from '@quorate/api';
import type { Clock, Timer } from '@quorate/base';
import { EndpointChooser, marginMs } from './endpoint-chooser.ts';
import type { EndpointConnection } from './endpoint-connection.ts';
import { sendProbe } from './silence-monitor.ts';

interface LatencyEvents {
  /** Returns a new connection to each endpoint. */
  openAll(): EndpointConnection[];
  /** The receiver owns the connection from now on. */
  onBetter(connection: EndpointConnection): void;
}

/** This interval is no multiple of the usual periods of CPU throttling, so the probes meet all phases of a period. */
const probeEveryMs = 370;
const probeTimeoutMs = 1_000;
const ownProbes = 3;
const comparedProbes = 9;
/** A call with a request and response of this size may itself slow the member down. */
const heavyBytes = 64 * 1024;
const heavyPath = /\/(Compact|Defragment|Hash|HashKV)$/;
/**
 * A comparison does not count if heavy calls have taken this time, because they may have delayed most of the probes.
 */
const heavyMsMax = (comparedProbes * probeEveryMs) / 3;

/** The probes in progress. */
interface Measurement {
  readonly current: EndpointConnection;
  /** The connections that the monitor must close. */
  opened: EndpointConnection[];
  timer: Timer | undefined;
  heavyMs: number;
}

/**
 * Finds an endpoint that is much faster than the current one. The duration of a call depends on its request, so a slow
 * call only starts a measurement, which consists of equal probes. The monitor first probes the current connection. It
 * then compares new connections to all endpoints, on which no probe waits behind the data of other calls.
 */
export class LatencyMonitor {
  private readonly clock: Clock;
  private readonly events: LatencyEvents;
  private readonly chooser = new EndpointChooser();
  private measurement: Measurement | undefined;

  constructor(clock: Clock, events: LatencyEvents) {
    this.clock = clock;
    this.events = events;
  }

  /** A call on the current connection has ended. */
  onCallEnded(current: EndpointConnection, path: string, bytes: number, sentMs: number): void {
    const nowMs = this.clock.nowMs();
    const callMs = nowMs - sentMs;
    if (callMs >= marginMs && (bytes >= heavyBytes || heavyPath.test(path))) {
      if (this.measurement !== undefined) this.measurement.heavyMs += callMs;
    } else if (this.measurement === undefined && this.chooser.isDue(callMs, nowMs)) this.start(current);
  }

  /** Ends the measurement, if there is one. */
  stop(): void {
    const { measurement } = this;
    this.measurement = undefined;
    measurement?.timer?.cancel();
    for (const { channel } of measurement?.opened ?? []) channel.close();
  }

  private start(current: EndpointConnection): void {
    const measurement: Measurement = { current, opened: [], timer: undefined, heavyMs: 0 };
    this.measurement = measurement;
    this.probe(measurement, [current], ownProbes, (own) => {
      if (this.chooser.shouldCompare(own.get(current.endpoint.url) ?? []) && canLeave(measurement)) {
        measurement.opened = this.events.openAll();
        for (const { channel } of measurement.opened) channel.connect();
        this.probe(measurement, measurement.opened, comparedProbes, (all) => this.decide(measurement, all));
      } else this.rest();
    });
  }

  private rest(): void {
    this.chooser.rest(this.clock.nowMs());
    this.stop();
  }

  private decide(measurement: Measurement, roundTripsMs: ReadonlyMap<string, readonly number[]>): void {
    if (!canLeave(measurement)) {
      this.rest();
      return;
    }
    const url = this.chooser.choose(measurement.current.endpoint.url, roundTripsMs, this.clock.nowMs());
    const better = measurement.opened.find(({ endpoint, channel }) => endpoint.url === url && channel.isReady);
    measurement.opened = measurement.opened.filter((connection) => connection !== better);
    this.stop();
    if (better !== undefined) this.events.onBetter(better);
  }

  /** Sends `count` probes on each connection, and passes the round trips by endpoint to `onDone`. */
  private probe(
    measurement: Measurement,
    connections: readonly EndpointConnection[],
    count: number,
    onDone: (roundTripsMs: ReadonlyMap<string, readonly number[]>) => void,
  ): void {
    const { clock } = this;
    const roundTripsMs = new Map(connections.map(({ endpoint }) => [endpoint.url, [] as number[]]));
    let missing = count * connections.length;
    const finish = () => {
      if (this.measurement === measurement) onDone(roundTripsMs);
    };
    const send = (round: number) => {
      if (round < count) measurement.timer = clock.setTimer(probeEveryMs, () => send(round + 1));
      const sentMs = clock.nowMs();
      for (const { endpoint, channel } of connections) {
        sendProbe(channel, probeTimeoutMs, (code) => {
          // A proxy may lack the method. Other errors show that the endpoint cannot serve, as without a leader.
          const isMeasured =
            code === GrpcStatus.OK || code === GrpcStatus.Unimplemented || code === GrpcStatus.DeadlineExceeded;
          roundTripsMs.get(endpoint.url)?.push(isMeasured ? clock.nowMs() - sentMs : Infinity);
          // The decision closes channels, which a callback of a channel must not do.
          if (--missing === 0) clock.defer(finish);
        });
      }
    };
    send(1);
  }
}

function canLeave({ current, heavyMs }: Measurement): boolean {
  return heavyMs < heavyMsMax && ![...current.movables].some(({ onSlowEndpoint }) => onSlowEndpoint === 'blocks');
}
