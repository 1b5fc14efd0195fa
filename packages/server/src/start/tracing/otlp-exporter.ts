import { type ExportResult, ExportResultCode } from '@opentelemetry/core';
import type { ReadableSpan, SpanExporter } from '@opentelemetry/sdk-trace';
import type { Clock, Logger, Random } from '@quorate/base';
import { NameResolver } from '@quorate/base/node';
import { type GrpcClient, GrpcStatus, GrpcStatusError, type RequestMetadata } from '@quorate/transport';
import { createGrpcClient } from '@quorate/transport/node';
import { encodeSpans } from './otlp-encoding.ts';

export interface OtlpExporterDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface OtlpExporterOptions {
  /** It is `host:port`, or only a host. With the prefix `https://`, the connection uses TLS. */
  readonly address: string;
  readonly headers: RequestMetadata;
  /** A batch with all its retries must succeed within this time. */
  readonly timeoutMs: number;
}

const exportPath = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
/** A batch is sent again after this average pause, as in etcd's exporter. The pause varies by up to half of it. */
const retryPauseMs = 5_000;
/** OTLP allows a retry after these statuses. */
const retryableCodes: ReadonlySet<number> = new Set([
  GrpcStatus.cancelled,
  GrpcStatus.deadlineExceeded,
  GrpcStatus.aborted,
  GrpcStatus.outOfRange,
  GrpcStatus.unavailable,
  GrpcStatus.dataLoss,
]);

/** An address without a port gets the default port of gRPC. */
function withPort(address: string): string {
  return /^unix:|:[^:\]]*$/.test(address) ? address : `${address}:443`;
}

/**
 * Sends spans to a collector with OTLP over gRPC. If the collector does not accept a batch in time, the batch is
 * dropped with a warning.
 */
export class OtlpExporter implements SpanExporter {
  private readonly deps: OtlpExporterDeps;
  private readonly options: OtlpExporterOptions;
  private readonly resolver = new NameResolver();
  private readonly client: GrpcClient;
  /** These functions end the pause of a batch early. */
  private readonly pauses = new Set<() => void>();
  private isShutDown = false;

  constructor(deps: OtlpExporterDeps, options: OtlpExporterOptions) {
    this.deps = deps;
    this.options = options;
    const address = options.address.replace(/^https:\/\/([^/]*)\/?$/, '$1');
    const tls = address === options.address ? {} : { tls: {} };
    this.client = createGrpcClient(deps, { address: withPort(address), lookup: this.resolver.lookup, ...tls });
  }

  export(spans: ReadableSpan[], done: (result: ExportResult) => void): void {
    this.send(encodeSpans(spans)).then(
      () => done({ code: ExportResultCode.SUCCESS }),
      (error: Error) => {
        this.deps.logger.warn('failed to export spans', { spans: spans.length, error: error.message });
        done({ code: ExportResultCode.FAILED, error });
      },
    );
  }

  private async send(request: Uint8Array): Promise<void> {
    const { clock, random } = this.deps;
    const { headers, timeoutMs } = this.options;
    const endMs = clock.nowMs() + timeoutMs;
    for (;;) {
      try {
        await this.client.unary(exportPath, request, { metadata: headers, timeoutMs: endMs - clock.nowMs() });
        return;
      } catch (error) {
        const pauseMs = retryPauseMs * (0.5 + random.nextUint32() / 0x1_0000_0000);
        const mayRetry = error instanceof GrpcStatusError && retryableCodes.has(error.code);
        if (!mayRetry || this.isShutDown || clock.nowMs() + pauseMs >= endMs) throw error;
        await this.pause(pauseMs);
      }
    }
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        this.pauses.delete(end);
        resolve();
      };
      const timer = this.deps.clock.setTimer(ms, end);
      this.pauses.add(end);
    });
  }

  async shutdown(): Promise<void> {
    this.isShutDown = true;
    this.client.close();
    this.resolver.cancel();
    for (const end of this.pauses) end();
  }
}
