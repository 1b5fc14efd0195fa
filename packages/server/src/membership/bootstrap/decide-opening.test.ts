import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attempt, CodedError } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { DirectoryState } from '@quorate/recovery';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { checkForceHasEntries, decideOpening, firstStartOfSeat } from './decide-opening.ts';
import { listed } from './testing/peers.ts';

const withPeer = '--initial-cluster=default=http://localhost:2380,other=http://localhost:2381';
const [plain, forcedAlone, forced] = [[withPeer], ['--force-new-cluster'], [withPeer, '--force-new-cluster']].map(
  (flags) => makeConfig(parseArguments(flags)),
);
const join = { clusterId: 9n, peerUrls: [] };

test('a directory is created, opened or refused by its state, and a forced start needs data unless it is alone', () => {
  const error = new CodedError('member/no-database', 'refused');
  const damaged = { kind: 'damaged', damage: { kind: 'unusable', text: '' } } as const;
  const cases: [name: string, DirectoryState, plain: string, forcedAlone: string, forced?: string][] = [
    ['an empty directory', { kind: 'empty' }, 'create empty', 'create empty', 'config/start'],
    ['an empty directory with a join', { kind: 'empty', join }, 'create empty join', 'config/start'],
    ['an incomplete restore', { kind: 'incomplete', program: 'restore', error }, error.code, error.code],
    ['a log and damage with an error', { ...damaged, hasLog: true, error }, error.code, 'open forced'],
    ['no log and damage with an error', { ...damaged, hasLog: false, error }, error.code, error.code],
    ['a log and damage without an error', { ...damaged, hasLog: true }, 'open damaged', 'open forced'],
    ['no log and damage without an error', { ...damaged, hasLog: false }, 'create empty', 'create empty'],
    ['a restored directory', { kind: 'restored' }, 'open restored', 'open forced'],
    ['a complete directory with a join', { kind: 'complete', join }, 'open complete join', 'open forced'],
  ];
  for (const [name, state, ...expected] of cases) {
    const outcomes = [plain, forcedAlone, forced].map((config) => {
      try {
        const opening = decideOpening(state, config ?? assert.fail());
        return `${opening.kind} ${opening.found}${opening.join ? ' join' : ''}`;
      } catch (failure) {
        return (failure as CodedError).code;
      }
    });
    assert.deepEqual(outcomes, [expected[0], expected[1], expected[2] ?? expected[1]], name);
  }
});

test('a forced start beside other members needs a snapshot or an entry of a leader', () => {
  for (const [name, snapshotIndex, lastTerm, config, isAccepted] of [
    ['only the bootstrap entries', 0, 1, forced, false],
    ['an entry of a leader', 0, 2, forced, true],
    ['a snapshot', 3, 1, forced, true],
    ['no other members', 0, 1, forcedAlone, true],
    ['a start that is not forced', 0, 1, plain, true],
  ] as const)
    assert.equal(
      attempt(() => [checkForceHasEntries(snapshotIndex, lastTerm, config ?? assert.fail())]) !== undefined,
      isAccepted,
      name,
    );
});

test('a seat of a recovery gives the identity, with the other members as peers', () => {
  const members = [listed(1n, 'u1'), listed(2n, 'u2')];
  const first = { memberId: 2n, clusterId: 9n, instance: undefined, bootstrap: undefined, firstPeers: [members[0]] };
  assert.deepEqual(
    [firstStartOfSeat(join), firstStartOfSeat({ ...join, seat: double({ memberId: 2n, members }) })],
    [undefined, first],
  );
});
