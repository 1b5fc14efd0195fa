import { runAgreementSuite } from './agreement/suite.ts';
import { runLeaderSoak } from './autopilot/leader-soak.ts';
import { runAutopilotSoak } from './autopilot/soak.ts';
import { runAutopilotSuite } from './autopilot/suite.ts';
import { runBackupSoak } from './backup/soak/suite.ts';
import { runBackupSuite } from './backup/suite.ts';
import { runClientSuite } from './client/suite.ts';
import { runClientsSuite } from './clients/suite.ts';
import { runChaosSuite } from './cluster/chaos-suite.ts';
import { runMixedSuite } from './cluster/mixed-suite.ts';
import { runPartitionSuite } from './cluster/partition-suite.ts';
import { runDamageSuite } from './damage/suite.ts';
import { runDashboardSuite } from './dashboard/suite.ts';
import { runDeploySuite } from './deploy/suite.ts';
import { runEtcd3Suite } from './etcd3-client.ts';
import { runFlagsSuite } from './flags/suite.ts';
import { runFullDiskSuite } from './full-disk/suite.ts';
import { runGapsSuite } from './gaps/suite.ts';
import { runGatewaySuite } from './gateway/suite.ts';
import { runAuthSuite } from './grpc/auth-suite.ts';
import { runGrpcSuite } from './grpc/suite.ts';
import { runWatchSuite } from './grpc/watch-suite.ts';
import { runGuardsSuite } from './guards/suite.ts';
import { runKillSuite } from './kill/suite.ts';
import { runBackupKubernetesSuite, runKubernetesSuite } from './kubernetes/suite.ts';
import { runLeaseTimesSuite } from './lease-times/suite.ts';
import { runLockWaitersSuite } from './lock-waiters.ts';
import { runMaintenanceSuite } from './maintenance/suite.ts';
import { runMetricsSuite } from './metrics/suite.ts';
import { runMistakesSuite } from './mistakes/suite.ts';
import { runMonitoringSuite } from './monitoring/suite.ts';
import type { Options } from './options.ts';
import { runPowerCutsSuite } from './power-cuts/suite.ts';
import { runProductionSoak } from './production/soak/suite.ts';
import { runProductionSuite } from './production/suite.ts';
import { runProxySuite } from './proxy/proxy-suite.ts';
import { runReplicaSuite } from './replica/suite.ts';
import { runRobustnessSuite } from './robustness/suite.ts';
import { runStartSuite } from './start/suite.ts';
import { runEtcdctlSuite, runToolsSuite } from './steps/suite.ts';
import type { Report } from './support/report.ts';
import { runTlsSuite } from './tls/suite.ts';
import { runTracingSuite } from './tracing/suite.ts';
import { runTwinSuite } from './twin/suite.ts';
import { runUpstreamSuite } from './upstream/suite.ts';

interface Suite {
  readonly run: (options: Options, report: Report) => Promise<void>;
  /** The suite runs only when `--suite` names it. */
  readonly isSlow: boolean;
}

const byDefault = (run: Suite['run']): Suite => ({ run, isSlow: false });
const slow = (run: Suite['run']): Suite => ({ run, isSlow: true });

export const suites = {
  etcdctl: byDefault(runEtcdctlSuite),
  ctl: byDefault(runToolsSuite),
  grpc: byDefault(runGrpcSuite),
  watch: byDefault(runWatchSuite),
  auth: byDefault(runAuthSuite),
  gateway: byDefault(runGatewaySuite),
  metrics: byDefault(runMetricsSuite),
  etcd3: byDefault(runEtcd3Suite),
  clients: slow(runClientsSuite),
  'lock-waiters': slow(runLockWaitersSuite),
  client: slow(runClientSuite),
  proxy: byDefault(runProxySuite),
  flags: byDefault(runFlagsSuite),
  start: byDefault(runStartSuite),
  kill: slow(runKillSuite),
  damage: slow(runDamageSuite),
  'full-disk': slow(runFullDiskSuite),
  'power-cuts': slow(runPowerCutsSuite),
  mistakes: slow(runMistakesSuite),
  autopilot: slow(runAutopilotSuite),
  'autopilot-soak': slow(runAutopilotSoak),
  'leader-soak': slow(runLeaderSoak),
  backup: slow(runBackupSuite),
  'backup-soak': slow(runBackupSoak),
  gaps: slow(runGapsSuite),
  replica: slow(runReplicaSuite),
  chaos: byDefault(runChaosSuite),
  twin: slow(runTwinSuite),
  partition: byDefault(runPartitionSuite),
  mixed: byDefault(runMixedSuite),
  'lease-times': slow(runLeaseTimesSuite),
  agreement: slow(runAgreementSuite),
  guards: slow(runGuardsSuite),
  maintenance: byDefault(runMaintenanceSuite),
  tls: byDefault(runTlsSuite),
  tracing: byDefault(runTracingSuite),
  dashboard: slow(runDashboardSuite),
  production: slow(runProductionSuite),
  'production-soak': slow(runProductionSoak),
  monitoring: slow(runMonitoringSuite),
  deploy: slow(runDeploySuite),
  kubernetes: slow(runKubernetesSuite),
  'backup-kubernetes': slow(runBackupKubernetesSuite),
  upstream: slow(runUpstreamSuite),
  robustness: slow(runRobustnessSuite),
};

export type SuiteName = keyof typeof suites;
