import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c, utf8ToBytes } from '@quorate/base';
import { runSteps } from '@quorate/simulated-io/node';
import { limits, Run, traceOf } from './cluster/run.ts';
import {
  cleanLink,
  decodeReplay,
  encodeReplay,
  fingerprintOf,
  LinkError,
  linkCharactersMax,
  replayOf,
} from './link.ts';
import { randomRun } from './testing/random-run.ts';

function linkWith(content: unknown): string {
  const text = Buffer.from(JSON.stringify(content)).toString('base64url');
  return `${text}.${crc32c(0, utf8ToBytes(text)).toString(16)}`;
}

const settings = [1, 3, false, true, true];
const end = [10, 100, 0, 0];

test('a link replays its run', async () => {
  const run = await randomRun(4, 200);
  const link = encodeReplay(replayOf(run, 17));
  const replay = decodeReplay(link);
  const again = await Run.replay(runSteps, replay.settings, replay.actions, replay.end);
  assert.equal(traceOf(again.frames), traceOf(run.frames));
  assert.deepEqual([replay.frame, replay.fingerprint], [17, fingerprintOf(again.frames)]);
  assert.notEqual(fingerprintOf(again.frames.slice(1)), replay.fingerprint);
  assert.deepEqual(decodeReplay(cleanLink(`${link.replace('.', '%2E')}).`)), replay);
});

test('the longest run fits into a link', async () => {
  const replay = replayOf(await randomRun(1, 1), 0);
  const action = {
    kind: 'change',
    voters: [491, 492, 493],
    learners: [494, 495],
    removed: [496, 497],
    staysJoint: false,
  } as const;
  const actions = Array.from({ length: limits.actions }, () => ({
    events: 99_999,
    atMs: 1_234_567.123_456_789,
    action,
  }));
  assert.deepEqual(decodeReplay(encodeReplay({ ...replay, actions })).actions, actions);
});

test('a link that is cut or has a wrong character is damaged', async () => {
  const link = encodeReplay(replayOf(await randomRun(2, 5), 0));
  for (let i = 0; i < link.length; i++) {
    const changed = `${link.slice(0, i)}${link[i] === 'a' ? 'b' : 'a'}${link.slice(i + 1)}`;
    for (const text of [link.slice(0, i), changed]) assert.throws(() => decodeReplay(text), /is damaged/, text);
  }
});

test('a link with a correct checksum and impossible content gets a message', () => {
  assert.equal(decodeReplay(linkWith([1, settings, end, [1, 2, 'write', 1]])).actions.length, 1);
  const actions = [
    [1, 2, 'write'],
    [1, 2, 'write', '1'],
    [1, 2, 'write', 1.5],
    [1, -2, 'write', 1],
    [1, 1e12, 'write', 1],
    [1, 2, 'constructor'],
    [1, 2, 'partition', Array(8).fill(1)],
    null,
  ];
  const contents = [
    null,
    [1],
    [1, [1, 8, false, true, true], end],
    [1, [1, 0, false, true, true], end],
    ...actions.map((action) => [1, settings, end, action]),
  ];
  for (const content of contents)
    assert.throws(() => decodeReplay(linkWith(content)), LinkError, JSON.stringify(content));
  assert.throws(() => decodeReplay(linkWith([2, settings, end])), /another release/);
});

test('an oversized link gets a message that names the limit', () => {
  assert.throws(() => decodeReplay('a'.repeat(linkCharactersMax + 1)), /too long.*64000/);
  const actions = Array(limits.actions + 1).fill([1, 2, 'add-node']);
  assert.throws(() => decodeReplay(linkWith([1, settings, end, ...actions])), /501 actions.*500/);
});
