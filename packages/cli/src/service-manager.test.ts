import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const isMissing = (command: string, ...args: string[]) => spawnSync(command, args).status !== 0;
const skip =
  (process.platform !== 'linux' || isMissing('perl', '-v') || isMissing('python3', '-V')) &&
  'needs Linux, Perl and Python';

/** Prints the first message and the process id of its sender, which systemd also gets from the kernel. */
const receiver = `
import socket, struct, sys
name = sys.argv[1]
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind("\\0" + name[1:] if name[0] == "@" else name)
server.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
print("bound", flush=True)
text, ancillary, _, _ = server.recvmsg(4096, 1024)
print(text.decode(), struct.unpack("iII", ancillary[0][2])[0], flush=True)
`;

async function assertReady(t: TestContext, file: string, name: string, dataDir: string): Promise<void> {
  const children: ChildProcess[] = [];
  t.after(() => {
    for (const child of children) child.kill('SIGKILL');
  });
  const python = spawn('python3', ['-c', receiver, name], { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(python);
  const lines = createInterface(python.stdout)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, 'bound');
  const advertised = 'http://localhost:1';
  const flags = [
    ...[`--data-dir=${dataDir}`, `--initial-cluster=default=${advertised}`],
    ...['--listen-client-urls=http://127.0.0.1:0', `--advertise-client-urls=${advertised}`],
    ...['--listen-peer-urls=http://127.0.0.1:0', `--initial-advertise-peer-urls=${advertised}`],
  ];
  const launcher = fileURLToPath(new URL(`../bin/${file}`, import.meta.url));
  const member = spawn(launcher, flags, { stdio: 'ignore', env: { ...process.env, NOTIFY_SOCKET: name } });
  children.push(member);
  await once(member, 'spawn');
  assert.equal((await lines.next()).value, `READY=1 ${member.pid}`);
}

test('the main process of the service notifies systemd when the member is ready', {
  skip,
  timeout: 60_000,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-notify-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  await assertReady(t, 'quorate', join(folder, 'notify'), join(folder, 'a'));
  await assertReady(t, 'quorate', `@quorate-notify-${process.pid}`, join(folder, 'b'));
  await assertReady(t, 'quorate.cjs', join(folder, 'installed'), join(folder, 'c'));
});
