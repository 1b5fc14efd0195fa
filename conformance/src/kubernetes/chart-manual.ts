// Runs the commands of docs/kubernetes.md for Helm in their order, with clients in another namespace.
import assert from 'node:assert/strict';
import { startStranger, startWriter, type Writer } from './clients.ts';
import { until } from './control-plane.ts';
import { manual, type Namespace, smallRequests } from './namespace.ts';
import { step } from './step.ts';

/** Without client certificates, only authentication keeps the stranger out. */
const imageAndValues = `quorate:1,${smallRequests},update.stableSeconds=1,tls.clientCertAuth=false`;
const anyMember = /^quorate-[012]$/;
const upgrade = 'helm upgrade quorate deploy/helm/quorate --reuse-values';
const restoreTo = (timeMs: number) =>
  manual.take('Restore the backup', 1).replace('MOMENT', new Date(timeMs).toISOString());

const whenWhole = ({ pods }: Namespace) =>
  until('three ready members', () => [0, 1, 2].every((ordinal) => pods.get(`quorate-${ordinal}`)?.isReady));

export async function checkManual(namespace: Namespace): Promise<void> {
  const { shell, loseVolumes } = namespace;
  const checkStranger = await startStranger(namespace);
  await step('the install has authentication', () => shell(manual.take('Install').replace('IMAGE', imageAndValues)));
  const writer = await startWriter(namespace, 'quorate-client-tls', 'quorate-root');
  for (const replicas of [5, 3]) {
    await step(`replicas goes to ${replicas}, and a client reaches each advertised URL`, async () => {
      await writer.withoutOutage(() => shell(manual.take('Updates').replace('=5', `=${replicas}`)));
      const statuses = await writer.etcdctl('endpoint', 'status', '--cluster');
      assert.equal(statuses.match(/svc\.cluster\.local:2379/g)?.length, replicas);
    });
  }
  await step('a member that loses its volume replaces itself', () =>
    writer.withoutOutage(() => shell(manual.take('Recovery')).then(() => whenWhole(namespace))),
  );
  await checkLostMajority(namespace, writer);
  const { version } = JSON.parse(await shell('helm status quorate --output=json'));
  await checkRestore(namespace, writer);
  await step('the same values without the ConfigMap, a rollback, a restart and a lost volume restore nothing', () =>
    writer.withoutOutage(async () => {
      await shell('kubectl delete configmap quorate-recoveries');
      assert.match(await shell(`${upgrade}; kubectl logs job/quorate-recover`), /has been carried out/);
      await shell(`helm rollback quorate ${version}`);
      assert.match(await shell(`${upgrade}; kubectl logs job/quorate-recover`), /belongs to the past/);
      await shell('kubectl delete pod quorate-1').then(() => whenWhole(namespace));
      await loseVolumes('quorate-0').then(() => whenWhole(namespace));
    }),
  );
  await step('Helm can still change the replicas', () => shell(`${upgrade} --set replicas=4,recovery=null`));
  await step('after the loss of all volumes, the empty cluster has authentication', async () => {
    await loseVolumes('quorate-0', 'quorate-1', 'quorate-2', 'quorate-3').then(() => whenWhole(namespace));
    await writer.whenProgressed();
    assert.equal(await writer.etcdctl('get', String(writer.writes()[0]?.key)), '');
    checkStranger();
  });
}

async function checkLostMajority({ shell, pods, loseVolumes, whenJobLogs }: Namespace, writer: Writer): Promise<void> {
  await step('a needless recovery and a moment that the backup lacks stop no member', async () => {
    const stops = await pods.stopsOf(anyMember, async () => {
      await assert.rejects(shell(manual.take('A majority is lost')));
      await whenJobLogs('quorate-recover', /The cluster has a majority/);
      await assert.rejects(shell(restoreTo(Date.now() - 86_400_000)));
      await whenJobLogs('quorate-recover', /cannot be restored/);
    });
    assert.deepEqual(stops, []);
  });
  await step('two volumes are lost, and one upgrade recovers the cluster from the third', async () => {
    const startMs = Date.now();
    const { lost } = await writer.during(async () => {
      await loseVolumes('quorate-0', 'quorate-1');
      await shell(manual.take('A majority is lost'));
    });
    assert.deepEqual(
      lost.filter(({ timeMs }) => timeMs < startMs),
      [],
    );
  });
}

async function checkRestore({ shell, kubectl, whenJobLogs }: Namespace, writer: Writer): Promise<void> {
  await step('one upgrade restores a time although its job is interrupted, and the former files remain', async () => {
    // The backup begins a new timeline after a recovery.
    await until('the backup', async () => /\b1\d{9}\b/.test(await shell(manual.take('Restore the backup'))));
    const momentMs = Date.now() + 3_000;
    await until('later writes', () => Number(writer.writes().at(-1)?.timeMs) > momentMs + 5_000);
    const later = writer.writes().at(-1);
    await kubectl('delete', 'job', 'quorate-recover');
    const interrupt = () => kubectl('delete', 'pods', '--selector=job-name=quorate-recover');
    const { lost } = await writer.during(() =>
      Promise.all([shell(restoreTo(momentMs)), whenJobLogs('quorate-recover', /-serve-/).then(interrupt)]),
    );
    assert.ok(
      lost.some(({ key }) => key === later?.key),
      'a write after the moment has remained',
    );
    assert.deepEqual(
      lost.filter(({ timeMs }) => timeMs < momentMs - 2_000),
      [],
    );
    for (const ordinal of [0, 1, 2])
      await kubectl('exec', `quorate-${ordinal}`, '--', 'sh', '-c', 'ls $ETCD_DATA_DIR/member/snap.aside-*/db');
  });
}
