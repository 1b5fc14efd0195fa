// Runs the commands of `quorate backup` that read a target.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { quorateCommand } from '../../bench/dist/backup-job.js';

/** @typedef {import('../../bench/dist/backup-target.js').BackupTarget} BackupTarget */
/** @typedef {{ timeline: string, firstRevision: number, lastRevision: number }} Period */

/**
 * @param {BackupTarget} target @param {string[]} args
 * @returns {Promise<{ code: unknown, stdout: string, stderr: string }>}
 */
export function tryBackup({ location, env }, args) {
  return new Promise((resolve) => {
    const options = { env, timeout: 300_000 };
    execFile(quorateCommand, ['backup', ...args, `--from=${location}`], options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (error.code ?? error.signal), stdout, stderr }),
    );
  });
}

/** Returns the output of a command that must succeed. @param {BackupTarget} target @param {string[]} args */
export async function runBackup(target, args) {
  const { code, stdout, stderr } = await tryBackup(target, args);
  assert.equal(code, 0, `backup ${args.join(' ')} ends with ${code}: ${stdout}${stderr}`);
  return stdout;
}

/** @param {BackupTarget} target @returns {Promise<Period[]>} */
export async function listPeriods(target) {
  return JSON.parse(await runBackup(target, ['list', '-w', 'json'])).periods;
}
