// Brings the backup to the volume of a member. It takes two pods, because the volumes of the backup and of
// the member may be in different zones.
//   send PORT                      restores the moment, and serves the database
//   receive PORT HOST COMMAND...   fetches the database, and runs the command with --keep=FILE
//   share PORT                     serves the files of the backup
//   use PORT HOST COMMAND...       runs the command with those files as its --backup
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { databaseServer, receiveSnapshot } from './send-database.mjs';
import { backupServer, backupTunnel, sharedLocation, tunnelEnv } from './share-backup.mjs';

const [{ hasTls, auth }, { request, backup }] = ['settings.json', 'recovery.json'].map((name) =>
  JSON.parse(readFileSync(new URL(name, import.meta.url), 'utf8')),
);
const secret = readFileSync(hasTls ? '/tls/tls.key' : '/join/token');
const [role, port, host, ...command] = process.argv.slice(2);

process.on('SIGTERM', () => process.exit(143));

/**
 * @param {string[]} words
 * @param {'inherit' | 'pipe'} output
 */
function run([program, ...args], output = 'inherit') {
  const { status, stdout } = spawnSync(program, args, { stdio: ['ignore', output, 'inherit'], encoding: 'utf8' });
  if (status !== 0) process.exit(status ?? 137);
  return stdout;
}

if (role === 'send') {
  const { moment, timeline, usersFrom } = request;
  const directory = `${tmpdir()}/restored`;
  run([
    ...['quorate', 'backup', 'restore', `--from=${backup.location}`, `--data-dir=${directory}`],
    `--${/^\d+$/.test(moment) ? 'revision' : 'time'}=${moment}`,
    ...(timeline === '' ? [] : [`--timeline=${timeline}`]),
    ...(usersFrom === undefined ? [] : [`--users-from=${usersFrom}`]),
    ...(backup.isEncrypted ? ['--identity-file=/identity/identity'] : []),
  ]);
  const database = `${directory}/member/snap/db`;
  if (
    auth.enabled &&
    !/^authEnabled\ttrue$/m.test(run(['quorate', 'utl', 'inspect', '--bucket=auth', database], 'pipe'))
  ) {
    console.error(
      'Authentication was off at this moment, so anyone could write. To accept that, set auth.enabled=false.',
    );
    console.error('If it was turned on just before, choose a later moment. The users come from the snapshot above.');
    process.exit(1);
  }
  databaseServer(database, secret).listen(Number(port));
} else if (role === 'share') {
  backupServer(backup.location, secret).listen(Number(port));
} else if (role === 'use') {
  const tunnel = backupTunnel(host, Number(port), secret).listen(0, '127.0.0.1');
  await once(tunnel, 'listening');
  const env = { ...process.env, ...tunnelEnv(Object(tunnel.address()).port) };
  const child = spawn(command[0], [...command.slice(1), `--backup=${sharedLocation}`], { env, stdio: 'inherit' });
  process.exit((await once(child, 'exit'))[0] ?? 137);
} else {
  const file = `${tmpdir()}/backup.db`;
  await receiveSnapshot(host, Number(port), file, secret);
  run([...command, `--keep=${file}`]);
}
