// Leaves the values of a restore in place, as a repository does, and checks that no later upgrade acts on them.
import assert from 'node:assert/strict';
import { valuesWithoutTls } from '../deploy/chart.ts';
import { until } from './control-plane.ts';
import { imageOf, type Namespace, recordingDeploy } from './namespace.ts';
import { step } from './step.ts';

const values = { ...valuesWithoutTls, image: imageOf('1'), backup: { enabled: true }, update: { stableSeconds: 1 } };
/** Returns the values with a restore of the first write. */
const restoring = (requestedAt = new Date().toISOString()) => ({
  ...values,
  recovery: { requestedAt, from: 'backup', moment: 2 },
});

export async function checkRequests(namespace: Namespace): Promise<void> {
  const { shell, kubectl, copyDeploy, setSecret, upgrade, startUpgrade } = namespace;
  const etcdctl = (...args: string[]) => namespace.etcdctlIn('quorate-0', ...args);
  const read = async () => (await etcdctl('get', 'key', '--print-value-only')).trim();

  /** Writes a key, and makes an unrelated change beside the values of a request. */
  async function upgradeLater(request: object, exitCode: number, log: RegExp): Promise<void> {
    const value = `later-${Date.now()}`;
    await etcdctl('put', 'key', value);
    const helm = startUpgrade('quorate', { ...request, jobs: { labels: { change: value } } });
    const exit = await helm.exited;
    assert.equal(await read(), value, 'the upgrade has restored the backup');
    assert.equal(exit, exitCode, helm.log);
    assert.match(await kubectl('logs', 'job/quorate-recover'), log);
  }

  await step('the chart of a preview build installs a member with a backup', async () => {
    await copyDeploy(recordingDeploy);
    await setSecret('join', { token: 'sixteen characters' });
    await upgrade('quorate', values);
    await etcdctl('put', 'key', 'first');
    const log = 'kubectl exec deployment/quorate-continuous-backup -- quorate backup log --from=/backup';
    await until('the backup', async () => {
      await etcdctl('put', 'following', '');
      return (await shell(log).catch(String)).includes('following');
    });
  });
  await step('a restore that was cancelled under that chart does not run under the present chart', async () => {
    const request = restoring();
    await cancelRestore(namespace, request);
    await copyDeploy();
    await upgradeLater(request, 1, /was refused: It was cancelled/);
  });
  await step('a restore that was cancelled under the present chart does not run at a later upgrade', async () => {
    const request = restoring();
    await cancelRestore(namespace, request);
    // Argo CD cannot read this ConfigMap, so the record of the job must be sufficient.
    await kubectl('delete', 'configmap', 'quorate-recovery-attempts');
    await upgradeLater(request, 1, /was refused: It was cancelled/);
  });
  await step('a restore whose job has never started does not run at a later upgrade', async () => {
    const request = restoring();
    assert.equal(await startUpgrade('quorate', { ...request, image: imageOf('typo') }, '--timeout=5s').exited, 1);
    await upgradeLater(request, 1, /came with an earlier upgrade/);
  });
  await step('an upgrade without the values succeeds', () => upgrade('quorate', values));
  const request = restoring('2100-01-01T00:00:00Z');
  await step('a new request runs once whatever its time is, and the StatefulSet shows it', async () => {
    await upgrade('quorate', request);
    assert.equal(await read(), 'first');
    const annotation = '--output=jsonpath={.metadata.annotations.quorate-recovery-request}';
    assert.equal(JSON.parse(await kubectl('get', 'statefulset/quorate', annotation)).moment, '2');
    await upgradeLater(request, 0, /has been carried out/);
  });
  await step('after an install with these values and without any record, an upgrade restores nothing', async () => {
    await shell('helm uninstall --wait --cascade=foreground quorate');
    await kubectl('delete', 'configmaps', 'quorate-recoveries', 'quorate-recovery-attempts');
    await upgrade('quorate', request);
    await upgradeLater(request, 0, /came with an install/);
  });
}

/** Cancels a restore that has stopped the member, by the advice of the chart. */
async function cancelRestore({ kubectl, startUpgrade, whenJobLogs, pods }: Namespace, request: object): Promise<void> {
  // The finalizer keeps the job from its next step.
  const setFinalizers = (...finalizers: string[]) =>
    kubectl('patch', 'pod/quorate-0', '--type=merge', `--patch=${JSON.stringify({ metadata: { finalizers } })}`);
  await setFinalizers('example.com/lab');
  const helm = startUpgrade('quorate', request);
  await whenJobLogs('quorate-recover', /Waiting for quorate-0 to stop/);
  await helm.stop();
  assert.equal(await startUpgrade('quorate', values).exited, 1);
  await whenJobLogs('quorate-prepare', /To cancel.*, delete its job, and scale the StatefulSet to 1\./);
  await kubectl('delete', 'job/quorate-recover', '--cascade=foreground');
  await kubectl('scale', 'statefulset/quorate', '--replicas=1');
  await setFinalizers();
  await until('the member', () => pods.get('quorate-0')?.isReady === true);
}
