import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { encodeWalMetadata, segmentName, Wal } from '@quorate/storage';
import { changeValue, newDeps, requestEntry, segmentBytes, tearLog } from '../testing/member-files.ts';
import { hasEarlierUsers } from './earlier-users.ts';
import { EntryChain, type Request, requestOf, SalvagedLog } from './salvaged-log.ts';
import { putOf } from './testing/story.ts';

/**
 * Writes a log with one sync for each word. `5@2` is entry 5 of term 2, `c5` commits it, and `s5@2` is its snapshot. An
 * entry with `!` is damaged, and one with `~` is torn.
 */
async function logOf(script: string, deps = newDeps(), directory = '/wal', marksSyncs = true, requests: object[] = []) {
  const options = { directory, segmentBytes, marksSyncs };
  const wal = await Wal.create(deps, options, encodeWalMetadata({ nodeId: 1n, clusterId: 7n }));
  const words = script.split(' ');
  for (const word of words) {
    const [index = 0, term = 9] = word.match(/\d+/g)?.map(Number) ?? [];
    const request = requests.shift() ?? { put: putOf('k', `<${word}>`.padEnd(40, '.')) };
    if (word[0] === 's') await wal.saveSnapshot({ index, term });
    else if (word[0] === 'c') wal.append({ term, vote: BigInt(index), commit: index }, []);
    else wal.append(undefined, [requestEntry(index, request, term)]);
    await wal.sync();
  }
  await wal.close();
  const path = `${directory}/${segmentName(0, 0)}`;
  for (const word of words) if (word.endsWith('!')) await changeValue(deps, word, path);
  for (const word of words) if (word.endsWith('~')) await tearLog(deps, word, path);
  return (await SalvagedLog.read(deps, directory)) as SalvagedLog;
}

async function chainOf(afterIndex: number, ...scripts: string[]): Promise<string> {
  const [deps, logs, words] = [newDeps(), [] as SalvagedLog[], [] as string[]];
  for (const [i, script] of scripts.entries()) logs.push(await logOf(script, deps, `/wal${i}`));
  const chain = new EntryChain(logs, afterIndex);
  await chain.visit(deps, (entry) => {
    words.push(latin1FromBytes(requestOf(entry)?.put?.value as Uint8Array).replace(/[<>.]/g, ''));
  });
  assert.equal(chain.lastIndex, afterIndex + words.length);
  return words.join(' ');
}

test('a chain follows the entries that no later leader has replaced, up to the first missing one', async () => {
  const rows: readonly (readonly [string, number, ...string[]])[] = [
    ['2@2 3@3', 1, '1@2 2@2 3@3'],
    ['', 3, '1@2 2@2 3@3'],
    ['1@2 2@3', 0, '1@2 2@2 3@2 2@3'],
    ['1@2 2@2', 0, '1@2 2@2 3@2! 4@2'],
    ['4@2 5@2', 3, '1@2 2@2 3@2! 4@2 5@2'],
    ['1@2 2@3 3@3', 0, '1@2 2@2 3@2 4@2! 2@3 3@3'],
    ['1@2 2@2 3@2 4@2', 0, '1@2 2@2! 3@2 4@2', '1@2 2@2 3@2!'],
    ['1@2 2@3', 0, '1@2 2@2 3@2', '1@2 2@3'],
    ['1@2 2@2 3@2 4@3', 0, '1@2 2@2 3@2 4@2', '1@2 2@2 3@2! 4@3'],
    ['1@2', 0, '1@2 c1 2@2 3@2 s3@3'],
    ['1@2 2@2 3@2', 0, '1@2 c1 2@2 3@2 s2@2'],
    ['1@2 2@2 3@3', 0, '1@2 2@2 c2 3@2', '1@2 2@2 3@3 c3'],
    ['1@2 2@3', 0, '1@2 2@3 c2', '1@2! 2@2! 3@2 4@2'],
  ];
  for (const [expected, ...given] of rows) assert.equal(await chainOf(...given), expected, given.join(' | '));
});

test('a log knows its highest index, the state of its end, and whether it begins without keys', async () => {
  const factsOf = async (script: string, marksSyncs = true) => {
    const log = await logOf(script, newDeps(), '/wal', marksSyncs);
    const flags = [log.beginsEmpty && 'empty', log.beginsWithSyncMark && 'marked'].filter(Boolean);
    return [log.highestIndex, log.end, ...flags, `[${[...log.committedIndexes()]}]`].join(' ');
  };
  assert.equal(await factsOf('1@1 2@2 c2 3@2'), '3 clean empty marked [1,2]');
  assert.equal(await factsOf('1@1 2@2', false), '2 clean empty []');
  assert.equal(await factsOf('1@1 c1'), '1 clean marked [1]');
  assert.equal(await factsOf('1@1 s1@1 2@2'), '2 clean marked []');
  assert.equal(await factsOf('1@1! 2@2'), '2 clean marked []');
  assert.equal(await factsOf('1@2 2@2 3@2 2@3'), '2 clean empty marked []');
  assert.equal(await factsOf('1@2 2@2~'), '1 torn empty marked []');
  assert.equal(await factsOf('1@2 2@2! c2'), '2 damaged empty marked []');
  assert.equal(await factsOf('1@2 c1 2@2! 3@2 c3'), '3 clean empty marked [1,3]');
  const log = await logOf('1@2 2@3 c2 3@3');
  assert.deepEqual(
    [0, 1, 2, 3].map((index) => log.committedAt(index)?.term),
    [undefined, 2, 3, undefined],
  );
  assert.equal(await SalvagedLog.read(newDeps(), '/none'), undefined);
});

test('a login or a raised auth revision before the first new user shows users from before the log', async () => {
  const hasUsers = async (...requests: Partial<Request>[]) => {
    const deps = newDeps();
    await logOf(requests.map((_, i) => `${i + 1}@2`).join(' '), deps, '/wal', true, requests);
    return hasEarlierUsers(deps, '/wal');
  };
  const by = (authRevision: number) => ({ header: etcdserverpb.RequestHeader.create({ authRevision }) });
  const login = { authenticate: etcdserverpb.InternalAuthenticateRequest.create({}) };
  assert.deepEqual([await hasUsers(by(1)), await hasUsers(by(1), by(2)), await hasUsers(login)], [false, true, true]);
  assert.equal(await hasUsers({ authUserAdd: etcdserverpb.AuthUserAddRequest.create({}) }, login), false);
  assert.equal(await hasUsers({ authRoleAdd: etcdserverpb.AuthRoleAddRequest.create({}) }, by(2)), false);
});
