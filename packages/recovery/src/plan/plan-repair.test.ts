import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { type Permissions, planRepair, type RepairFindings, type SalvageTrial } from './plan-repair.ts';

/** By default a single member with `--continue-after-damage` has found a damaged database. */
function planOf(change: Partial<RepairFindings & Permissions>): string {
  const damage = { kind: 'unusable', place: 'database' } as const;
  const found = { damage, databaseBytes: 9, hasLog: true, hasOtherMembers: false };
  const plan = planRepair({ ...found, ...change }, { replaces: false, losses: 'named', ...change });
  if (plan.kind === 'give-up') return plan.reason;
  return 'space' in plan ? `${plan.kind} in ${plan.space.databaseBytes}` : plan.kind;
}

const failed = { healing: { reason: '' } };
const piloted = { ...failed, replaces: true, hasOtherMembers: true };

function salvaged({
  ids = [1n],
  removedIds = [] as bigint[],
  metIds = [] as bigint[],
  auth = {},
  unchecked = 0,
  more = {},
}) {
  const facts = { state: { members: ids.map((id) => ({ id })), removedIds }, auth, counts: { unchecked } };
  const result = {
    facts,
    memberId: 1n,
    keys: 1,
    losses: [],
    highestRevision: 5,
    lastRecordRevision: 5,
    databaseBytes: 4,
    ...more,
  };
  return { ...failed, salvage: double<SalvageTrial>({ result, record: { confirmedIds: metIds }, otherRevision: 0 }) };
}

test('a salvage continues above the revisions of other files and members', () => {
  const { salvage, healing } = salvaged({});
  const found = { damage: { kind: 'unusable' }, databaseBytes: 9, hasLog: true, hasOtherMembers: false } as const;
  const bumpFor = (otherRevision: number) => {
    const findings = { ...found, healing, salvage: { ...salvage, otherRevision } };
    const plan = planRepair(findings, { replaces: false, losses: 'named' });
    return plan.kind === 'salvage' && plan.work.kind === 'restore' && plan.work.isSalvage && plan.work.revisionBump;
  };
  assert.deepEqual([0, 5, 105].map(bumpFor), [1e9, 1e9, 1e9 + 100]);
});

const notAlone = /do not prove/;
const rows: readonly (readonly [string, Partial<RepairFindings & Permissions>, RegExp])[] = [
  ['tries a healing first', { replaces: true, cluster: 'intact' }, /^try-healing$/],
  [
    'heals without a permission',
    { losses: 'none', healing: { space: { databaseBytes: 3, logBytes: 0 } } },
    /^heal in 3$/,
  ],
  ['does not heal without a log', { hasLog: false }, /^try-salvage$/],
  ['does not heal a snapshot file', { damage: { kind: 'unusable', place: 'snapshot' } }, /^try-salvage$/],
  ['leaves the files of another history alone', { damage: { kind: 'different', place: 'log' } }, /another history/],
  ['asks the other members before a replacement', piloted, /^ask-members$/],
  ['tries a salvage before it waits for unknown members', { ...failed, replaces: true }, /^try-salvage$/],
  ['prefers a majority to a salvage', { ...salvaged({}), replaces: true, cluster: 'intact' }, /^replace in 9$/],
  ['needs the permission for a replacement', { ...piloted, replaces: false, cluster: 'intact' }, /other members/],
  ['keeps the files while the cluster cannot help', { ...piloted, cluster: { reason: 'no majority' } }, /no majority/],
  ['tries the log before a flipped bit', { bits: 'untried' }, /^try-healing$/],
  ['asks the cluster before it restores a bit', { ...piloted, bits: 'untried' }, /^ask-members$/],
  ['prefers a majority to a flipped bit', { ...piloted, bits: 'untried', cluster: 'intact' }, /^replace/],
  ['restores a bit if no majority helps', { ...piloted, bits: 'untried', cluster: { reason: '' } }, /^try-bits$/],
  ['restores a bit before a salvage', { ...failed, bits: 'untried' }, /^try-bits$/],
  ['needs no salvage after a restored bit', { ...failed, bits: 'restored' }, /^heal in 0$/],
  ['salvages after a failed healing', failed, /^try-salvage$/],
  ['does not salvage if the caller allows only a healing', { ...failed, onlyHeals: true }, /no healing helps/],
  ['does not repeat a failed salvage', { ...failed, salvage: { reason: 'no room' } }, /no room/],
  ['needs no flag for a salvage that loses no write', { ...salvaged({}), losses: 'none' }, /^salvage in 8$/],
  ['needs the flag to lose writes', { ...salvaged({ more: { losesWrites: true } }), losses: 'none' }, /may lose/],
  ['loses writes with the flag', salvaged({ more: { losesWrites: true } }), /^salvage/],
  ['keeps the history of a member that serves all keys', { ...failed, losses: 'none', servesAllKeys: true }, /history/],
  [
    'lets an operator accept any loss',
    { ...salvaged({ ids: [2n], unchecked: 1 }), mayLackVolume: true, losses: 'any' },
    /^salvage/,
  ],
  ['does not salvage beside other members', { ...failed, losses: 'any', hasOtherMembers: true }, /other members/],
  [
    'lets an operator leave the other members',
    { ...failed, hasOtherMembers: true, leavesCluster: true },
    /^try-salvage$/,
  ],
  ['does not salvage if a volume may be missing', { ...failed, mayLackVolume: true }, /unmounted/],
  ['continues with a salvage of the only member', salvaged({}), /^salvage/],
  ['does not continue beside a listed member', salvaged({ ids: [1n, 2n] }), notAlone],
  ['does not continue as another member', salvaged({ ids: [2n] }), notAlone],
  ['does not continue beside a member that it has met', salvaged({ metIds: [2n] }), notAlone],
  ['continues if that member is removed', salvaged({ metIds: [2n], removedIds: [2n] }), /^salvage/],
  ['does not continue with an uncertain list', salvaged({ more: { areMembersUncertain: true } }), notAlone],
  ['does not continue without keys', salvaged({ more: { keys: 0 } }), /no key/],
  ['does not switch authentication on', salvaged({ auth: { isSwitchedOn: true } }), /authentication/],
  ['does not change the password of root', salvaged({ auth: { password: 'new' } }), /authentication/],
  ['does not serve an unchecked value', salvaged({ unchecked: 1 }), /a value is damaged/],
];

for (const [name, change, expected] of rows) test(`the plan ${name}`, () => assert.match(planOf(change), expected));
