// Checks the rules of the manifests that their schemas do not express. scripts/kubernetes/controllers.mjs shows their
// effect in Kubernetes.
import assert from 'node:assert/strict';
import { manifestFiles, manifests, podTemplateOf } from './settings.mjs';

/** The continuous backup may need this long after SIGTERM to save its last changes. */
const backupStopSecondsMax = 25;

const documents = manifestFiles.flatMap(manifests);

/** @param {string} kind */
const allOf = (kind) => documents.filter((document) => document.kind === kind);

/** Checks the fields that the level "restricted" demands, and that a pod lacks by default. */
export function checkPodSecurity() {
  for (const workload of ['StatefulSet', 'Deployment', 'CronJob'].flatMap(allOf)) {
    const { securityContext: ofPod, containers, initContainers = [] } = podTemplateOf(workload).spec;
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

export function checkUpdateRules() {
  const [{ spec }] = allOf('StatefulSet');
  assert.equal(spec.podManagementPolicy, 'Parallel', 'the policy of an existing StatefulSet cannot change');
  assert.equal(spec.updateStrategy?.type, 'OnDelete', 'a rolling update deletes a member while another one is down');
  assert.equal(spec.updateStrategy.rollingUpdate, null, 'an existing StatefulSet has this field, and must lose it');
  const [budget] = allOf('PodDisruptionBudget');
  assert.deepEqual(budget.spec, { maxUnavailable: 1, selector: spec.selector });
}

export function checkMetricsServices() {
  for (const workload of ['StatefulSet', 'Deployment'].flatMap(allOf)) {
    const { metadata, spec: pod } = podTemplateOf(workload);
    const { containerPort } = pod.containers[0].ports.find((/** @type {any} */ { name }) => name === 'metrics');
    const service = allOf('Service').find(
      ({ spec }) =>
        spec.selector.app === metadata.labels.app &&
        spec.ports.some((/** @type {any} */ { port }) => port === containerPort),
    );
    assert.ok(service, `no service has the metrics of ${workload.metadata.name}`);
    assert.ok(service.spec.publishNotReadyAddresses, 'the metrics matter most while a pod is not ready');
    // Prometheus names a job after its service, and etcd's rules take each target of a job `.*etcd.*` for a member.
    assert.equal(service.metadata.name.includes('etcd'), workload.kind === 'StatefulSet');
  }
}

export function checkBackupLifecycle() {
  const { containers, terminationGracePeriodSeconds = 30 } = podTemplateOf(allOf('Deployment')[0]).spec;
  const [{ livenessProbe, startupProbe }] = containers;
  assert.equal(livenessProbe ?? startupProbe, undefined, 'a restart does not cure what /health reports');
  assert.ok(terminationGracePeriodSeconds >= 2 * backupStopSecondsMax, 'the job needs time to save its last changes');
}
