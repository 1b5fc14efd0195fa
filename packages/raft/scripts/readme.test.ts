// Compares the tables in the README with the public API.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { MemoryStorage, MessageType, RawNode } from '@quorate/raft';
import { membersOf, nameOf, PublicApi } from '../../../scripts/public-api.ts';

let api: PublicApi;

before(() => {
  api = new PublicApi(fileURLToPath(new URL('../src/index.ts', import.meta.url)));
});

after(() => api.close());

/** Returns the rows of the first table under a heading of the README, without the header. */
function tableOf(heading: string) {
  const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
  const [, section] = readme.split(`\n## ${heading}\n`);
  assert.ok(section, heading);
  const [rows = ''] = section.slice(section.indexOf('\n|') + 1).split(/\n(?!\|)/, 1);
  const cells = rows.split('\n').map((row) => row.split('|').map((cell) => cell.trim()));
  return cells.slice(2).map((row) => row.slice(1, -1));
}

test('the table of options in the README is complete', () => {
  const options = api.exports.get('RaftConfig')?.flatMap(membersOf).map(nameOf);
  assert.deepEqual(
    tableOf('Options').map(([name]) => name?.replaceAll('`', '')),
    options,
  );
});

test('the README lists only existing names for those of the Go library', () => {
  const known = new Set([...api.exports.keys(), ...[...api.exports.values()].flat().flatMap(membersOf).map(nameOf)]);
  const code = tableOf("For those who know etcd's library").flatMap(([, ours]) => ours?.match(/`[^`]*`/g) ?? []);
  const names = code.flatMap((text) => /^`(?:new )?(\w+)(?:\.(\w+))?[(`]/.exec(text)?.slice(1) ?? []);
  assert.ok(names.length > 50);
  assert.deepEqual(
    names.filter((name) => name !== undefined && !known.has(name)),
    [],
  );
});

test('the documented condition for a flush holds for a Ready that acknowledges a snapshot', () => {
  const node = new RawNode({
    id: 2n,
    storage: new MemoryStorage(),
    electionTick: 10,
    heartbeatTick: 1,
    maxInflightMsgs: 8,
    random: () => 0,
  });
  // The follower learns the term first, because a new term alone demands a flush.
  node.step({ type: MessageType.MsgHeartbeat, from: 1n, to: 2n, term: 1 });
  node.advance(node.ready());
  const confState = { voters: [1n, 2n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: new Uint8Array(1), metadata: { index: 9, term: 1, confState } };
  node.step({ type: MessageType.MsgSnap, from: 1n, to: 2n, term: 1, snapshot });
  const ready = node.ready();
  assert.deepEqual(
    ready.messages.map(({ type, index }) => [type, index]),
    [[MessageType.MsgAppResp, 9]],
  );
  for (const file of ['README.md', 'examples/key-value.mjs', 'src/ready.ts']) {
    const text = readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
    const conditions = text.match(/(?<=\bif `)[^`]*mustSync[^`]*/g);
    assert.ok(conditions, file);
    for (const condition of conditions)
      assert.ok(runInNewContext(condition, { ...ready, ready }), `${file}: ${condition}`);
  }
});
