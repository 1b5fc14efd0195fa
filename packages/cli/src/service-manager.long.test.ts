import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, prepareServer, programOnPath, scratchDir, skipWithout, spawnServer } from '@quorate/harness';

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
