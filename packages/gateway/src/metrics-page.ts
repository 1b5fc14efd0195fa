import { type Clock, type Counter, type Metrics, nextTurn, utf8ToBytes } from '@quorate/base';
import { failOnError, type HttpRequest, type HttpResponse } from './http-types.ts';
import { negotiateMetrics } from './metrics-format.ts';

export interface MetricsPageDeps {
  readonly clock: Clock;
  readonly metrics: Metrics;
  /** Returns all metrics in Prometheus' text format. */
  expose(): string;
  exposeProtobuf(): Uint8Array;
  gzip(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Serves `/metrics` for any HTTP method. */
export class MetricsPage {
  private readonly deps: MetricsPageDeps;
  private readonly served: Counter;
  private readonly failed: Counter;
  /** The pages that scrapes wait for, by their format and encoding. */
  private readonly awaited = new Map<string, Promise<Uint8Array>>();

  constructor(deps: MetricsPageDeps) {
    this.deps = deps;
    const { metrics } = deps;
    const scrapes = (code: string) =>
      metrics.counter('promhttp_metric_handler_requests_total', 'Total number of scrapes by HTTP status code.', {
        code,
      });
    this.served = scrapes('200');
    this.failed = scrapes('500');
    scrapes('503');
    // Only a scrape reads this value, and it is the only scrape at that time.
    metrics.gauge('promhttp_metric_handler_requests_in_flight', 'Current number of scrapes being served.').set(1);
  }

  serve(request: HttpRequest, response: HttpResponse): void {
    failOnError(this.respond(request, response), response);
  }

  private async respond(request: HttpRequest, response: HttpResponse): Promise<void> {
    const { isProtobuf, contentType: value } = negotiateMetrics(request.headers.get('accept') ?? '');
    const contentType = ['Content-Type', value] as const;
    const isZipped = acceptsGzip(request.headers.get('accept-encoding') ?? '');
    const body = await this.nextPage(isProtobuf, isZipped).catch((error: unknown) => {
      this.failed.add(1);
      throw error;
    });
    this.served.add(1);
    response.send(
      200,
      isZipped ? [contentType, ['Content-Encoding', 'gzip'], ['Vary', 'Accept-Encoding']] : [contentType],
      body,
    );
  }

  /** A page takes milliseconds, so all scrapes of one turn of the event loop share the page of the next turn. */
  private nextPage(isProtobuf: boolean, isZipped: boolean): Promise<Uint8Array> {
    const { deps, awaited } = this;
    const key = `${isProtobuf} ${isZipped}`;
    const page =
      awaited.get(key) ??
      nextTurn(deps.clock).then(() => {
        awaited.delete(key);
        const bytes = isProtobuf ? deps.exposeProtobuf() : utf8ToBytes(deps.expose());
        return isZipped ? deps.gzip(bytes) : bytes;
      });
    awaited.set(key, page);
    return page;
  }
}

function acceptsGzip(acceptEncoding: string): boolean {
  return acceptEncoding.split(',').some((part) => /^\s*gzip\s*(?:;\s*q=(?!0(?:\.0*)?\s*$).*)?$/.test(part));
}
