// These are all the cells in which a server does not return the result of the table.
import type { Difference } from './run-table.ts';

/** Only a member of Quorate has this service (docs/spec/semantics.md#small-differences-from-etcd). */
const unknownLoad: Difference = { rows: /^Load\./, result: 'Unimplemented: unknown service quorate.Load' };

/** etcd ends a refused Observe without an error, while Quorate tells the caller why it gets no leader. */
const silentObserve: Difference = {
  rows: /^Election\.Observe/,
  callers: ['nobody', 'forger', 'writer', 'other', 'former'],
  result: 'no response',
};

/** etcd has no limit for the requests that it proposes and then refuses (docs/spec/overload.md#requests). */
const loggedRefusals: Difference = { rows: / a long (value|name)$/, isLogged: true };

export const ofEtcd: readonly Difference[] = [unknownLoad, silentObserve, loggedRefusals];
export const ofEtcdByJson: readonly Difference[] = [
  { ...unknownLoad, result: 'NotFound: Not Found' },
  silentObserve,
  loggedRefusals,
];

/** Like the proxy of etcd, the proxy does not forward these methods. */
export const ofProxy: readonly Difference[] = [
  unknownLoad,
  { rows: /^Health\./, result: 'Unimplemented: unknown service grpc.health.v1.Health' },
  { rows: /^Cluster\.MemberPromote/, result: 'Unknown: not implemented' },
];
