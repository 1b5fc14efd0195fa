// Installs the chart as the release `etcd`, so that all names differ from those of the manifests.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { allValues, templateWords, valuesFlag, valuesWithoutTls } from '../deploy/chart.ts';
import { until } from './control-plane.ts';
import { imageOf, type Namespace } from './namespace.ts';
import { unusualNetwork } from './single-node.ts';
import { step } from './step.ts';

const enabled = { enabled: true };
const common = { image: imageOf('1'), update: { stableSeconds: 1 }, clusterDomain: unusualNetwork.domain };
const anyMember = /^etcd-quorate-/;

export async function checkInstalls(namespace: Namespace): Promise<void> {
  for (const check of [checkCertManager, checkWithoutTls, checkObjects]) await check(namespace);
}

async function uninstall({ site, kubectl }: Namespace): Promise<string> {
  await site.run('helm', 'uninstall', 'etcd');
  await kubectl('delete', 'jobs,pods', '--all');
  return kubectl('delete', 'persistentvolumeclaims', '--all', '--output=name');
}

async function checkObjects({ site, kubectl }: Namespace): Promise<void> {
  await step('kube-apiserver accepts the objects of all values, without an unknown field or a warning', async () => {
    // The record of the requests for a recovery outlasts an uninstall.
    await kubectl('delete', 'configmap', 'etcd-quorate-recovery-attempts');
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

async function checkCertManager(namespace: Namespace): Promise<void> {
  const { site, kubectl, upgrade, startUpgrade, setSecret, whenJobLogs, pods } = namespace;
  const etcdctl = (...args: string[]) => namespace.etcdctlIn('etcd-quorate-0', ...args);
  const rootPassword = `r00t $HOME "'ä`;
  const values = {
    ...common,
    tls: { certManager: enabled },
    auth: { ...enabled, rootPassword: { secretName: 'root' } },
    backup: enabled,
    snapshots: enabled,
    monitoring: allValues.monitoring,
  };
  await step(
    'a corrected image repairs an install with --wait, cert-manager, users, backups and monitoring',
    async () => {
      await setSecret('root', { password: `${rootPassword}\r\n` });
      assert.equal(
        await startUpgrade('etcd', { ...values, image: imageOf('typo') }, '--wait', '--timeout=20s').exited,
        1,
      );
      const notes = await upgrade('etcd', values, '--wait');
      assert.match(notes, /https:\/\/etcd-quorate.\w+.svc:2379.*the issuer etcd-quorate-client-ca/s);
      await assert.rejects(etcdctl('put', 'key', 'value'), /permission denied/);
      await etcdctl(`--user=root:${rootPassword}`, 'put', 'key', 'value');
      assert.match(
        await etcdctl(`--user=root:${rootPassword}`, 'endpoint', 'status', '--cluster'),
        /svc.corp.example:2379/,
      );
      const objects = await kubectl(
        'get',
        'servicemonitors,prometheusrules,configmaps',
        '--selector=release=prometheus',
        '--output=name',
      );
      assert.equal(objects.trim().split('\n').length, 3);
      const manifests = await site.run('helm', 'get', 'all', 'etcd');
      assert.ok(!manifests.includes('r00t'), 'the release contains the password');
    },
  );
  await step('the continuous backup saves a key, and the CronJob saves a snapshot', async () => {
    const words = ['deployment/etcd-quorate-continuous-backup', '--', 'quorate', 'backup', 'export', '--from=/backup'];
    const exported = () => kubectl('exec', ...words, '--temp-dir=/dev/shm').catch(() => '');
    await until('the key in the backup', async () => (await exported()).includes('"value"'));
    await kubectl('create', 'job', 'snapshot', '--from=cronjob/etcd-quorate-backup');
    await kubectl('wait', '--for=condition=Complete', 'job/snapshot', '--timeout=2m');
  });
  await step('a wrong cluster domain fails the upgrade before any change', async () => {
    assert.equal(await startUpgrade('etcd', { ...values, clusterDomain: 'cluster.local' }).exited, 1);
    await whenJobLogs('etcd-quorate-prepare', /Set clusterDomain=corp.example/);
  });
  await step('an issuer that the members do not trust stops no member', async () => {
    const tls = { certManager: { ...enabled, issuerRef: { name: 'etcd-quorate-peer-ca' } } };
    const stops = await pods.stopsOf(anyMember, async () => {
      const helm = startUpgrade('etcd', { ...values, tls });
      await whenJobLogs('etcd-quorate-update', /Waiting after an error: .*certificate/);
      await helm.stop();
    });
    assert.deepEqual(stops, []);
  });
  await step('an uninstall keeps all volumes', async () => {
    assert.equal((await uninstall(namespace)).trim().split('\n').length, 5);
  });
}

async function checkWithoutTls(namespace: Namespace): Promise<void> {
  const { upgrade, startUpgrade, setSecret, pods } = namespace;
  const etcdctl = (...args: string[]) => namespace.etcdctlIn('etcd-quorate-0', ...args);
  const values = { ...valuesWithoutTls, ...common, clusterDomain: 'cluster.local', backup: enabled };
  await step('an upgrade repairs a single member without TLS that has never started', async () => {
    await setSecret('join', { token: 'sixteen characters' });
    const helm = startUpgrade('etcd', { ...values, env: { ETCD_SNAPSHOT_COUNT: 'many' } }, '--no-hooks');
    assert.equal(await helm.exited, 0, helm.log);
    await until('a restart', () => Number(pods.get('etcd-quorate-0')?.restarts) > 0);
    assert.match(await upgrade('etcd', values), /WARNING: Without TLS/);
    await etcdctl('put', 'key', 'value');
  });
  await step('the first NetworkPolicy of an open cluster needs a list of the clients', async () => {
    await namespace.kubectl('delete', 'networkpolicy', 'etcd-quorate');
    const helm = startUpgrade('etcd', values);
    assert.equal(await helm.exited, 1);
    assert.match(helm.log, /would cut off the clients/);
    await upgrade('etcd', { ...values, networkPolicy: { clients: [{ namespaceSelector: {} }] } });
  });
  await step('the single member grows to three members', async () => {
    assert.deepEqual(await pods.stopsOf(anyMember, () => upgrade('etcd', { ...values, replicas: 3 })), [
      'etcd-quorate-0',
    ]);
    assert.equal((await etcdctl('member', 'list')).match(/started.*svc.corp.example:2379, false/g)?.length, 3);
  });
  await step('three members shrink to one, which has the keys', async () => {
    await upgrade('etcd', values);
    assert.equal(await etcdctl('get', 'key'), 'key\nvalue\n');
  });
  await step('the single member returns to a revision of its backup', async () => {
    await etcdctl('put', 'key', 'wrong');
    await upgrade(
      'etcd',
      { ...values, recovery: { requestedAt: new Date().toISOString(), from: 'backup', moment: 2 } },
      '--wait',
    );
    assert.equal(await etcdctl('get', 'key'), 'key\nvalue\n');
    await uninstall(namespace);
  });
}
