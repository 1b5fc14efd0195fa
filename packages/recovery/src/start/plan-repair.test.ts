import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Permissions, planRepair, type RepairFindings } from './plan-repair.ts';

/** By default a single member with `--continue-after-damage` has found a damaged database. */
function planOf(change: Partial<RepairFindings & Permissions>): string {
  const damage = { kind: 'unusable', place: 'database' } as const;
  const found = {
    damage,
    hasLog: true,
    mayLackVolume: false,
    healings: 0,
    hasHealingFailed: false,
    hasSalvaged: false,
  };
  const plan = planRepair({ ...found, ...change }, { salvages: true, namesOtherMembers: false, ...change });
  return plan.kind === 'give-up' ? (plan.reason ?? 'give-up') : plan.kind;
}

const failed = { hasHealingFailed: true };

function salvaged({
  ids = [1n],
  removedIds = [] as bigint[],
  metIds = [] as bigint[],
  auth = {},
  unchecked = 0,
  more = {},
}) {
  const facts = { state: { members: ids.map((id) => ({ id })), removedIds }, auth, counts: { unchecked } };
  const result = { facts, memberId: 1n, keys: 1, losses: [], highestRevision: 5, lastRecordRevision: 5, ...more };
  return { ...failed, salvage: { result, record: { confirmedIds: metIds }, earlierRevision: 0 } as never };
}

const notAlone = /do not prove/;
const rows: readonly (readonly [string, Partial<RepairFindings & Permissions>, RegExp])[] = [
  ['heals before it salvages', {}, /^heal$/],
  ['heals without a permission, also a second time', { salvages: false, healings: 1 }, /^heal$/],
  ['does not heal a third time', { healings: 2 }, /^try-salvage$/],
  ['does not heal without a log', { hasLog: false }, /^try-salvage$/],
  ['does not heal a snapshot file', { damage: { kind: 'unusable', place: 'snapshot' } }, /^try-salvage$/],
  ['leaves the files of another history alone', { damage: { kind: 'different', place: 'log' } }, /^give-up$/],
  ['salvages after a failed healing', failed, /^try-salvage$/],
  ['needs the flag for a salvage', { ...failed, salvages: false }, /^give-up$/],
  ['salvages only once', { ...failed, hasSalvaged: true }, /^give-up$/],
  ['does not salvage beside members in the flags', { ...failed, namesOtherMembers: true }, /flags name other/],
  ['does not salvage if a volume may be missing', { ...failed, mayLackVolume: true }, /unmounted/],
  ['continues with a salvage of the only member', salvaged({}), /^continue$/],
  ['does not continue beside a listed member', salvaged({ ids: [1n, 2n] }), notAlone],
  ['does not continue as another member', salvaged({ ids: [2n] }), notAlone],
  ['does not continue beside a member that it has met', salvaged({ metIds: [2n] }), notAlone],
  ['continues if that member is removed', salvaged({ metIds: [2n], removedIds: [2n] }), /^continue$/],
  ['does not continue with an uncertain list', salvaged({ more: { areMembersUncertain: true } }), notAlone],
  ['does not continue without keys', salvaged({ more: { keys: 0 } }), /no key/],
  ['does not switch authentication on', salvaged({ auth: { isSwitchedOn: true } }), /authentication/],
  ['does not change the password of root', salvaged({ auth: { password: 'new' } }), /authentication/],
  ['does not serve an unchecked value', salvaged({ unchecked: 1 }), /a value is damaged/],
];

for (const [name, change, expected] of rows) test(`a start ${name}`, () => assert.match(planOf(change), expected));
