import type { LoadRates } from '@quorate/api';
import { formatByteRate, formatPercent, formatRate } from '../shell/format.ts';

interface RateColumn {
  readonly title: string;
  readonly format: (value: number) => string;
}

/** Tells how the tables and the plots show each rate. */
export const rateColumns: Readonly<Record<keyof LoadRates, RateColumn>> = {
  requests: { title: 'Requests', format: formatRate },
  loopMs: { title: 'Event loop', format: (ms) => formatPercent(ms / 1_000) },
  readBytes: { title: 'Read', format: formatByteRate },
  writtenBytes: { title: 'Written', format: formatByteRate },
  errors: { title: 'Errors', format: formatRate },
};
