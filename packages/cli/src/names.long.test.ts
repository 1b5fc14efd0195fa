import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Need, run, scratchDir, serverProgram, skipWithout, toolProgram } from '@quorate/harness';

const cases = fileURLToPath(new URL('./testing/name-cases.ts', import.meta.url));
const files = {
  hosts: '127.0.0.1 localhost listed.test\n',
  'nsswitch.conf': 'hosts: files dns\n',
  'resolv.conf': '',
};

/** Returns the arguments of `unshare` for a machine that has only loopback, and the files of a new folder in /etc. */
function isolate(): { readonly folder: string; readonly args: readonly string[] } {
  const folder = scratchDir('names');
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const mounts = Object.keys(files).map((name) => `mount --bind "$0/${name}" /etc/${name}`);
  const script = ['ip link set lo up', ...mounts, 'exec "$@"'].join(' && ');
  const namespaces = ['--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  return { folder, args: [...namespaces, 'sh', '-c', script, folder] };
}

const namespaces: Need =
  spawnSync('unshare', [...isolate().args, 'true']).status === 0
    ? { found: true }
    : { found: false, reason: 'needs ip, and unshare with network and mount namespaces' };

const inCommon = {
  'member with --discovery-srv and the search list': 'serves',
  'ctl with --discovery-srv and the search list': 'writes',
  'hosts file before DNS': 'writes',
  'second domain of the search list': 'writes',
  'search list first below ndots': 'writes',
  'trailing dot': 'writes',
  'trailing dot on a short name': 'fails',
  'only an IPv6 address': 'writes',
  'second server after a silent one': 'writes',
  'ctl --command-timeout with a silent server': 'fails',
  'three of five members with TLS, two names silent': 'serves',
  'SIGTERM while names are silent': 'stops',
};

describe('under a name server of its own', { concurrency: true }, () => {
  for (const [kind, version, expected] of [
    ['etcd37', '3.7', inCommon],
    ['quorate', 'quorate', { ...inCommon, 'stop() of an embedded member while names are silent': 'stops' }],
  ] as const) {
    const skip = skipWithout(namespaces, serverProgram(kind), toolProgram('etcdctl', version));
    test(`${kind} finds its names, and a name that hangs delays nothing else`, { skip }, async (t) => {
      const { folder, args } = isolate();
      const { stdout, stderr, exit } = await run('unshare', [...args, process.execPath, cases, kind, folder], {
        timeoutMs: 120_000,
      });
      assert.equal(exit, 0, stderr);
      const results = JSON.parse(stdout);
      for (const [name, result] of Object.entries(results)) t.diagnostic(`${name}: ${result}`);
      assert.deepEqual(results, expected);
    });
  }
});
