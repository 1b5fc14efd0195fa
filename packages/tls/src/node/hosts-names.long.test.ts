import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { Authority, CertificateFolder } from '../testing/authority.ts';

const hosts = [
  '# 10.0.0.1 comment.example',
  '10.0.0.1\tm1.peers.example  m1 # first.example\r',
  '',
  '  10.0.0.11 m11.others.example',
  '::ffff:10.0.0.1 again.example',
  'FD00:0:0:0:0:0:0:2 m2.peers.example',
  '10.0.0.3',
  'not-an-address 10.0.0.3',
].join('\n');

test('a wildcard certificate matches the first name of an address in /etc/hosts, also after a change', (context) => {
  const files = new CertificateFolder();
  context.after(() => files.remove());
  // Only the child sees the mounted file, and it has no network.
  const mountHosts = ['sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"', files.write(hosts)];
  const isolation = ['--map-root-user', '--mount', '--net', ...mountHosts];
  if (spawnSync('unshare', [...isolation, 'true']).status !== 0) return context.skip('needs a mount namespace');
  const { cert } = new Authority().issue({ hosts: ['*.peers.example'] });
  const moduleUrl = (name: string) => JSON.stringify(new URL(`${name}.ts`, import.meta.url));
  const program = `
    import { appendFileSync } from 'node:fs';
    import { X509Certificate } from 'node:crypto';
    import { addressProblem } from ${moduleUrl('client-certificate')};
    import { sharedResolver } from ${JSON.stringify(import.meta.resolve('@quorate/base/node'))};
    const certificate = new X509Certificate(${JSON.stringify(cert)});
    const check = async (address) =>
      console.log((await addressProblem(certificate, address, sharedResolver)) ? 'rejected' : 'accepted');
    for (const address of ['10.0.0.1', 'fd00::2', '10.0.0.11']) await check(address);
    appendFileSync('/etc/hosts', '\\n10.0.0.11 m11.peers.example');
    await check('10.0.0.11');`;
  const { stdout, stderr } = spawnSync('unshare', [...isolation, process.execPath, '--input-type=module'], {
    input: program,
    encoding: 'utf8',
  });
  assert.deepEqual(stdout.trim().split('\n'), ['accepted', 'accepted', 'rejected', 'accepted'], stderr);
});
