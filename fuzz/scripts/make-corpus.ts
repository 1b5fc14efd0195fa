// Writes fuzz/corpus: log files, snapshot files and databases that etcd 3.4 (on the PATH) and 3.7 (conformance/.bin)
// create after a few requests. The script removes most of the unused end of each file to keep it small.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClientVersion } from '@quorate/harness';
import { commandOf, launch, prepareServer, referenceOf, toolProgram } from '@quorate/harness';

const corpus = fileURLToPath(new URL('../corpus', import.meta.url));

/** Returns the server, which has stopped. */
async function createData(version: ClientVersion) {
  const server = await launch(await prepareServer(referenceOf(version), { extraArgs: ['--snapshot-count=8'] }));
  const etcdctl = commandOf(toolProgram('etcdctl', version));
  const env = { ...process.env, ETCDCTL_API: '3' };
  const call = (...args: string[]) =>
    execFileSync(etcdctl, ['--endpoints', server.clientUrl, ...args], { env, stdio: 'pipe' });
  for (let i = 0; i < 12; i++) call('put', `key ${i % 5}`, `value ${i}`);
  call('lease', 'grant', '600');
  call('del', 'key 3');
  call('user', 'add', 'u:p');
  await server.stop();
  return server;
}

/** Returns the bytes up to the last non-zero one, and `padding` bytes of what follows. */
function trim(bytes: Buffer, padding: number) {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return bytes.subarray(0, Math.min(bytes.length, end + padding));
}

function save(kind: string, name: string, bytes: Buffer) {
  mkdirSync(join(corpus, kind), { recursive: true });
  writeFileSync(join(corpus, kind, name), bytes);
  console.log(`${kind}/${name}: ${bytes.length} bytes`);
}

for (const { kind, dataDir: directory } of [await createData('3.4'), await createData('3.7')]) {
  const wal = join(directory, 'member', 'wal');
  const snap = join(directory, 'member', 'snap');
  const [segment = ''] = readdirSync(wal).filter((name) => name.endsWith('.wal'));
  save('wal', `${kind}.wal`, trim(readFileSync(join(wal, segment ?? '')), 600));
  const [newest = ''] = readdirSync(snap)
    .filter((name) => name.endsWith('.snap'))
    .reverse();
  save('snap', `${kind}.snap`, readFileSync(join(snap, newest ?? '')));
  const database = readFileSync(join(snap, 'db'));
  const meta = [0, 4096].map((at) => ({
    pages: database.readUInt32LE(at + 56),
    txid: database.readUInt32LE(at + 64),
  }));
  save('db', `${kind}.db`, database.subarray(0, Math.max(...meta.map(({ pages }) => pages)) * 4096));
}
