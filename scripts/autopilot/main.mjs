// Runs real members with the autopilot and without any command: writes many times the quota, wipes or damages a member
// at intervals, and grows from three members to five. It fails if a write is lost or refused for space. With --etcd it
// tells when that program stops.
//
//     npm run autopilot:processes -- [--minutes 60] [--fault-seconds 180] [--live-megabytes 80] [--quota-megabytes 200] [--quotas 50]
//       [--etcd PROGRAM]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Load } from './load.mjs';
import { faults, Members } from './members.mjs';

const defaults = { minutes: 60, 'fault-seconds': 180, 'live-megabytes': 80, 'quota-megabytes': 200, quotas: 50 };
const { values } = parseArgs({
  options: Object.fromEntries(
    [...Object.keys(defaults), 'etcd'].map((name) => [name, { type: /** @type {const} */ ('string') }]),
  ),
});
/** @param {keyof typeof defaults} name */
function setting(name) {
  const value = Number(values[name] ?? defaults[name]);
  if (!(value > 0)) throw new Error(`--${name} takes a number above 0`);
  return value;
}

const durationMs = 60_000 * setting('minutes');
const quotaBytes = 1e6 * setting('quota-megabytes');
const wantedBytes = setting('quotas') * quotaBytes;
const etcd = values.etcd === undefined ? undefined : resolve(values.etcd);
const folder = mkdtempSync(join(tmpdir(), 'quorate-autopilot-'));
const members = await Members.create(folder, quotaBytes, etcd);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => members.killAll().then(() => process.exit(1)));
const load = new Load(members.clientUrls.slice(0, 3), 1e6 * setting('live-megabytes'));
let startMs = performance.now();
const secondsSince = (/** @type {number} */ timeMs) => `${((performance.now() - timeMs) / 1000).toFixed(1)} s`;
const report = (/** @type {string} */ text) => console.log(`${secondsSince(startMs).padStart(9)}  ${text}`);
const written = () => `${(load.writtenBytes / quotaBytes).toFixed(1)} times the quota written`;

/** @param {string} what @param {() => Promise<void> | void} change */
async function timeRecovery(what, change) {
  const sinceMs = performance.now();
  await change();
  try {
    await members.whenWhole();
    report(`${what}: whole after ${secondsSince(sinceMs)}`);
  } catch (error) {
    if (etcd === undefined) throw error;
    report(`${what}: ${/** @type {Error} */ (error).message}`);
  }
}

async function disturb() {
  const list = Object.entries(faults);
  const elapsedMs = () => performance.now() - startMs;
  for (let round = 0; ; round++) {
    await setTimeout(Math.max(0, Math.min(1000 * setting('fault-seconds'), durationMs - elapsedMs())));
    if (elapsedMs() >= durationMs) break;
    if (members.count === 3 && elapsedMs() > durationMs / 2)
      await timeRecovery('three grow to five', () => members.growTo(5));
    const [name, fault] = /** @type {(typeof list)[number]} */ (list[round % list.length]);
    const index = round % members.count;
    await timeRecovery(`m${index} ${name}`, () => fault(members, index));
  }
  while (load.writtenBytes < wantedBytes) await setTimeout(100);
  load.isOver = true;
}

try {
  await timeRecovery('three form a cluster', () => members.growTo(3));
  await load.fill();
  report('the live data is written');
  startMs = performance.now();
  await Promise.all([disturb(), load.run(wantedBytes / durationMs)]);
  for (const url of members.clientUrls.slice(0, members.count)) await load.verify(url);
  report(`${written()} without NOSPACE; all ${load.acknowledged.length} checked writes are on every member`);
  report(load.describePuts());
} catch (error) {
  report(`the cluster has stopped, ${written()}: ${error}`);
  if (etcd === undefined) process.exitCode = 1;
}
await members.killAll();
if (process.exitCode === 1) console.error(`The logs and directories are in ${folder}`);
else rmSync(folder, { recursive: true });
// After a failure the writers and the faults still run.
process.exit();
