// Runs the installed commands, which the package manager has put on the PATH.
import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';

export const shell = (line) => execSync(line, { encoding: 'utf8', stdio: 'pipe', timeout: 60_000 });

export async function freeUrls(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const urls = servers.map((server) => `http://127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return urls;
}

/** Resolves when the member serves clients, or rejects with its log. */
export async function startServer(dataDir) {
  const [url, peerUrl] = await freeUrls(2);
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`];
  // On Windows a kill would end only the batch file.
  const [program, ...args] =
    process.platform === 'win32' ? [process.execPath, 'node_modules/quorate/dist/bin/quorate.cjs'] : ['quorate'];
  const child = spawn(program, [...args, ...flags, `--data-dir=${dataDir}`]);
  process.once('exit', () => child.kill('SIGKILL'));
  let log = '';
  const ended = once(child, 'close').then(() => log);
  await new Promise((resolve, reject) => {
    child.stderr.on('data', (chunk) => {
      log += chunk;
      if (log.includes('notified init daemon')) resolve();
    });
    ended.then(() => reject(new Error(log)));
  });
  return {
    ctl: (words) => shell(`etcdctl --endpoints=${url} --dial-timeout=20s --command-timeout=20s ${words}`),
    stop: () => {
      child.kill();
      return ended;
    },
  };
}
