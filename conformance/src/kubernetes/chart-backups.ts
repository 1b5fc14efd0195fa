// Recovers a cluster from an encrypted backup in S3, and from a member that the operator has chosen.
import assert from 'node:assert/strict';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { startSeaweed } from '@quorate/backup/testing';
import { until } from './control-plane.ts';
import { imageOf, type Namespace } from './namespace.ts';
import { usualNetwork } from './single-node.ts';
import { step } from './step.ts';

/** Starts S3 where the pods reach it, and returns the values of a backup. */
async function prepareBackup({ shell, setSecret }: Namespace) {
  const { target, env } = await startSeaweed('/usr/local/bin/weed');
  const port = Number(new URL(String(env.AWS_ENDPOINT_URL)).port);
  createServer((pod) => pipeline(pod, connect(port, '127.0.0.1'), pod, () => {})).listen(port, usualNetwork.node);
  const { AWS_ACCESS_KEY_ID = '', AWS_SECRET_ACCESS_KEY = '' } = env;
  await setSecret('s3', { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
  const keys = await shell(
    'quorate backup keygen identity; kubectl create secret generic identity --from-file=identity',
  );
  return {
    enabled: true,
    to: target,
    recipients: [keys.match(/age1\w+/)?.[0]],
    env: { AWS_ENDPOINT_URL: `http://${usualNetwork.node}:${port}`, AWS_EC2_METADATA_DISABLED: 'true' },
    envSecretName: 's3',
  };
}

export async function checkBackups(namespace: Namespace): Promise<void> {
  const { shell, upgrade, setSecret, etcdctlIn, whenJobLogs } = namespace;
  const backup = await prepareBackup(namespace);
  const tls = { certManager: { enabled: true } };
  const open = { image: imageOf('1'), tls, backup, update: { stableSeconds: 1 } };
  const values = { ...open, auth: { enabled: true, rootPassword: { secretName: 'root' } } };
  const etcdctl = (...args: string[]) => etcdctlIn('quorate-0', '--user=root:secret', ...args);
  const recover = (request: object) => {
    const requestedAt = new Date().toISOString().replace(/\.\d+/, '');
    return upgrade('quorate', { ...values, recovery: { requestedAt, ...request } });
  };
  const restore = (moment: string) => recover({ from: 'backup', moment, identitySecretName: 'identity' });

  /** Returns the revision of a put, once the backup has it. */
  async function save(value: string): Promise<string> {
    const { revision } = JSON.parse(await etcdctl('put', 'key', value, '--write-out=json')).header;
    const log = `kubectl exec -i deployment/quorate-continuous-backup -- \\
      quorate backup log --from=${backup.to} --identity-file=/dev/stdin <identity`;
    await until('the backup', async () => {
      await etcdctl('put', `after-${value}`, '');
      return (await shell(log).catch(String)).includes(`after-${value}`);
    });
    return String(revision);
  }

  await step('the install has an encrypted backup in S3', () => upgrade('quorate', open));
  await save('first');
  const withoutAuth = await save('open');
  await setSecret('root', { password: 'secret' });
  await step('an upgrade turns authentication on', () => upgrade('quorate', values));
  // A restore takes the users from the last snapshot, which follows their change by up to five seconds.
  await until('a snapshot with the users', async () =>
    (await shell('kubectl logs deployment/quorate-continuous-backup')).includes('users or roles may have changed'),
  );
  await save('closed');
  const wanted = await save('wanted');
  await etcdctl('put', 'key', 'mistake');
  await step('a revision without authentication is refused', async () => {
    await assert.rejects(restore(withoutAuth));
    await whenJobLogs('quorate-recover', /Authentication was off/);
  });
  await step('one upgrade restores a revision', async () => {
    await restore(wanted);
    assert.equal(await etcdctl('get', 'key'), 'key\nwanted\n');
  });
  await step('one upgrade continues from the chosen member', async () => {
    await namespace.loseVolumes('quorate-0', 'quorate-2');
    await recover({ from: 'quorate-1', identitySecretName: 'identity' });
    assert.equal(await etcdctl('get', 'key'), 'key\nwanted\n');
  });
}
