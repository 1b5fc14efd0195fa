import type { SettingReader } from './setting-reader.ts';

/** Configures how many spans the member records, and where it sends them. */
export interface TracingConfig {
  /** The collector has this address, in the form `host:port`. */
  readonly address: string;
  readonly serviceName: string;
  /** If it is empty, spans do not have this attribute. */
  readonly instanceId: string;
  /**
   * Of a million traces that begin at this member, this number is recorded. With 0 only traces that the caller records
   * are recorded.
   */
  readonly samplesPerMillion: number;
}

/** Returns undefined when tracing is off. */
export function readTracing(read: SettingReader): TracingConfig | undefined {
  if (!read.bool('enable-distributed-tracing')) return undefined;
  return {
    address: read.text('distributed-tracing-address'),
    serviceName: read.text('distributed-tracing-service-name'),
    instanceId: read.text('distributed-tracing-instance-id'),
    samplesPerMillion: read.number('distributed-tracing-sampling-rate'),
  };
}

const samplesMax = 1_000_000;

/** Returns the error in the sampling rate. The message is etcd's, with its spelling. */
export function problemWithTracing(tracing: TracingConfig | undefined): string | undefined {
  const rate = tracing?.samplesPerMillion ?? 0;
  if (rate >= 0 && rate <= samplesMax) return undefined;
  const problem = rate < 0 ? 'positive' : `less than ${samplesMax}`;
  return `distributed tracing configurition is not valid: (tracing sampling rate must be ${problem})`;
}
