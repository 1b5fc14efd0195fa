import type { PackageName } from './test-programs.ts';

interface Exclusion {
  readonly tests: readonly string[];
  readonly reason: string;
}

/** Tests that do not apply to Quorate, with the reason. */
const excluded: Readonly<Record<PackageName, readonly Exclusion[]>> = {
  e2e: [
    {
      tests: [
        'TestCtlV3ConsistentMemberList',
        'TestDefragNoSpace',
        'TestFailoverOnDefrag',
        'TestIssue20271',
        'TestLeaseRevokeDuringRenew',
        'TestLeaseRevoke_ClientSwitchToOtherMember',
        'TestLeaseRevoke_IgnoreOldLeader',
        'TestRecoverSnapshotBackend',
        'TestReproduce17780',
        'TestReproduce19406',
        'TestResumeCompactionOnTombstone',
        'TestSnapDBDirSyncErrorRecovery',
        'TestSnapDBReceiveCrashWindow',
      ],
      reason: 'uses gofail failpoints, which are compiled into a special build of etcd',
    },
    {
      tests: ['TestEtcdExampleConfig'],
      reason: "reads a file of etcd's repository that no Go module contains",
    },
    {
      tests: ['TestV2DeprecationNotYet'],
      reason: 'expects that the default of etcd 3.5 for --v2-deprecation ends the start; Quorate accepts old flags',
    },
    {
      tests: ['TestBreakConsistentIndexNewerThanSnapshot'],
      reason: 'expects that a database older than the last snapshot ends the start; Quorate heals it from the log',
    },
    {
      tests: ['TestEtcdPeerCNAuth', 'TestEtcdPeerMultiCNAuth'],
      reason: 'waits for a TLS alert, which Node.js cannot send; the suite `tls` checks that the peer is rejected',
    },
    {
      tests: ['TestEtcdPeerLocalAddr'],
      reason: 'needs a network interface with a route to the internet',
    },
    {
      tests: ['TestNoMetricsMissing'],
      reason: 'requires metrics of the Go runtime; the suite `metrics` compares all others',
    },
  ],
  common: [
    {
      tests: ['TestAuthority'],
      reason: "reads the authority from the debug log of Go's HTTP/2 library",
    },
  ],
};

export function findExclusionReason(packageName: PackageName, test: string): string | undefined {
  return excluded[packageName].find(({ tests }) => tests.includes(test))?.reason;
}

/** The tests that CI runs. They take one or two minutes and cover every kind. */
export const quickTests: readonly string[] = [
  'TestAuthTxn',
  'TestConnectionMultiplexing',
  'TestCtlV3Elect',
  'TestCtlV3GetFormat',
  'TestCtlV3LockWithCmd',
  'TestCtlV3SnapshotStatusBeforeRestore',
  'TestCtlV3Watch',
  'TestCurlV3KVTxn',
  'TestCurlV3MaintenanceMoveleader',
  'TestEndpointStatus',
  'TestEtcdPeerNameAuth',
  'TestGateway',
  'TestReleaseUpgradeWithRestart',
  'TestServerJsonLogging',
];
