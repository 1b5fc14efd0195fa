import assert from 'node:assert/strict';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  checkProcessName,
  commandOf,
  launch,
  prepareServer,
  processTools,
  programOnPath,
  repositoryDir,
  run,
  scratchDir,
  skipWithout,
} from '@quorate/harness';

const bin = join(repositoryDir, 'packages', 'cli', 'bin');
const skip = process.platform !== 'linux' || skipWithout(...processTools(), programOnPath('bash'));

function link(target: string, name: string): string {
  const path = join(scratchDir('process-name'), name);
  symlinkSync(target, path);
  return path;
}

/** Returns a command of the image, whose entry point expects the package beside it. */
function imageCommand(name: string): string {
  const image = scratchDir('image');
  cpSync(join(repositoryDir, 'deploy', 'entrypoint.sh'), join(image, 'entrypoint.sh'));
  mkdirSync(join(image, 'dist', 'bin'), { recursive: true });
  symlinkSync(join(bin, 'quorate'), join(image, 'dist', 'bin', 'quorate'));
  return link(join(image, 'entrypoint.sh'), name);
}

const commands: Readonly<Record<string, () => readonly [string, ...string[]]>> = {
  'a link to the shell script': () => [link(join(bin, 'quorate'), 'etcd')],
  'the same link in a shell that has `exec -a`': () => ['bash', link(join(bin, 'quorate'), 'etcd')],
  'a link to the installed command': () => [link(join(bin, 'quorate.cjs'), 'etcd')],
  'the command of the image': () => [imageCommand('etcd')],
  'the entry point of the image': () => [imageCommand('quorate'), '/usr/local/bin/etcd'],
};

for (const [name, prepare] of Object.entries(commands)) {
  test(`a member that ${name} starts as etcd is called etcd, and shows its flags`, { skip }, async () => {
    const [command, ...commandArgs] = prepare();
    await checkProcessName({ command, commandArgs });
  });
}

const busybox = programOnPath('busybox');

test('a member that the shell of BusyBox starts as etcd is called etcd', {
  skip: skip || skipWithout(busybox),
}, async () => {
  await checkProcessName({ command: commandOf(busybox), commandArgs: ['ash', link(join(bin, 'quorate'), 'etcd')] });
});

test('a member that notifies systemd is called etcd', { skip }, async () => {
  const env = { NOTIFY_SOCKET: join(scratchDir('notify'), 'missing') };
  for (const name of ['quorate', 'quorate.cjs'])
    await checkProcessName({ command: link(join(bin, name), 'etcd'), env });
});

test('a member that is started as quorate is not called etcd', { skip }, async (t) => {
  const member = await launch(await prepareServer('quorate', { command: join(bin, 'quorate') }));
  t.after(() => member.kill());
  const { stdout } = await run('ps', ['-o', 'comm=,args=', '-p', String(member.child.pid)]);
  assert.match(stdout, /^(?!etcd)\S+ +node /);
});
