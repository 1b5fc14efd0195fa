import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Instance, instanceFromText } from '@quorate/storage';
import { decodeInstanceReport, encodeInstanceMessage, type InstanceReport } from './instance-protocol.ts';
import { findOtherHistory } from './judge-instance.ts';

const [a, b] = ['a'.repeat(16), 'b'.repeat(16)];

function isOther(
  own: string,
  other: string,
  details: Partial<InstanceReport> = {},
  hasServed = own === 'unknown',
  hasFollowed = hasServed,
): boolean {
  const report: InstanceReport = {
    clusterId: 7n,
    memberId: 2n,
    instance: instanceFromText(other) as Instance,
    standing: 'served',
    log: 'unknown',
    hasCaughtUp: true,
    appliedIndex: 50,
    revision: 9,
    objects: false,
    ...details,
  };
  assert.deepEqual(decodeInstanceReport(encodeInstanceMessage(report)), report);
  const self = { instance: instanceFromText(own) as Instance, hasServed, hasFollowed, appliedIndex: 50 };
  return findOtherHistory(self, report) !== undefined;
}

test('members with different ids, or with different beginnings, have different histories', () => {
  assert.equal(isOther(`founded/${a}`, `founded/${a}`), false);
  assert.equal(isOther(`founded/${a}`, `founded/${b}`), true);
  assert.equal(isOther('restored@5', 'restored@5'), false);
  assert.equal(isOther('restored@5', 'restored@6'), true);
  assert.equal(isOther('founded', 'restored@5'), true);
  assert.equal(isOther('joined', 'restored@5'), false);
});

test('a member with an id leaves the judgement to the member without one', () => {
  assert.equal(isOther(`founded/${a}`, 'unknown'), false);
  assert.equal(isOther(`founded/${a}`, 'unknown', { objects: true }), true);
});

test('a restored member adopts only the id of the same restore, in which it has not served', () => {
  assert.equal(isOther('restored@5', `restored@5/${a}`, { standing: 'unserved' }), false);
  assert.equal(isOther('restored@5', `restored@5/${a}`), true);
  assert.equal(isOther('restored@5', `restored@5/${a}`, {}, false, true), false, 'it has crashed in its first start');
  assert.equal(isOther('restored@5', `restored@5/${a}`, { standing: 'confirmed' }, false, true), true);
  for (const other of [`restored@6/${a}`, `founded/${a}`, `forced/${a}`])
    assert.equal(isOther('restored@5', other, { standing: 'unserved' }), true, other);
});

test('a wiped member adopts any id, unless its first entries would hide the restored keys', () => {
  assert.equal(isOther('joined', `restored@5/${a}`, { standing: 'confirmed' }), false);
  assert.equal(isOther('founded', `founded/${a}`, { standing: 'confirmed' }), false);
  assert.equal(isOther('founded', `restored@5/${a}`), true);
});

test('a directory of etcd adopts an id only if nothing shows that the member had another directory there', () => {
  assert.equal(isOther('unknown', `upgraded/${a}`), false);
  assert.equal(isOther('unknown', `founded/${a}`, { appliedIndex: 49, hasCaughtUp: false }), false);
  assert.equal(isOther('unknown', `founded/${a}`, { appliedIndex: 49 }), true);
  assert.equal(isOther('unknown', `founded/${a}`, { standing: 'confirmed' }, false), true);
  for (const standing of ['confirmed', 'unserved', 'unlisted', 'removed'] as const)
    assert.equal(isOther('unknown', `founded/${a}`, { standing }), true, standing);
});

test('the entries of a directory of etcd outweigh what the others remember of its member', () => {
  assert.equal(isOther('unknown', `founded/${a}`, { standing: 'confirmed', log: 'same' }), false);
  assert.equal(isOther('unknown', `founded/${a}`, { log: 'different' }), true);
  assert.equal(isOther('unknown', `founded/${a}`, { log: 'same', appliedIndex: 49 }), true);
});

test('a member that has joined a cluster without an id keeps its data from another history', () => {
  for (const [name, details] of [
    ['this member has shown the instance id before', { standing: 'confirmed' }],
    ['the logs differ', { log: 'different' }],
    ['the other member has fewer entries', { appliedIndex: 49 }],
  ] as const)
    assert.equal(isOther('joined', `founded/${a}`, details, true), true, name);
});
