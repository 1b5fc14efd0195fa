// Checks the rules of the manifests that their schemas do not express. The suite `kubernetes` shows their effect.
import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { Page } from '../lab/page.ts';
import { allOf, expandContainer, firstOf, podOf, portOf, readDeployFile } from './settings.ts';

/** The continuous backup may need this long after SIGTERM to save its last changes. */
const backupStopSecondsMax = 25;
/** docs/deployment.md promises this time to a member with many keys. */
const startMinutesMax = 30;

/** Checks the fields that the level "restricted" demands, and that a pod lacks by default. */
export function checkPodSecurity(): void {
  for (const workload of [...allOf('StatefulSet'), ...allOf('Deployment'), ...allOf('CronJob')]) {
    const { securityContext: ofPod, containers, initContainers = [] } = podOf(workload);
    for (const container of [...containers, ...initContainers]) {
      const context = { ...ofPod, ...container.securityContext };
      assert.deepEqual(
        [context.runAsNonRoot, context.allowPrivilegeEscalation, context.capabilities, context.seccompProfile],
        [true, false, { drop: ['ALL'] }, { type: 'RuntimeDefault' }],
        `the ${workload.kind} ${workload.metadata.name} fails the Pod Security level "restricted"`,
      );
    }
  }
}

/** The image serves everyone who reaches it, and Docker publishes a port without a host on all addresses. */
export function checkPublishedPorts(): void {
  const { services } = parse(readDeployFile('compose.yaml'), { merge: true });
  const ofCompose = Object.values<{ ports?: string[] }>(services).flatMap(({ ports = [] }) => ports);
  const ofCommands = [readDeployFile('Dockerfile'), new Page('deployment').take('A container')].flatMap(
    (text) => text.match(/(?<=docker run .*(--publish|-p)[ =])\S+/g) ?? [],
  );
  assert.deepEqual([...ofCompose, ...ofCommands], Array(3).fill('127.0.0.1:2379:2379'));
}

export function checkUpdateRules(): void {
  const { podManagementPolicy, updateStrategy, selector } = firstOf('StatefulSet').spec;
  assert.equal(podManagementPolicy, 'Parallel', 'the policy of an existing StatefulSet cannot change');
  // A rolling update deletes a member while another member is down. The null removes it from an existing StatefulSet.
  assert.deepEqual(updateStrategy, { type: 'OnDelete', rollingUpdate: null });
  assert.deepEqual(firstOf('PodDisruptionBudget').spec, { maxUnavailable: 1, selector });
}

/** Kubernetes refuses a change of most of these fields, and a change of the others loses the data or the members. */
export function checkFixedFields(): void {
  const claim = (storage: string) => ({ accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } });
  const [set, backup] = [firstOf('StatefulSet'), firstOf('Deployment')];
  const { ETCD_DATA_DIR, ETCD_INITIAL_ADVERTISE_PEER_URLS } = expandContainer(
    podOf(set).containers[0],
    'POD',
    '',
  ).environment;
  assert.deepEqual(
    [set.metadata.name, set.spec.serviceName, set.spec.selector, ETCD_DATA_DIR, ETCD_INITIAL_ADVERTISE_PEER_URLS],
    [
      'quorate',
      'quorate-members',
      { matchLabels: { app: 'quorate' } },
      '/var/lib/quorate/data',
      'https://POD.quorate-members:2380',
    ],
  );
  assert.deepEqual(set.spec.volumeClaimTemplates, [{ metadata: { name: 'data' }, spec: claim('10Gi') }]);
  assert.deepEqual(backup.spec.selector, { matchLabels: { app: 'quorate-continuous-backup' } });
  assert.deepEqual(
    Object.fromEntries(allOf('PersistentVolumeClaim').map(({ metadata, spec }) => [metadata.name, spec])),
    {
      'quorate-backup': claim('50Gi'),
      'quorate-continuous-backup': claim('100Gi'),
    },
  );
}

export function checkMetricsServices(): void {
  for (const { kind, metadata, spec } of [...allOf('StatefulSet'), ...allOf('Deployment')]) {
    const metricsPort = portOf(spec.template.spec.containers[0], 'metrics');
    const service = allOf('Service')
      .filter(({ spec: { selector } }) => selector.app === spec.template.metadata.labels.app)
      .find(({ spec: { ports } }) => ports.some(({ port }) => port === metricsPort));
    assert.ok(service, `no service has the metrics of ${metadata.name}`);
    assert.ok(service.spec.publishNotReadyAddresses, 'the metrics matter most while a pod is not ready');
    // Prometheus names a job after its service, and etcd's rules take each target of a job `.*etcd.*` for a member.
    assert.equal(service.metadata.name.includes('etcd'), kind === 'StatefulSet');
  }
}

export function checkLongStart(): void {
  const { periodSeconds = 0, failureThreshold = 0 } = podOf(firstOf('StatefulSet')).containers[0].startupProbe ?? {};
  assert.ok(periodSeconds * failureThreshold >= 60 * startMinutesMax, 'the kubelet kills a member that still starts');
  const startPeriodMinutes = Number(/^HEALTHCHECK .*--start-period=(\d+)m /m.exec(readDeployFile('Dockerfile'))?.[1]);
  assert.ok(startPeriodMinutes >= startMinutesMax, 'Docker reports a member that still starts as unhealthy');
  assert.doesNotMatch(readDeployFile('compose.yaml'), /healthcheck:/, 'Compose must use the check of the image');
  assert.match(readDeployFile('quorate.service'), /^TimeoutStartSec=infinity$/m);
}

export function checkBackupLifecycle(): void {
  const { containers, terminationGracePeriodSeconds = 30 } = podOf(firstOf('Deployment'));
  const [{ livenessProbe, startupProbe }] = containers;
  assert.equal(livenessProbe ?? startupProbe, undefined, 'a restart does not cure what /health reports');
  assert.ok(terminationGracePeriodSeconds >= 2 * backupStopSecondsMax, 'the job needs time to save its last changes');
}
