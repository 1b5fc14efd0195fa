import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const main = fileURLToPath(new URL('./main.js', import.meta.url));
const newNamespace = ['--pid', '--fork', '--mount-proc'];
const noNamespaces = spawnSync('unshare', [...newNamespace, 'true']).status !== 0 && 'needs unshare and root';

function makeDataDir(t: TestContext): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-signals-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  return dataDir;
}

test('a member closes its files at a SIGTERM that follows its first word of being ready', async (t) => {
  const urls = ['listen-client', 'advertise-client', 'listen-peer'].map((name) => `--${name}-urls=http://127.0.0.1:0`);
  const member = spawn(process.execPath, [main, `--data-dir=${makeDataDir(t)}`, ...urls]);
  t.after(() => member.kill('SIGKILL'));
  let log = '';
  member.stderr.on('data', (chunk) => {
    log += chunk;
    if (!member.killed && log.includes('ready to serve client requests')) member.kill('SIGTERM');
  });
  await once(member, 'close');
  assert.match(log, /received signal.*closed etcd server/s);
});

test('SIGTERM ends process 1 of a container while it waits for a quorum', { skip: noNamespaces }, async (t) => {
  const dataDir = makeDataDir(t);
  // The other member never responds.
  const other = createServer().listen(0, '127.0.0.1');
  t.after(() => other.close());
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  const own = `http://localhost:${port}`;
  const flags = [
    ...['--name=a', `--data-dir=${dataDir}`, `--initial-cluster=a=${own},b=http://127.0.0.1:${port}`],
    ...['--listen-client-urls=http://127.0.0.1:0', `--advertise-client-urls=${own}`],
    ...['--listen-peer-urls=http://127.0.0.1:0', `--initial-advertise-peer-urls=${own}`],
  ];
  const container = spawn('unshare', [...newNamespace, process.execPath, main, ...flags], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  t.after(() => container.kill('SIGKILL'));
  const lines: string[] = [];
  for await (const line of createInterface(container.stderr)) {
    lines.push(line);
    if (line.includes('now serving peer/client')) break;
  }
  assert.equal(container.exitCode, null, lines.join('\n'));
  const [first] = readFileSync(`/proc/${container.pid}/task/${container.pid}/children`, 'utf8').split(' ');
  process.kill(Number(first), 'SIGTERM');
  const [code] = await once(container, 'exit');
  assert.equal(code, 2);
});
