import type { Clock } from './clock.ts';
import type { Logger } from './logger.ts';
import type { Counter, Gauge, Metrics } from './metrics.ts';
import { RateLimitedLogger } from './rate-limited-logger.ts';

/** The limits that refuse or disconnect a client (docs/spec/overload.md#refusals), each with its remedy. */
export const limitRemedies = {
  'request-size': 'Send smaller requests, or raise --max-request-bytes.',
  'request-without-user': 'Make the client log in before it sends requests.',
  'header-size': 'Send less metadata with each request.',
  'txn-operations': 'Split the transaction, or raise --max-txn-ops.',
  'txn-reads': 'Split the transaction, or read each range only once in it.',
  'response-size': 'Request fewer keys at once.',
  'delete-size': 'Delete fewer keys at once, or raise the memory limit.',
  'key-index':
    'Compact the history. If that is not enough, restart the member with a higher memory limit, or delete keys and compact again.',
  connections: 'Raise the limit of open files and the memory limit, or let the clients share connections.',
  'idle-connections': 'Make the clients close the connections that they do not use.',
  'tls-handshakes': 'Make the clients keep their connections, and back off before they connect again.',
  'pipelined-requests': 'Make the client wait for its responses before it sends more requests.',
  'control-frames': 'Make the client send fewer pings and resets. For pings, see --grpc-keepalive-min-time.',
  'open-calls': 'Make fewer calls at once, or raise --max-concurrent-streams and the memory limit.',
  'unfinished-requests': 'Send fewer long requests at once, or raise the memory limit.',
  'unread-responses': 'Make the client read its responses, or cancel the calls that it does not need.',
  'waiting-requests': 'Send fewer requests at once, and check whether a disk or a member is slow.',
  passwords: 'Make the clients keep their tokens or use certificates, or lower --bcrypt-cost.',
  snapshots: 'Save fewer snapshots at once.',
  watches: 'Watch prefixes instead of single keys, or raise the memory limit.',
  waiters: 'Wait for fewer locks and elections at once, or raise the memory limit.',
} as const;

export type LimitName = keyof typeof limitRemedies;

/** The doctor reads from this metric whether a refusal is recent. */
export const lastRefusalMetric = 'quorate_limit_last_refusal_timestamp_seconds';

export interface RefusalsDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** Shows in the log and in the metrics that a limit has refused or disconnected a client. */
export class Refusals {
  private readonly clock: RefusalsDeps['clock'];
  private readonly logger: RateLimitedLogger;
  private readonly series = new Map<string, { readonly total: Counter; readonly last: Gauge }>();

  constructor({ clock, logger, metrics }: RefusalsDeps) {
    this.clock = clock;
    this.logger = new RateLimitedLogger(clock, logger);
    // Prometheus sees the first increase of a counter only if the counter has been 0 before.
    for (const limit of Object.keys(limitRemedies)) {
      const totalHelp = 'The number of requests and connections that a limit has refused or closed.';
      const lastHelp = 'The time at which a limit last refused or disconnected a client; 0 if it never did.';
      this.series.set(limit, {
        total: metrics.counter('quorate_limit_refusals_total', totalHelp, { limit }),
        last: metrics.gauge(lastRefusalMetric, lastHelp, { limit }),
      });
    }
  }

  /** @param client the address of the client */
  report(limit: LimitName, client: string): void {
    const series = this.series.get(limit);
    series?.total.add(1);
    series?.last.set(this.clock.wallMs() / 1000);
    this.logger.warn(limit, 'a limit has refused a client', { limit, client, remedy: limitRemedies[limit] });
  }
}
