// Takes clusters from the former chart and the former manifests to the present chart.
import assert from 'node:assert/strict';
import { startStranger, startWriter } from './clients.ts';
import { until } from './control-plane.ts';
import { formerDeploy, imageOf, manual, type Namespace } from './namespace.ts';
import { step } from './step.ts';

const firstThree = /^quorate-[012]$/;
const allThree = ['quorate-0', 'quorate-1', 'quorate-2'];
const enabled = { enabled: true };
const plain = {
  image: { repository: 'quorate:1' },
  tls: { secretName: 'quorate-tls' },
  backup: enabled,
  snapshots: enabled,
  update: { stableSeconds: 1 },
};
const rootPassword = { secretName: 'root' };
const auth = { ...enabled, rootPassword };
const withPasswords = { ...plain, auth, tls: { ...plain.tls, clientCertAuth: false } };

const etcdctl = ({ etcdctlIn }: Namespace, ...args: string[]) => etcdctlIn('quorate-0', ...args);

export async function checkUpgrades(namespace: Namespace): Promise<void> {
  const checkStranger = await checkFormerChart(namespace);
  const members = await etcdctl(namespace, '--user=root:secret', 'member', 'list');
  await checkFailures(namespace);
  await checkReplicas(namespace);
  assert.equal(await etcdctl(namespace, '--user=root:secret', 'member', 'list'), members);
  assert.equal(await etcdctl(namespace, '--user=root:secret', 'get', 'first'), 'first\nvalue\n');
  checkStranger();
}

/** Returns the check of the client without a user. */
async function checkFormerChart(namespace: Namespace): Promise<() => void> {
  const { name, shell, copyDeploy, setSecret, upgrade, pods } = namespace;
  await step('the former chart installs the former image, with the certificate of the former script', async () => {
    await copyDeploy(formerDeploy);
    await shell(`deploy/kubernetes/make-certificates.sh certificates ${name}
      kubectl create secret generic quorate-tls --from-file=certificates/{tls.crt,tls.key,ca.crt}`);
    await setSecret('root', { password: 'secret' });
    await shell('ctr --namespace=k8s.io images import /former-image.tar');
    await upgrade('quorate', { ...withPasswords, image: { repository: 'quorate:former' } });
  });
  const checkStranger = await startStranger(namespace);
  const writer = await startWriter(namespace, 'quorate-tls', 'root');
  await step('the present chart upgrades that release without an outage, and its names work elsewhere', async () => {
    await writer.etcdctl('put', 'first', 'value');
    await copyDeploy();
    const change = () => writer.withoutOutage(() => upgrade('quorate', { image: plain.image }, '--reuse-values'));
    assert.deepEqual(await pods.stopsOf(firstThree, change), allThree);
    await writer.etcdctl('endpoint', 'status', '--cluster');
  });
  return checkStranger;
}

export async function checkAdoption(namespace: Namespace): Promise<void> {
  const { name, site, shell, copyDeploy, upgrade, pods } = namespace;
  await step('the former manifests start a cluster', async () => {
    await copyDeploy(formerDeploy);
    await shell(manual.take('Without Helm').replace('.sh certificates', `$& ${name}`));
    await etcdctl(namespace, 'put', 'first', 'value');
  });
  await step('the present manifests and update.sh replace one member at a time', async () => {
    await copyDeploy();
    const update = () => shell('kubectl apply --filename=deploy/kubernetes; deploy/kubernetes/update.sh');
    assert.deepEqual(await pods.stopsOf(firstThree, update), allThree);
  });
  await step('Helm takes the objects over, and stops no member', async () => {
    // With server-side apply, each later change would conflict with the fields that kubectl has set.
    const flags = (await site.run('helm', 'version', '--short')).startsWith('v3.') ? [] : ['--server-side=false'];
    assert.deepEqual(
      await pods.stopsOf(firstThree, () =>
        upgrade('quorate', { ...plain, clusterDomain: '' }, '--take-ownership', ...flags),
      ),
      [],
    );
  });
  await checkUsers(namespace);
}

async function checkUsers(namespace: Namespace): Promise<void> {
  const { upgrade, startUpgrade, setSecret, whenJobLogs } = namespace;
  const as = (user: string, ...args: string[]) => etcdctl(namespace, `--user=${user}`, ...args);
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
    // The backup has connected before authentication began, and must sign in now.
    await as('app:one', 'put', 'signed-in', '');
    const log = () =>
      namespace.shell('kubectl exec deployment/quorate-continuous-backup -- quorate backup log --from=/backup');
    await until('the key in the backup', async () => (await log()).includes('signed-in'));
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
    assert.equal(await etcdctl(namespace, 'get', 'first'), 'first\nvalue\n');
  });
  await step('an upgrade deletes the unlisted users that the chart has created, and no other user', async () => {
    await as('root:secret', 'user', 'add', 'own:secret');
    await apply([{ name: 'app', password }]);
    assert.equal(await as('root:secret', 'user', 'list'), 'app\nown\nroot\n');
  });
  await step('a wrong root password fails the upgrade', async () => {
    const helm = startUpgrade('quorate', { ...plain, backup: enabled, auth: { ...auth, rootPassword: password } });
    await whenJobLogs('quorate-update', /The cluster rejects the user root/);
    assert.equal(await helm.exited, 1);
  });
}

async function checkFailures({ startHelm, startUpgrade, upgrade, whenJobLogs, pods }: Namespace) {
  const values = withPasswords;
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
  await step('a new image stops no member while one hangs', async () => {
    await pods.signal('quorate-2', 'SIGSTOP');
    const done = upgrade('quorate', { ...values, image: imageOf('2') });
    const waits = () => whenJobLogs('quorate-update', /Waiting for quorate-2 to respond/);
    assert.deepEqual(await pods.stopsOf(firstThree, waits), []);
    // The job may already replace the member that hangs.
    const stops = await pods.stopsOf(firstThree, () => pods.signal('quorate-2', 'SIGCONT').then(() => done));
    assert.deepEqual(stops.slice(0, 2), ['quorate-0', 'quorate-1']);
  });
  await step('a setting that does not start stops at one member, and a rollback replaces only that one', async () => {
    const stops = await pods.stopsOf(firstThree, async () => {
      const helm = startUpgrade('quorate', { ...values, image: imageOf('2'), env: { ETCD_SNAPSHOT_COUNT: 'many' } });
      await until('two restarts', () => Number(pods.get('quorate-0')?.restarts) > 1);
      await helm.stop();
      const rollback = startHelm('rollback', 'quorate');
      assert.equal(await rollback.exited, 0, rollback.log);
    });
    assert.deepEqual(stops, ['quorate-0']);
  });
}

async function checkReplicas(namespace: Namespace): Promise<void> {
  const { kubectl, startHelm, upgrade, pods } = namespace;
  const values = { ...withPasswords, image: imageOf('3'), replicas: 5 };
  await step('five replicas and a new image: the new members join before an old one stops', async () => {
    assert.deepEqual(await pods.stopsOf(/^quorate-/, () => upgrade('quorate', values)), allThree);
    assert.equal(
      (await etcdctl(namespace, '--user=root:secret', 'member', 'list')).match(/started.*false/g)?.length,
      5,
    );
  });
  await step('a rollback removes two members and their volumes, and only then replaces the others', async () => {
    const stops = await pods.stopsOf(firstThree, async () =>
      assert.equal(await startHelm('rollback', 'quorate').exited, 0),
    );
    assert.deepEqual(
      stops.filter((name) => firstThree.test(name)),
      allThree,
    );
    const claims = await kubectl('get', 'persistentvolumeclaims', '--selector=app=quorate', '--output=name');
    assert.deepEqual(claims.match(/quorate-\d/g), allThree);
  });
}
