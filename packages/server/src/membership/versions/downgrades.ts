import { type ErrorSymbol, errors, mayHaveDifference, membershippb } from '@quorate/api';
import type { Logger } from '@quorate/base';
import { readBarrier } from '@quorate/replica/core';
import type { Cluster } from '@quorate/state-machine';
import type { LinearizableReads } from '../../replica/member-replica.ts';
import { type Proposals, proposeRequest, RequestField } from '../../replica/proposals.ts';
import { previousMinorVersion, withoutPatch } from './cluster-version.ts';

export interface DowngradesDeps {
  readonly cluster: Pick<Cluster, 'version' | 'downgrade'>;
  readonly proposals: Proposals;
  readonly reads: Pick<LinearizableReads, 'linearizableRead'>;
  readonly logger: Logger;
}

/**
 * Validates, enables and cancels a downgrade of the cluster by one minor version. After it is enabled, the leader
 * lowers the cluster version (`version-monitor.ts`) and each member the version of its database (`storage-version.ts`).
 * It ends when all members run the target version.
 */
export class Downgrades {
  private readonly deps: DowngradesDeps;

  constructor(deps: DowngradesDeps) {
    this.deps = deps;
  }

  /** Resolves with the error if the cluster cannot be downgraded to the version. */
  async validate(version: string): Promise<ErrorSymbol | undefined> {
    const { cluster } = this.deps;
    const target = targetOf(version);
    if (target === undefined) return 'ErrGRPCWrongDowngradeVersionFormat';
    if (cluster.version === undefined) return 'ErrGRPCClusterVersionUnavailable';
    const readError = await readBarrier(this.deps.reads);
    if (readError !== undefined) return readError;
    if (previousMinorVersion(cluster.version) !== target) return 'ErrGRPCInvalidDowngradeTargetVersion';
    // Members of 3.4 and 3.5 would stop, and would not start again.
    if (mayHaveDifference(cluster.version, 'downgrade')) return 'ErrGRPCInvalidDowngradeTargetVersion';
    return cluster.downgrade.isEnabled ? 'ErrGRPCDowngradeInProcess' : undefined;
  }

  async enable(version: string): Promise<ErrorSymbol | undefined> {
    const error = (await this.validate(version)) ?? (await this.propose(true, targetOf(version) as string));
    if (error !== undefined) this.deps.logger.warn('reject downgrade request', { error: errors[error].message });
    return error;
  }

  /** Cancels the downgrade. As in etcd it also resolves when there is none, or when reading the state fails. */
  async cancel(): Promise<void> {
    const readError = await readBarrier(this.deps.reads);
    const { isEnabled } = this.deps.cluster.downgrade;
    const failure = readError ?? (isEnabled ? await this.propose(false, '') : 'ErrGRPCNoInflightDowngrade');
    if (failure !== undefined) this.deps.logger.warn('failed to cancel downgrade', { error: errors[failure].message });
  }

  private propose(enabled: boolean, ver: string): Promise<ErrorSymbol | undefined> {
    const request = membershippb.DowngradeInfoSetRequest.create({ enabled, ver });
    const bytes = membershippb.DowngradeInfoSetRequest.encode(request);
    return proposeRequest(this.deps.proposals, RequestField.downgradeInfoSet, bytes);
  }
}

/** Returns `3.6.0` for `3.6` and `3.6.1`; undefined for an invalid version. */
function targetOf(version: string): string | undefined {
  return /^\d+\.\d+(?:\.\d+(?:[-+].*)?)?$/.test(version) ? withoutPatch(version) : undefined;
}
