// Lists the scenarios of tests/robustness in the version of go/upstream/go.mod, because a Go test program cannot list
// its subtests.

const exploratory = (traffic: string, size: number) => `TestRobustnessExploratory/${traffic}/ClusterOfSize${size}`;
/** etcd names a regression scenario after the report in its own tracker. */
const regression = (report: number) => `TestRobustnessRegression/Issue${report}`;

const traffics = ['EtcdHighTraffic', 'EtcdTrafficDeleteLeases', 'KubernetesHighTraffic', 'KubernetesLowTraffic'];

/** The fault of these scenarios is a failpoint inside etcd's code. */
export const gofailScenarios = [14370, 14685, 17529, 17780, 18089, 19179].map(regression);

export const scenarios = [
  ...[1, 3].flatMap((size) => traffics.map((traffic) => exploratory(traffic, size))),
  ...[13766, 15220, 15271, 20221].map(regression),
];

/**
 * These scenarios restart members. Those that block a member until it needs a snapshot are left out, because they need
 * an idle machine.
 */
export const quickScenarios = [exploratory('KubernetesHighTraffic', 1), regression(13766), regression(15220)];
