import type { Counter } from '@quorate/base';

/** etcd's counters of message bytes. */
export interface ByteCounters {
  readonly received: Counter;
  readonly sent: Counter;
}
