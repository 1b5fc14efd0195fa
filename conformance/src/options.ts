import type { ClientVersion, ServerKind, ToolVersion } from '@quorate/harness';

export interface Options {
  readonly serverUnderTest: ServerKind;
  readonly reference: ServerKind;
  readonly clients: readonly ClientVersion[];
  /** The tools that the suite `upstream` uses. */
  readonly tools: ToolVersion;
  /** The delay until the DNS of the suite `kubernetes` knows a new pod. */
  readonly dnsSeconds: number;
  /** Runs only the step files or groups whose name contains this text. */
  readonly filter: string;
  readonly verbose: boolean;
  readonly keep: boolean;
  /** Runs only the tests of the suites that CI runs in a short form. */
  readonly quick: boolean;
  readonly seed: number;
  readonly operations: number;
  readonly rounds: number;
  /** The number of faults in the suite `twin`. */
  readonly faults: number;
  /** The suite `damage` runs the real etcd after one of this many damages. 0 means never. */
  readonly etcdEvery: number;
  readonly autopilotSoak: Readonly<Record<'faultMs' | 'liveBytes' | 'quotaBytes' | 'quotas', number>>;
  readonly backupSoak: { readonly seconds: number; readonly revisions: number; readonly encrypt: boolean };
  /** The paths that the flags `--etcd`, `--server` and `--seaweedfs` name. */
  readonly programs: Readonly<Record<'etcd' | 'server' | 'seaweedfs', string | undefined>>;
  readonly megabytes: number;
  /** The duration of the cluster suites; 0 selects their quick form. */
  readonly minutes: number;
  /** The memory cap of the member in the suite `guards`. */
  readonly memoryBytes: number;
  readonly mayUseCgroup: boolean;
  readonly openWith: readonly ServerKind[];
  /** Without the flag, the suite `agreement` has its own list, and other suites use {@link mixedKindsOf}. */
  readonly mixWith: readonly ServerKind[] | undefined;
  /** The only fault that the suite `robustness` injects. */
  readonly fault: string | undefined;
  /** The command of an earlier release, which the suites `autopilot` and `backup` upgrade from. */
  readonly previous: string | undefined;
}

/**
 * Returns the references. With the newest etcd, the oldest supported version is a reference too, in suites that know
 * its expected differences.
 */
export function referencesOf({ reference }: Options): readonly ServerKind[] {
  return reference === 'etcd37' ? ['etcd37', 'etcd34'] : [reference];
}

export function mixedKindsOf({ mixWith }: Options): readonly ServerKind[] {
  return mixWith ?? ['etcd34', 'etcd35', 'etcd37'];
}
