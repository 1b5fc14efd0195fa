import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { programOnPath, scratchDir, skipWithout } from '@quorate/harness';
import { root } from '../checkout.mjs';
import { packDebian } from './debian-package.mjs';

const read = (/** @type {string} */ path) => readFileSync(join(root, path), 'utf8');

test('the package has the units, and its command is the single file', {
  skip: skipWithout(programOnPath('dpkg-deb')),
}, () => {
  const folder = scratchDir('deb');
  const [program, deb] = [join(folder, 'program'), join(folder, 'quorate.deb')];
  writeFileSync(program, '#!/bin/sh\necho "$*"', { mode: 0o700 });
  packDebian(program, '', deb);
  execFileSync('dpkg-deb', ['--extract', deb, folder]);
  assert.deepEqual(readdirSync(join(folder, 'usr/lib/systemd/system')), ['quorate-backup.service', 'quorate.service']);
  const output = execFileSync(join(folder, 'usr/bin/quorate'), ['--memory-limit=1GiB'], { encoding: 'utf8' });
  assert.equal(output, '--memory-limit=1GiB\n');
});

test('lintian finds no error in the files around the program', {
  skip: skipWithout(programOnPath('dpkg-deb'), programOnPath('lintian')),
}, () => {
  const folder = scratchDir('deb');
  const [program, deb] = [join(folder, 'program'), join(folder, 'quorate.deb')];
  writeFileSync(program, '#!/bin/sh\n', { mode: 0o700 });
  packDebian(program, 'none', deb);
  const { status, stdout, stderr } = spawnSync('lintian', ['--fail-on=error', deb], { encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
});

test('no installation starts a member, which would form its own cluster without settings', () => {
  const [beforeSettings] = read('docs/production.md').split('quorate cert create');
  for (const text of [read('deploy/debian/postinst'), read('docs/deployment.md'), beforeSettings])
    assert.doesNotMatch(text, /systemctl .*(start|enable|preset)/);
});

test('the unit of the backup connects with the folder of a user, unless its settings name endpoints', {
  skip: skipWithout(programOnPath('bash')),
}, () => {
  const [, script] = /^ExecStart=\/bin\/bash -ec '(.*)'/m.exec(read('deploy/quorate-backup.service')) ?? assert.fail();
  const folder = scratchDir('user');
  const args = ['--norc', '-ec', script.replaceAll('$$', '$'), folder, 'printenv', 'ETCDCTL_ENDPOINTS'];
  const endpointsWith = (/** @type {string} */ value) =>
    execFileSync('bash', args, { env: { ...process.env, ETCDCTL_ENDPOINTS: value }, encoding: 'utf8' }).trim();
  assert.equal(endpointsWith(''), '');
  writeFileSync(join(folder, 'ctl.env'), 'export ETCDCTL_ENDPOINTS=folder');
  assert.deepEqual([endpointsWith(''), endpointsWith('settings')], ['folder', 'settings']);
});
