import { metricsOf, type Reading, statusOf } from '@quorate/doctor';

/** Describes how far a history of the cluster has come. */
export interface HistoryMark {
  readonly clusterId: bigint | undefined;
  /** Only Quorate has an instance id. A restored etcd keeps its cluster id, but its log begins anew. */
  readonly instance: string | undefined;
  readonly appliedIndex: number;
  readonly revision: number;
}

export const markOf = (reading: Reading): HistoryMark => ({
  clusterId: statusOf(reading)?.clusterId,
  instance: metricsOf(reading)?.instance,
  appliedIndex: reading.appliedIndex,
  revision: reading.revision,
});

const agree = <Id>(one: Id | undefined, other: Id | undefined): boolean => (one ?? other) === (other ?? one);
/** A missing metric reads as 0. */
const hasFallen = (known: number, next: number): boolean => next > 0 && next < known;

/** Tells whether a member with the mark `next` has all that `known` describes. A member that lags does not. */
export const continues = (known: HistoryMark, next: HistoryMark): boolean =>
  agree(known.clusterId, next.clusterId) &&
  agree(known.instance, next.instance) &&
  !hasFallen(known.appliedIndex, next.appliedIndex) &&
  !hasFallen(known.revision, next.revision);

/** Keeps the ids that a later reading lacks. */
export const advance = (known: HistoryMark | undefined, next: HistoryMark): HistoryMark => ({
  ...next,
  clusterId: next.clusterId ?? known?.clusterId,
  instance: next.instance ?? known?.instance,
});
