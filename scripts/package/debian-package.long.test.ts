import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { programOnPath, scratchDir, skipWithout } from '@quorate/harness';
import { root } from '../checkout.ts';
import { packDebian } from './debian-package.ts';

const read = (path: string) => readFileSync(join(root, path), 'utf8');

/** Packs the launchers with a script in place of Node.js, which prints its arguments. */
function packStandIn() {
  const [folder, dist] = [scratchDir('deb'), scratchDir('dist')];
  const [node, deb] = [join(folder, 'node'), join(folder, 'quorate.deb')];
  writeFileSync(node, '#!/bin/sh\necho "$*"\n', { mode: 0o700 });
  cpSync(join(root, 'packages/cli/bin'), join(dist, 'bin'), { recursive: true });
  writeFileSync(join(dist, 'ctl.cjs'), '');
  packDebian({ dist, node }, 'none', deb);
  return { folder, deb };
}

test('the package has the units, and its command runs its own Node.js', {
  skip: skipWithout(programOnPath('dpkg-deb')),
}, () => {
  const { folder, deb } = packStandIn();
  execFileSync('dpkg-deb', ['--extract', deb, folder]);
  assert.deepEqual(readdirSync(join(folder, 'usr/lib/systemd/system')), [
    'quorate-backup.service',
    'quorate-check.service',
    'quorate.service',
  ]);
  for (const command of ['usr/bin/quorate', 'usr/lib/quorate/quorate'])
    assert.match(execFileSync(join(folder, command), ['ctl', 'get'], { encoding: 'utf8' }), /\/ctl\.cjs ctl get\n$/);
});

test('lintian finds no error in the files around the program', {
  skip: skipWithout(programOnPath('dpkg-deb'), programOnPath('lintian')),
}, () => {
  const { status, stdout, stderr } = spawnSync('lintian', ['--fail-on=error', packStandIn().deb], { encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
});

test('no installation starts a member, which would form its own cluster without settings', () => {
  const [beforeSettings = ''] = read('docs/production.md').split('quorate cert create');
  for (const text of [read('deploy/debian/postinst'), read('docs/deployment.md'), beforeSettings])
    assert.doesNotMatch(text, /systemctl .*(start|enable|preset)/);
});

test('the unit of the backup connects with the folder of a user, unless its settings name endpoints', {
  skip: skipWithout(programOnPath('bash')),
}, () => {
  const [, script = ''] =
    /^ExecStart=\/bin\/bash -ec '(.*)'/m.exec(read('deploy/quorate-backup.service')) ?? assert.fail();
  const folder = scratchDir('user');
  const args = ['--norc', '-ec', script.replaceAll('$$', '$'), folder, 'printenv', 'ETCDCTL_ENDPOINTS'];
  const endpointsWith = (value: string) =>
    execFileSync('bash', args, { env: { ...process.env, ETCDCTL_ENDPOINTS: value }, encoding: 'utf8' }).trim();
  assert.equal(endpointsWith(''), '');
  writeFileSync(join(folder, 'ctl.env'), 'export ETCDCTL_ENDPOINTS=folder');
  assert.deepEqual([endpointsWith(''), endpointsWith('settings')], ['folder', 'settings']);
});
