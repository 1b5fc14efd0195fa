import type { Clock, Disk, Logger, Metrics, Random } from '@quorate/base';
import type { AuthStore, Cluster, Lessor } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';

interface Observers {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/**
 * The settings of the member whose files are repaired. A replay must write what the member would write, so the member
 * supplies the functions with which it opens its own stores.
 */
export interface RepairConfig {
  readonly learnersMax: number;
  openDatabase(
    deps: Observers & { readonly disk: Disk; readonly clock: Clock; readonly random: Random; onFatal(): void },
    path: string,
    file?: { readonly readOnly: boolean },
  ): Promise<Backend>;
  /** Makes a database save its checksums. */
  protectDatabase(backend: Backend): void;
  openLessor(deps: Observers, cluster: Cluster, backend: Backend): Lessor;
  openAuth(
    deps: Observers & { readonly passwords: { hashNow(password: string): string } },
    cluster: Cluster,
    leases: Lessor,
    backend: Backend,
  ): AuthStore;
}
