import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '@quorate/harness';
import { TestFolder } from './cert/testing/test-folder.ts';
import { ownProgram } from './command-line/own-program.ts';
import { runProgram } from './command-line/testing/run-program.ts';
import { readQuietly } from './configuration.ts';
import { runCtl } from './ctl/main.ts';
import { startInMemory } from './testing/servers.ts';

test('endpoint health warns of members that were founded with equal flags, but not of two URLs of a member', async (t) => {
  const [a, alsoA, b] = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`) as [string, string, string];
  const flags = {
    'initial-advertise-peer-urls': 'http://127.0.0.1:1',
    'initial-cluster': 'default=http://127.0.0.1:1',
    'advertise-client-urls': a,
  };
  await startInMemory(t, { clientUrls: [a, alsoA], flags });
  await startInMemory(t, { clientUrls: [b], flags });
  const command = ['endpoint', 'health', '--dial-timeout=1m', '--command-timeout=1m'];
  const health = (...args: string[]) => runProgram((program) => runCtl('etcdctl', [...command, ...args], program));
  for (const more of [[], ['--cluster']]) {
    const { code, stdout, stderr } = await health(`--endpoints=${a},${b}`, ...more);
    assert.equal(code, 0);
    assert.match(stdout, /^(.* is healthy: .*\n)+$/);
    assert.match(stderr, /^Warning: .* are 2 separate clusters/);
  }
  assert.equal((await health(`--endpoints=${a},${alsoA}`)).stderr, '');
});

test('cert check and add-user fail if the members have the right files, but are separate clusters', async (t) => {
  const folder = new TestFolder();
  folder.hasMembers = true;
  const [names, ports] = [['m1', 'm2'], await freePorts(4)];
  const members = names.map((name) => `${name}=127.0.0.1:${ports.splice(0, 2).join(':')}`);
  await folder.run('create', ...members, `--config-dir=${folder.path('members/{name}')}`);
  for (const name of names) {
    const file = folder.path(`members/${name}/quorate.yaml`);
    const config = await readQuietly([`--config-file=${file}`], { ...ownProgram(), env: {} });
    const [url = '', peerUrl = ''] = [...config.listenClientUrls, ...config.listenPeerUrls].map(({ href }) => href);
    await startInMemory(t, {
      clientUrls: [url],
      peerUrls: [peerUrl],
      clientTls: config.clientTls,
      peerTls: config.peerTls,
    });
  }
  await folder.refuse(/\(m1\) and \(m2\) are 2 separate clusters/, 'check', '--timeout=1m');
  await folder.refuse(/separate clusters/, 'add-user', 'app', '--role=root');
});
