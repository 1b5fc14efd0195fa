import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, listed, responder, textOf, withThird } from '../testing/examples.ts';

const withDamage = (damage: {
  scrubbedMs?: number;
  findings?: number;
  healedMs?: number;
  damagedPages?: number;
  mendedPages?: number;
  replacedMs?: number;
}) => withThird({ damage: { scrubbedMs: 0, findings: 0, healedMs: 0, ...damage } });
const nowMs = Date.UTC(2030, 0, 10);

test('damage that a scrubber has found is a warning, and a clean pass is shown with its time', () => {
  assert.deepEqual(codes(examine(withDamage({ scrubbedMs: nowMs, findings: 2 }))), ['warning disk-damaged 3']);
  const clean = examine(withDamage({ scrubbedMs: nowMs }));
  assert.deepEqual(codes(clean), []);
  assert.match(clean.confirmed.map(({ summary }) => summary).join(), /found no damage: \w+ at 2030-01-10T00:00:00/);
});

test('a healing is a warning for a day, and then a note', () => {
  const codesAfter = (hours: number) => codes(examine(withDamage({ healedMs: nowMs - hours * 3_600_000 }), { nowMs }));
  assert.deepEqual([codesAfter(23), codesAfter(25)], [['warning disk-damaged 3'], ['note disk-damaged 3']]);
});

test('a replacement by the autopilot is a note for a day', () => {
  const codesAfter = (hours: number) =>
    codes(examine(withDamage({ replacedMs: nowMs - hours * 3_600_000 }), { nowMs }));
  assert.deepEqual([codesAfter(23), codesAfter(25)], [['note disk-damaged 3'], []]);
});

test('an incomplete log is a note for a single member, and nothing in a cluster', () => {
  const damage = { scrubbedMs: 0, findings: 0, healedMs: 0, incompleteLogMs: nowMs };
  const single = examine([responder(1n, { damage, members: [listed(1n)] })], { nowMs });
  const found = single.findings.find(({ code }) => code === 'disk-damaged');
  assert.match(`${found?.severity} ${found?.summary}`, /^note .*incomplete at 2030-01-10.*the last writes .* are lost/);
  assert.deepEqual(codes(examine(withThird({ damage }), { nowMs })), []);
});

test('a page that a member has written again is a warning, and a page that stays damaged is critical', () => {
  assert.deepEqual(codes(examine(withDamage({ mendedPages: 1 }))), ['warning disk-damaged 3']);
  assert.match(textOf(examine(withDamage({ mendedPages: 1 }))), /replace the disk/);
  const report = examine(withDamage({ scrubbedMs: nowMs, damagedPages: 1 }));
  assert.deepEqual(codes(report), ['critical disk-damaged 3']);
  assert.doesNotMatch(report.confirmed.map(({ summary }) => summary).join(), /found no damage/);
});
