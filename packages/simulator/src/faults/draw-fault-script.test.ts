import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from 'quorate/parts';
import type { Fault } from '../scenario.ts';
import { drawScenario } from './draw-scenario.ts';
import { scriptNames } from './named-scripts.ts';

const scenarios = Array.from({ length: 300 }, (_, seed) => drawScenario(seed));

test('a scenario is plain data, and its faults are sorted by time', () => {
  for (const scenario of scenarios) {
    assert.deepEqual(JSON.parse(JSON.stringify(scenario)), scenario);
    let lastMs = 0;
    for (const { atMs } of scenario.faults) {
      assert.ok(atMs >= lastMs);
      lastMs = atMs;
    }
  }
});

test('a scenario contains each flag once, and all flags are valid', () => {
  for (const { flags } of scenarios) {
    for (const own of flags) {
      const names = own.map((flag) => flag.slice(0, flag.indexOf('=')));
      assert.equal(new Set(names).size, names.length);
      parseArguments(own);
    }
  }
});

test('every fault script occurs in some scenario', () => {
  const has = (test: (fault: Fault) => boolean) => scenarios.some(({ faults }) => faults.some(test));
  for (const pathSuffix of ['.tmp.defragment', '/db', '.wal', '.snap.db']) {
    assert.ok(has((fault) => fault.kind === 'crash-at' && fault.pathSuffix === pathSuffix));
  }
  assert.ok(has((fault) => fault.kind === 'partition' && fault.how === 'delay'));
  assert.ok(has((fault) => fault.kind === 'isolate-leader' && (fault.sendCutDelayMs ?? 0) > 0));
  for (const kind of ['compact', 'pause-leader']) assert.ok(has((fault) => fault.kind === kind));
});

test('a chosen fault script is the only one of its scenarios, which have enough members for it', () => {
  const kinds = new Map([
    ['stale-leader', ['isolate-leader', 'pause-leader']],
    ['isolated-leader', ['isolate-leader']],
    ['stalled-leader-disk', ['stall-leader-disk']],
    ['replaced-member', ['crash', 'partition', 'replace']],
    ['wiped-member', ['crash', 'partition', 'pause', 'wipe']],
    ['lagging-member', ['compact', 'crash-at', 'defragment', 'partition']],
    ['two-snapshots', ['disk-slow', 'partition', 'pause-leader']],
  ]);
  for (const script of scriptNames) {
    const drawn = Array.from({ length: 50 }, (_, seed) => drawScenario(seed, { script }));
    assert.ok(drawn.every(({ members }) => members >= 3));
    const found = new Set(drawn.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
    assert.deepEqual([...found].sort(), kinds.get(script));
  }
});
