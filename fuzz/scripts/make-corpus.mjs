// Writes fuzz/corpus: log files, snapshot files and databases that etcd 3.4 (on the PATH) and 3.7 (conformance/.bin)
// create after a few requests. The script removes most of the unused end of each file to keep it small.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '@quorate/base/testing';

const corpus = fileURLToPath(new URL('../corpus', import.meta.url));
const etcdBinaries = fileURLToPath(new URL('../../conformance/.bin', import.meta.url));
const servers = [
  { name: 'etcd34', etcd: 'etcd', etcdctl: 'etcdctl', flags: ['--logger', 'zap', '--log-outputs', 'stderr'] },
  { name: 'etcd37', etcd: join(etcdBinaries, 'etcd37'), etcdctl: join(etcdBinaries, 'etcdctl37'), flags: [] },
];

async function createData({ name, etcd, etcdctl, flags }, directory) {
  const client = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const child = spawn(etcd, [
    ...['--name', 'a', '--data-dir', directory, '--snapshot-count', '8', ...flags],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer, '--initial-cluster', `a=${peer}`],
  ]);
  const exited = once(child, 'exit');
  let log = '';
  await new Promise((resolve, reject) => {
    child.stderr.on('data', (chunk) => {
      log += chunk;
      if (/serving client traffic/.test(log)) resolve();
    });
    child.once('exit', () => reject(new Error(`${name} exited:\n${log}`)));
  });
  const call = (...args) => {
    const env = { ...process.env, ETCDCTL_API: '3' };
    const { status, stderr } = spawnSync(etcdctl, ['--endpoints', client, ...args], { env, encoding: 'utf8' });
    if (status !== 0) throw new Error(`${name}: ${args.join(' ')}: ${stderr}`);
  };
  for (let i = 0; i < 12; i++) call('put', `key ${i % 5}`, `value ${i}`);
  call('lease', 'grant', '600');
  call('del', 'key 3');
  call('user', 'add', 'u:p');
  child.kill('SIGTERM');
  await exited;
}

/** Returns the bytes up to the last non-zero one, and `padding` bytes of what follows. */
function trim(bytes, padding) {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return bytes.subarray(0, Math.min(bytes.length, end + padding));
}

function save(kind, name, bytes) {
  mkdirSync(join(corpus, kind), { recursive: true });
  writeFileSync(join(corpus, kind, name), bytes);
  console.log(`${kind}/${name}: ${bytes.length} bytes`);
}

for (const server of servers) {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-corpus-'));
  try {
    await createData(server, directory);
    const wal = join(directory, 'member', 'wal');
    const snap = join(directory, 'member', 'snap');
    const [segment] = readdirSync(wal).filter((name) => name.endsWith('.wal'));
    save('wal', `${server.name}.wal`, trim(readFileSync(join(wal, segment)), 600));
    const [newest] = readdirSync(snap)
      .filter((name) => name.endsWith('.snap'))
      .reverse();
    save('snap', `${server.name}.snap`, readFileSync(join(snap, newest)));
    const database = readFileSync(join(snap, 'db'));
    const meta = [0, 4096].map((at) => ({
      pages: database.readUInt32LE(at + 56),
      txid: database.readUInt32LE(at + 64),
    }));
    save('db', `${server.name}.db`, database.subarray(0, Math.max(...meta.map(({ pages }) => pages)) * 4096));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
