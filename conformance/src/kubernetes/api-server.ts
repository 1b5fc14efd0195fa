import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { onPath, waitUntil } from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import { type DeploySite, withOnly } from '../deploy/deploy-site.ts';
import { HttpsClient } from './https-client.ts';

/** Returns the path of kube-apiserver, or of another program in its folder. */
export function kubernetesProgram(name?: string): string {
  const apiServer = process.env.KUBE_APISERVER ?? onPath('kube-apiserver') ?? 'kube-apiserver';
  const path = name === undefined ? resolve(apiServer) : resolve(dirname(apiServer), name);
  const advice = 'Run `micromamba create -p FOLDER -c conda-forge kubernetes-server`';
  assert.ok(existsSync(path), `${path} is missing. ${advice}, and set KUBE_APISERVER=FOLDER/bin/kube-apiserver`);
  return path;
}

/** kube-apiserver refuses to publish a loopback address as its endpoint. */
export const loopbackFlags = ['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'];

/** Starts a real kube-apiserver with the certificates of the site. */
export async function startApiServer(site: DeploySite, etcdUrl: string, moreFlags = loopbackFlags) {
  const [port] = await reusablePorts(1);
  const api = new HttpsClient(site.directory, `https://127.0.0.1:${port}`);
  const flags = [
    ...[`--etcd-servers=${etcdUrl}`, '--bind-address=127.0.0.1', `--secure-port=${port}`],
    ...['--tls-cert-file=tls.crt', '--tls-private-key-file=tls.key', '--client-ca-file=ca.crt'],
    ...['--service-account-key-file=tls.crt', '--service-account-signing-key-file=tls.key'],
    ...[`--service-account-issuer=${api.url}`, '--service-cluster-ip-range=10.96.0.0/24', ...moreFlags],
  ];
  // Go's own resolver reads resolv.conf, whatever name services the machine has.
  const child = site.spawn('kube-apiserver', ...withOnly({ GODEBUG: 'netdns=go' }), kubernetesProgram(), ...flags);
  const isReady = async () => {
    assert.equal(child.exit, undefined, 'kube-apiserver has ended');
    const response = await api.open('/readyz', { signal: AbortSignal.timeout(5_000) }).catch(() => undefined);
    return response?.resume() !== undefined;
  };
  await waitUntil('kube-apiserver to be ready', 180_000, isReady, 500);
  return { api, child };
}
