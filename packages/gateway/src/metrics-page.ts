import { type Counter, type Metrics, utf8ToBytes } from '@quorate/base';
import { failOnError, type HttpRequest, type HttpResponse } from './http-types.ts';
import { negotiateMetrics } from './metrics-format.ts';

export interface MetricsPageDeps {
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
    const body = this.expose(isProtobuf);
    this.served.add(1);
    if (!acceptsGzip(request.headers.get('accept-encoding') ?? '')) {
      response.send(200, [contentType], body);
      return;
    }
    const zipped = await this.deps.gzip(typeof body === 'string' ? utf8ToBytes(body) : body);
    response.send(200, [contentType, ['Content-Encoding', 'gzip'], ['Vary', 'Accept-Encoding']], zipped);
  }

  private expose(isProtobuf: boolean): string | Uint8Array {
    try {
      return isProtobuf ? this.deps.exposeProtobuf() : this.deps.expose();
    } catch (error) {
      this.failed.add(1);
      throw error;
    }
  }
}

function acceptsGzip(acceptEncoding: string): boolean {
  return acceptEncoding.split(',').some((part) => /^\s*gzip\s*(?:;\s*q=(?!0(?:\.0*)?\s*$).*)?$/.test(part));
}
