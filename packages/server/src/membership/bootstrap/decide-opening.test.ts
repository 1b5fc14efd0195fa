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
  const cases: [DirectoryState, plain: string, forcedAlone: string, forced?: string][] = [
    [{ kind: 'empty' }, 'create empty', 'create empty', 'config/start'],
    [{ kind: 'empty', join }, 'create empty join', 'config/start'],
    [{ kind: 'incomplete', program: 'restore', error }, error.code, error.code],
    [{ ...damaged, hasLog: true, error }, error.code, 'open forced'],
    [{ ...damaged, hasLog: false, error }, error.code, error.code],
    [{ ...damaged, hasLog: true }, 'open damaged', 'open forced'],
    [{ ...damaged, hasLog: false }, 'create empty', 'create empty'],
    [{ kind: 'restored' }, 'open restored', 'open forced'],
    [{ kind: 'complete', join }, 'open complete join', 'open forced'],
  ];
  for (const [state, ...expected] of cases) {
    const outcomes = [plain, forcedAlone, forced].map((config) => {
      try {
        const opening = decideOpening(state, config ?? assert.fail());
        return `${opening.kind} ${opening.found}${opening.join ? ' join' : ''}`;
      } catch (failure) {
        return (failure as CodedError).code;
      }
    });
    assert.deepEqual(outcomes, [expected[0], expected[1], expected[2] ?? expected[1]]);
  }
});

test('a forced start beside other members needs a snapshot or an entry of a leader', () => {
  for (const [snapshotIndex, lastTerm, config, isAccepted] of [
    [0, 1, forced, false],
    [0, 2, forced, true],
    [3, 1, forced, true],
    [0, 1, forcedAlone, true],
    [0, 1, plain, true],
  ] as const)
    assert.equal(
      attempt(() => [checkForceHasEntries(snapshotIndex, lastTerm, config ?? assert.fail())]) !== undefined,
      isAccepted,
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
