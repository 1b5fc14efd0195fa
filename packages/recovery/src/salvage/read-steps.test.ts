import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { BucketId } from '@quorate/storage';
import { Outcome } from './steps.ts';
import { type Damage, Story } from './testing/story.ts';

/**
 * @param script has a word for each request
 * @returns `+` for each write that certainly was allowed, and `?` for the others, each with the letter of its group
 */
async function permissionsOf(script: string, damage: Damage = {}): Promise<string> {
  const story = await Story.begin();
  const actAs = (username: string, authRevision = 1_000_000) =>
    Object.assign(story, { header: { username, authRevision } });
  const actions: Record<string, () => unknown> = {
    put: () => story.put('a', 'value'),
    leased: () => story.put('a', 'value', 1n),
    grant: () => story.grant(1n),
    revoke: () => story.revoke(1n),
    full: () => story.setNoSpace(true),
    free: () => story.setNoSpace(false),
    user: () => story.addUser('ann'),
    on: () => story.enableAuth(),
    off: () => story.apply({ authDisable: etcdserverpb.AuthDisableRequest.create({}) }),
    ann: () => actAs('ann'),
    root: () => actAs('root'),
    outdated: () => actAs('root', 1),
    purge: () => story.purgeLog(),
    commit: () => story.commit(),
  };
  for (const word of script.split(' ')) (actions[word] ?? assert.fail(word))();
  const { all } = await story.readSteps(damage);
  const groups = [...new Set(all.flatMap(({ group }) => group ?? []))];
  const letterOf = (group: string | undefined) => (group === undefined ? '' : 'abc'[groups.indexOf(group)]);
  return all.map(({ outcomes, group }) => (outcomes & Outcome.refused ? '?' : '+') + letterOf(group)).join(' ');
}

test('the users, alarms and leases of a checkpoint judge only the entries after their last change', async () => {
  const rows: readonly (readonly [string, string, Damage?])[] = [
    ['put user put', '+a +a'],
    ['put commit put', '+a'],
    ['put purge put', '+a'],
    ['put put', '?a ?a', { buckets: [BucketId.alarm] }],
    ['put full put free put', '?a ?b +c'],
    ['full put', '?a'],
    ['put on put', '?a +b'],
    ['on put user put', '?a +b'],
    ['on put off put', '?a +b'],
    ['on user ann put root put', '? +a'],
    ['on ann put root off ann put', '? +a'],
    ['on outdated put', '?a'],
    ['leased grant leased', '? +a'],
    ['grant purge leased', '+a'],
    ['grant leased revoke leased', '+a +a ?'],
    ['on grant leased revoke user', '?a ?a'],
    ['on grant user leased revoke', '? +a'],
    ['on grant leased revoke', '+a +a'],
  ];
  for (const [script, expected, damage] of rows) assert.equal(await permissionsOf(script, damage), expected, script);
});
