// Installs the chart as the release `etcd`, so that all names differ from those of the manifests.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import { allValues, templateWords, valuesFlag, valuesWithoutTls } from '../deploy/chart.ts';
import type { ChartCluster } from './chart-cluster.ts';
import { until } from './control-plane.ts';
import { step } from './step.ts';

const quorate = join(repositoryDir, 'bin', 'quorate');
const enabled = { enabled: true };
const update = { stableSeconds: 1 };
const anyMember = /^etcd-quorate-/;

async function uninstall({ site, kubectl }: ChartCluster): Promise<string> {
  await site.run('helm', 'uninstall', 'etcd');
  await kubectl('delete', 'jobs,pods,configmaps', '--all');
  return kubectl('delete', 'persistentvolumeclaims', '--all', '--output=name');
}

export async function checkObjects({ site, kubectl }: ChartCluster): Promise<void> {
  await step('kube-apiserver accepts the objects of all values, without an unknown field or a warning', async () => {
    for (const values of [allValues, { ...valuesWithoutTls, backup: { ...enabled, to: 's3://backups' } }]) {
      writeFileSync(site.path('objects.yaml'), await site.run('helm', ...templateWords(), valuesFlag(site, values)));
      await kubectl(
        'create',
        '--dry-run=server',
        '--validate=strict',
        '--warnings-as-errors',
        '--filename=objects.yaml',
      );
    }
  });
}

export async function checkCertManager(cluster: ChartCluster): Promise<void> {
  const { site, kubectl, upgrade, startUpgrade, setSecret, whenJobLogs, stopsOf } = cluster;
  const etcdctl = (...args: string[]) => cluster.etcdctlIn('etcd-quorate-0', ...args);
  const rootPassword = `r00t $HOME "'ä`;
  const values = {
    image: { repository: 'quorate' },
    update,
    tls: { certManager: enabled },
    auth: { ...enabled, rootPassword: { secretName: 'root' } },
    backup: enabled,
    snapshots: enabled,
    monitoring: allValues.monitoring,
  };
  await step('one install with --wait has cert-manager, users, both backups and the monitoring', async () => {
    await setSecret('root', { password: `${rootPassword}\r\n` });
    const notes = await upgrade('etcd', values, '--wait');
    assert.match(notes, /https:\/\/etcd-quorate.default.svc:2379.*the issuer etcd-quorate-client-ca/s);
    await assert.rejects(etcdctl('put', 'key', 'value'), /permission denied/);
    await etcdctl(`--user=root:${rootPassword}`, 'put', 'key', 'value');
    const objects = await kubectl(
      'get',
      'servicemonitors,prometheusrules,configmaps',
      '--selector=release=prometheus',
      '--output=name',
    );
    assert.equal(objects.trim().split('\n').length, 3);
    const manifests = await site.run('helm', 'get', 'all', 'etcd');
    assert.ok(!manifests.includes('r00t'), 'the release contains the password');
  });
  await step('the continuous backup saves a key, and the CronJob saves a snapshot', async () => {
    const claim = await kubectl(
      'get',
      'persistentvolumeclaim',
      'etcd-quorate-continuous-backup',
      '--output=jsonpath={.metadata.uid}',
    );
    const exported = () => site.run(quorate, 'backup', 'export', `--from=volumes/${claim}`).catch(() => '');
    await until('the key in the backup', async () => (await exported()).includes('"value"'));
    await kubectl('create', 'job', 'snapshot', '--from=cronjob/etcd-quorate-backup');
    await kubectl('wait', '--for=condition=Complete', 'job/snapshot', '--timeout=2m');
  });
  await step('an issuer that the members do not trust stops no member', async () => {
    const tls = { certManager: { ...enabled, issuerRef: { name: 'etcd-quorate-peer-ca' } } };
    const stops = await stopsOf(anyMember, async () => {
      const helm = startUpgrade('etcd', { ...values, tls });
      await whenJobLogs(/Waiting after an error: .*certificate/);
      await helm.stop();
    });
    assert.deepEqual(stops, []);
  });
  await step('an uninstall keeps all volumes', async () => {
    assert.equal((await uninstall(cluster)).trim().split('\n').length, 5);
  });
}

export async function checkWithoutTls(cluster: ChartCluster): Promise<void> {
  const { kubelet, upgrade, startUpgrade, setSecret, whenJobLogs, stopsOf } = cluster;
  const etcdctl = (...args: string[]) => cluster.etcdctlIn('etcd-quorate-0', ...args);
  const values = { ...valuesWithoutTls, update };
  await step('an upgrade repairs a single member without TLS that has never started', async () => {
    await setSecret('join', { token: 'sixteen characters' });
    const helm = startUpgrade('etcd', { ...values, env: { ETCD_SNAPSHOT_COUNT: 'many' } }, '--no-hooks');
    assert.equal(await helm.exited, 0, helm.log);
    await until('a restart', () => kubelet.present().some(({ restarts }) => restarts.length > 0));
    assert.match(await upgrade('etcd', values), /WARNING: Without TLS/);
    await etcdctl('put', 'key', 'value');
  });
  await step('the single member grows to three members', async () => {
    assert.deepEqual(await stopsOf(anyMember, () => upgrade('etcd', { ...values, replicas: 3 })), ['etcd-quorate-0']);
    assert.equal((await etcdctl('member', 'list')).match(/started.*false/g)?.length, 3);
  });
  await step('three members shrink to one, which has the keys', async () => {
    await Promise.all([upgrade('etcd', values), whenJobLogs(/Removed the member etcd-quorate-2.*quorate-1/s)]);
    assert.equal(await etcdctl('get', 'key'), 'key\nvalue\n');
    await uninstall(cluster);
  });
}
