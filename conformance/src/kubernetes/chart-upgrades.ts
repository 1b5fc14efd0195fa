// Takes one cluster from the manifests that were written by hand, through those of the chart, to releases of Helm.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { repositoryDir } from '@quorate/harness';
import { deployFile, manifestFiles } from '../deploy/settings.ts';
import type { ChartCluster } from './chart-cluster.ts';
import { until } from './control-plane.ts';
import { step } from './step.ts';

const firstThree = /^quorate-[012]$/;
const allThree = ['quorate-0', 'quorate-1', 'quorate-2'];
const enabled = { enabled: true };
const image = (tag: string) => ({ repository: 'quorate', tag });
const plain = {
  image: image(''),
  tls: { secretName: 'quorate-tls' },
  backup: enabled,
  snapshots: enabled,
  update: { stableSeconds: 1 },
};
const rootPassword = { secretName: 'root' };
const auth = { ...enabled, rootPassword };

const etcdctl = ({ etcdctlIn }: ChartCluster, ...args: string[]) => etcdctlIn('quorate-0', ...args);

export async function checkUpgrades(cluster: ChartCluster): Promise<void> {
  await checkAdoption(cluster);
  const members = await etcdctl(cluster, 'member', 'list');
  await checkUsers(cluster);
  await checkFailures(cluster);
  await checkReplicas(cluster);
  assert.equal(await etcdctl(cluster, '--user=root:secret', 'member', 'list'), members);
  assert.equal(await etcdctl(cluster, '--user=root:secret', 'get', 'first'), 'first\nvalue\n');
}

async function checkAdoption(cluster: ChartCluster): Promise<void> {
  const { site, kubectl, upgrade, stopsOf } = cluster;
  const git = (...args: string[]) => site.run('git', '-C', repositoryDir, ...args);
  const update = () => site.run(deployFile('kubernetes/update.sh'));
  await step('the manifests from before the chart start a cluster', async () => {
    await site.run(deployFile('kubernetes/make-certificates.sh'), 'certificates');
    const files = ['tls.crt', 'tls.key', 'ca.crt'].map((name) => `--from-file=certificates/${name}`);
    await kubectl('create', 'secret', 'generic', 'quorate-tls', ...files);
    const commit = await git('log', '-1', '--diff-filter=A', '--format=%H', '--', 'deploy/helm/quorate/Chart.yaml');
    const texts = await Promise.all(manifestFiles.map((name) => git('show', `${commit.trim()}^:deploy/${name}`)));
    writeFileSync(site.path('former.yaml'), texts.join('---\n'));
    await kubectl('apply', '--filename=former.yaml');
    await update();
    await etcdctl(cluster, 'put', 'first', 'value');
  });
  await step('the present manifests and update.sh replace one member at a time', async () => {
    await kubectl('apply', ...manifestFiles.map((name) => `--filename=${deployFile(name)}`));
    assert.deepEqual(await stopsOf(firstThree, update), allThree);
  });
  await step('Helm takes the objects over, and stops no member', async () => {
    // With server-side apply, each later change would conflict with the fields that kubectl has set.
    const flags = (await site.run('helm', 'version', '--short')).startsWith('v3.') ? [] : ['--server-side=false'];
    assert.deepEqual(await stopsOf(firstThree, () => upgrade('quorate', plain, '--take-ownership', ...flags)), []);
  });
}

async function checkUsers(cluster: ChartCluster): Promise<void> {
  const { upgrade, startUpgrade, setSecret, whenJobLogs } = cluster;
  const as = (user: string, ...args: string[]) => etcdctl(cluster, `--user=${user}`, ...args);
  const password = { secretName: 'app' };
  const apply = (users: object[], ...permissions: object[]) =>
    upgrade('quorate', { ...plain, auth: { ...auth, users, roles: [{ name: 'app', permissions }] } });
  const first = () =>
    apply(
      [
        { name: 'app', password, roles: ['app', 'root'] },
        { name: 'web', password },
        { name: 'quorate', password },
      ],
      { type: 'read', prefix: '/äpp/' },
      { type: 'write', prefix: '/äpp/' },
      { type: 'write', key: 'first' },
      { type: 'read', prefix: '' },
    );
  await step('an upgrade turns authentication on, and the same upgrade again writes nothing', async () => {
    await setSecret('root', { password: 'secret' });
    await setSecret('app', { password: 'one\n' });
    await first();
    await as('app:one', 'user', 'list');
    const status = await as('root:secret', 'auth', 'status');
    await first();
    assert.equal(await as('root:secret', 'auth', 'status'), status);
  });
  await step('an upgrade changes passwords, roles and permissions', async () => {
    await setSecret('app', { password: 'two' });
    const users = [
      { name: 'app', password, roles: ['app'] },
      { name: 'web', password },
      { name: 'quorate', roles: ['app'] },
    ];
    await apply(users, { type: 'readwrite', prefix: '/äpp/' }, { type: 'read', key: 'first' });
    await as('app:two', 'put', '/äpp/key', 'value');
    await as('web:two', 'user', 'get', 'web');
    for (const words of [
      ['put', 'first', 'x'],
      ['get', '/äpp0'],
      ['user', 'list'],
    ])
      await assert.rejects(as('app:two', ...words), /permission denied/);
    await assert.rejects(as('app:one', 'get', 'first'), /authentication failed/);
    // The certificate has the common name `quorate`.
    await assert.rejects(as('quorate:one', 'get', 'first'), /no password user/);
    assert.equal(await etcdctl(cluster, 'get', 'first'), 'first\nvalue\n');
  });
  await step('a wrong root password fails the upgrade', async () => {
    const helm = startUpgrade('quorate', { ...plain, backup: enabled, auth: { ...auth, rootPassword: password } });
    await whenJobLogs(/The cluster rejects the user root/);
    assert.equal(await helm.exited, 1);
  });
}

async function checkFailures({ kubelet, startHelm, startUpgrade, upgrade, whenJobLogs, stopsOf }: ChartCluster) {
  const values = { ...plain, auth };
  await step('a change of tls.enabled or of the storage is refused', async () => {
    for (const change of [
      { tls: { enabled: false }, joinToken: { secretName: 'join' } },
      { storage: { size: '20Gi' } },
    ]) {
      const helm = startUpgrade('quorate', { ...values, ...change });
      assert.equal(await helm.exited, 1);
      assert.match(helm.stderr, /(tls.enabled|storage.size) cannot change/);
    }
  });
  await step(
    'a new image stops no member while one hangs, although Kubernetes still calls that one ready',
    async () => {
      const hanging = kubelet.member('quorate-2');
      const stops = await stopsOf(firstThree, async () => {
        hanging.child.signal('SIGSTOP');
        Object.defineProperty(hanging, 'isReady', { get: () => true, set: () => {} });
        const done = upgrade('quorate', { ...values, image: image('2') });
        await whenJobLogs(/Waiting for quorate-2 to respond/);
        assert.deepEqual(kubelet.stops, []);
        hanging.child.signal('SIGCONT');
        await done;
      });
      assert.deepEqual(stops, allThree);
    },
  );
  await step('a setting that does not start stops at one member, and a rollback replaces only that one', async () => {
    const stops = await stopsOf(firstThree, async () => {
      const helm = startUpgrade('quorate', { ...values, image: image('2'), env: { ETCD_SNAPSHOT_COUNT: 'many' } });
      await until('two restarts', () => kubelet.present().some(({ restarts }) => restarts.length > 1));
      await helm.stop();
      const rollback = startHelm('rollback', 'quorate');
      assert.equal(await rollback.exited, 0, rollback.log);
    });
    assert.deepEqual(stops, ['quorate-0']);
  });
}

async function checkReplicas(cluster: ChartCluster): Promise<void> {
  const { kubectl, startHelm, upgrade, stopsOf } = cluster;
  const values = { ...plain, auth, image: image('3'), replicas: 5 };
  await step('five replicas and a new image: the new members join before an old one stops', async () => {
    assert.deepEqual(await stopsOf(/^quorate-/, () => upgrade('quorate', values)), allThree);
    assert.equal((await etcdctl(cluster, 'member', 'list')).match(/started.*false/g)?.length, 5);
  });
  await step('a rollback removes two members and their volumes, and only then replaces the others', async () => {
    const stops = await stopsOf(firstThree, async () => assert.equal(await startHelm('rollback', 'quorate').exited, 0));
    assert.deepEqual(
      stops.filter((name) => firstThree.test(name)),
      allThree,
    );
    const claims = await kubectl('get', 'persistentvolumeclaims', '--selector=app=quorate', '--output=name');
    assert.deepEqual(claims.match(/quorate-\d/g), allThree);
  });
}
