import { concatBytes, silentLogger } from '@quorate/base';
import { type FailureName, failureNames } from '../outcomes.ts';
import type { ProposerDeps } from '../proposer.ts';
import { noReplicaMetrics } from '../replica-metrics.ts';
import { RequestIds } from '../request-ids.ts';

/** Its entries are one byte longer than their requests. */
export const proposerDeps = (): ProposerDeps<FailureName, never> => ({
  clock: { nowMs: () => 0 },
  logger: silentLogger,
  metrics: noReplicaMetrics,
  ids: new RequestIds(1n, 0),
  encoder: { encode: (kind, request) => concatBytes([Uint8Array.of(kind), request]) },
  failures: failureNames,
});
