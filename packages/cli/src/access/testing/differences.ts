// These are all the cells in which a server does not return the result of the table.
import type { Difference } from './run-table.ts';

const unknownLoad: Difference = { rows: /^Load\./, result: 'Unimplemented: unknown service quorate.Load' };

/** etcd ends a refused Observe without an error, while Quorate tells the caller why it gets no leader. */
const silentObserve: Difference = {
  rows: /^Election\.Observe/,
  callers: ['nobody', 'forger', 'writer', 'other'],
  result: 'no response',
};

/** Only Quorate has the service `quorate.Load` (docs/spec/semantics.md#small-differences-from-etcd). */
export const ofEtcd: readonly Difference[] = [unknownLoad, silentObserve];
export const ofEtcdByJson: readonly Difference[] = [{ ...unknownLoad, result: 'NotFound: Not Found' }, silentObserve];

/** Like the proxy of etcd, the proxy does not forward these methods. */
export const ofProxy: readonly Difference[] = [
  unknownLoad,
  { rows: /^Health\./, result: 'Unimplemented: unknown service grpc.health.v1.Health' },
  { rows: /^Cluster\.MemberPromote/, result: 'Unknown: not implemented' },
];
