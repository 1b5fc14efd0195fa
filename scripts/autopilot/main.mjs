// Runs real members with the autopilot and without any command: writes many times the quota, wipes or damages a member at intervals, and
// grows from three members to five. It fails if a write is lost or refused for space.
//
//     npm run autopilot:processes -- [--minutes 60] [--fault-seconds 180] [--live-megabytes 1000] [--quota-megabytes 2000] [--quotas 50]
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '@quorate/client';
import { faults, Members } from './members.mjs';

const defaults = { minutes: 60, 'fault-seconds': 180, 'live-megabytes': 1000, 'quota-megabytes': 2000, quotas: 50 };
const { values } = parseArgs({
  options: Object.fromEntries(Object.keys(defaults).map((name) => [name, { type: /** @type {const} */ ('string') }])),
});
/** @param {keyof typeof defaults} name */
function setting(name) {
  const value = Number(values[name] ?? defaults[name]);
  if (!(value > 0)) throw new Error(`--${name} takes a number above 0`);
  return value;
}

const durationMs = 60_000 * setting('minutes');
const quotaBytes = 1e6 * setting('quota-megabytes');
const value = 'x'.repeat(100_000);
const liveKeys = Math.ceil((1e6 * setting('live-megabytes')) / value.length);
const writers = 4;
const folder = mkdtempSync(join(tmpdir(), 'quorate-autopilot-'));
const members = await Members.create(folder, quotaBytes);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => members.killAll().then(() => process.exit(1)));
const client = connect(members.clientUrls.slice(0, 3));
const figures = { puts: 0, failedPuts: 0, slowestPutMs: 0 };
/** @type {string[]} */
const acknowledged = [];
let isOver = false;

/** @param {string} key @param {string} text */
async function put(key, text) {
  const startMs = performance.now();
  try {
    await client.put(key, text);
  } catch (error) {
    if (String(error).includes('space exceeded')) throw error;
    figures.failedPuts++;
    return false;
  }
  figures.slowestPutMs = Math.max(figures.slowestPutMs, Math.round(performance.now() - startMs));
  return true;
}

/** Overwrites the live keys at the rate that writes the wanted multiple of the quota in the time of the run. */
async function overwrite() {
  const pauseMs = (writers * durationMs * value.length) / (setting('quotas') * quotaBytes);
  for (let dueMs = performance.now(); !isOver; dueMs += pauseMs) {
    await setTimeout(Math.max(0, dueMs - performance.now()));
    if (await put(`/large/${Math.floor(Math.random() * liveKeys)}`, value)) figures.puts++;
  }
}

async function writeUniqueKeys() {
  for (let i = 0; !isOver; i++) {
    if (await put(`/unique/${i}`, 'acknowledged')) acknowledged.push(`/unique/${i}`);
    await setTimeout(50);
  }
}

/** @param {string} what @param {() => Promise<void> | void} change */
async function timeRecovery(what, change) {
  const startMs = performance.now();
  await change();
  await members.whenWhole();
  console.log(`${what}: whole after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
}

async function disturb() {
  const startMs = performance.now();
  const list = Object.entries(faults);
  for (let round = 0; performance.now() - startMs < durationMs; round++) {
    await setTimeout(1000 * setting('fault-seconds'));
    if (members.count === 3 && performance.now() - startMs > durationMs / 2)
      await timeRecovery('three grow to five', () => members.growTo(5));
    const [name, fault] = /** @type {(typeof list)[number]} */ (list[round % list.length]);
    const index = round % members.count;
    await timeRecovery(`m${index} ${name}`, () => fault(members, index));
  }
  isOver = true;
}

try {
  await timeRecovery('three form a cluster', () => members.growTo(3));
  for (let i = 0; i < liveKeys; i++) await put(`/large/${i}`, value);
  await Promise.all([disturb(), writeUniqueKeys(), ...Array.from({ length: writers }, overwrite)]);
  for (const url of members.clientUrls.slice(0, members.count)) {
    const reader = connect(url);
    const keys = new Set();
    for await (const { key } of reader.range({ prefix: '/unique/' })) keys.add(key);
    await reader.close();
    assert.deepEqual(
      acknowledged.filter((key) => !keys.has(key)),
      [],
      `${url} has lost writes`,
    );
  }
  const quotas = ((figures.puts * value.length) / quotaBytes).toFixed(1);
  console.log(`${quotas} times the quota written; all ${acknowledged.length} checked writes are on every member`);
  console.log(`the slowest put took ${figures.slowestPutMs} ms; ${figures.failedPuts} failed, none for space`);
  await members.killAll();
  rmSync(folder, { recursive: true });
} catch (error) {
  console.error(error, `\nThe logs and directories are in ${folder}`);
  await members.killAll();
  process.exit(1);
}
await client.close();
