import type { Attributes } from '@opentelemetry/api';
import type { SpanAttributes } from '../../calls/request-spans.ts';

/**
 * These attributes of spans are 64-bit integers. OpenTelemetry's library does not support them, so they are texts
 * there.
 */
export const int64Names: ReadonlySet<string> = new Set(['id', 'success_first_lease']);

export function toAttributes(given: SpanAttributes): Attributes {
  const attributes: Attributes = {};
  for (const [name, value] of Object.entries(given)) attributes[name] = typeof value === 'bigint' ? `${value}` : value;
  return attributes;
}
