import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, prepareServer, programOnPath, scratchDir, skipWithout, spawnServer } from '@quorate/harness';
import { planLaunch } from './launch-plan.ts';

const skip = process.platform !== 'linux' || skipWithout(programOnPath('perl'), programOnPath('python3'));

/** Prints each message up to READY=1 with the process id of its sender, which systemd also gets from the kernel. */
const receiver = `
import socket, struct, sys
name = sys.argv[1]
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind("\\0" + name[1:] if name[0] == "@" else name)
server.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
print("bound", flush=True)
text = b""
while b"READY=1" not in text:
    text, ancillary, _, _ = server.recvmsg(4096, 1024)
    print(text.decode(), struct.unpack("iII", ancillary[0][2])[0], flush=True)
`;

async function assertReady(file: string, name: string): Promise<void> {
  const python = new Child('python3', ['-c', receiver, name]);
  await python.waitForLog(/^bound\n/);
  const command = fileURLToPath(new URL(`../bin/${file}`, import.meta.url));
  const member = spawnServer(await prepareServer('quorate', { command, env: { NOTIFY_SOCKET: name } }));
  await python.exited;
  assert.equal(python.log.split('\n').at(-2), `READY=1 ${member.child.pid}`);
  await member.kill();
}

test('the main process of the service notifies systemd when the member is ready', {
  skip,
  timeout: 60_000,
}, async () => {
  const folder = scratchDir('notify');
  await assertReady('quorate', join(folder, 'notify'));
  await assertReady('quorate', `@quorate-notify-${process.pid}`);
  await assertReady('quorate.cjs', join(folder, 'installed'));
});

test('a launcher without execve forwards the progress of a long start, and then the readiness', {
  skip,
  timeout: 60_000,
}, async () => {
  const folder = scratchDir('notify');
  const [socket, script] = [join(folder, 'notify'), join(folder, 'launch.cjs')];
  const python = new Child('python3', ['-c', receiver, socket]);
  await python.waitForLog(/^bound\n/);
  const start = `
    const { StartStatus, notifyServiceManager } = await import(${JSON.stringify(new URL('./service-manager.js', import.meta.url))});
    const status = new StartStatus(console, process.env);
    status.report('waiting');
    await status.end();
    await notifyServiceManager(console, process.env);
    process.channel.ref();`;
  const supervise = fileURLToPath(new URL('../bin/supervise.cjs', import.meta.url));
  const plan = JSON.stringify(planLaunch([], { ...process.env, NOTIFY_SOCKET: socket }, process.versions));
  const args = JSON.stringify(['--input-type=module', '--eval', start]);
  writeFileSync(script, `require(${JSON.stringify(supervise)}).supervise(${plan}, 'node', ${args});`);
  const launcher = new Child('env', [`NOTIFY_SOCKET=${socket}`, process.execPath, script]);
  await python.exited;
  await launcher.stop('SIGKILL');
  const messages = ['STATUS=Starting: waiting', 'EXTEND_TIMEOUT_USEC=90000000', 'STATUS=', 'READY=1'];
  assert.equal(python.log, `bound\n${messages.map((text) => `${text} ${launcher.pid}\n`).join('')}`);
});
