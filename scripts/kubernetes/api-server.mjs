// Starts a real kube-apiserver that compacts often.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from '@quorate/testing/network';

export const apiUrl = 'https://127.0.0.1:6443';

/**
 * @param {import('./https-client.mjs').HttpsClient} client
 * @param {{ program: string, etcdUrl: string, secret: string, folder: string }} options
 * @returns a function that stops the server
 */
export async function startApiServer(client, { program, etcdUrl, secret, folder }) {
  const flags = [
    ...[`--etcd-servers=${etcdUrl}`, '--etcd-compaction-interval=15s'],
    ...['--etcd-cafile=ca.crt', '--etcd-certfile=tls.crt', '--etcd-keyfile=tls.key'],
    ...['--tls-cert-file=tls.crt', '--tls-private-key-file=tls.key', '--client-ca-file=ca.crt'],
    ...['--service-account-key-file=tls.crt', '--service-account-signing-key-file=tls.key'],
    ...[`--service-account-issuer=${apiUrl}`, '--service-cluster-ip-range=10.96.0.0/24'],
    ...['--bind-address=127.0.0.1', '--advertise-address=10.244.0.1'],
  ];
  const log = openSync(join(folder, 'kube-apiserver.log'), 'a');
  // Go's own resolver reads resolv.conf, whatever name services the machine has.
  const child = spawn(program, flags, { cwd: secret, env: { GODEBUG: 'netdns=go' }, stdio: ['ignore', log, log] });
  const isReady = () => {
    assert.equal(child.exitCode, null, 'kube-apiserver has ended');
    return client.open(`${apiUrl}/readyz`, { signal: AbortSignal.timeout(5_000) }).then(
      (response) => Boolean(response.resume()),
      () => false,
    );
  };
  await waitUntil('kube-apiserver to be ready', 120_000, isReady, 500);
  return async () => {
    assert.ok(child.kill('SIGKILL'), 'kube-apiserver has ended');
    await once(child, 'exit');
  };
}
