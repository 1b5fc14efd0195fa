import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import type { DatabaseOverview } from '../directory/database-overview.ts';
import { describeFindings } from './describe-findings.ts';
import type { Copy, Findings, OtherMember } from './findings.ts';
import { summarizeFiles } from './summarize-files.ts';
import { copy, damaged, findingsOf, gone, member, running, urlOf } from './testing/findings.ts';

const report = (own: Copy, others: OtherMember[] = [], more: Partial<Findings> = {}, nowMs = 0) =>
  describeFindings({ ...findingsOf(own, others), ...more }, nowMs).join('\n');
const database = (revision: number, appliedIndex: number) =>
  ({ revision, appliedIndex, liveKeys: 3 }) as DatabaseOverview;
const incomplete = { kind: 'incomplete', program: 'recover', error: new CodedError('', 'why') } as const;

test('the report has the own files, each other directory once, and the other members', () => {
  const own = { ...copy({ database: database(5, 9) }), modifiedMs: 0 };
  const old = {
    ...damaged,
    layout: layoutOf('/old'),
    contents: { ...damaged.contents, ids: undefined, last: undefined },
  };
  const leader = running(2, {
    hasMajority: true,
    last: { index: 4, term: 3 },
    instance: { origin: 'founded', id: 'b' },
  });
  const others = [
    leader,
    running(3, { members: [] }),
    { ...gone(9), problem: 'refuses' },
    running(4, { revision: undefined }),
  ];
  const choice = { kind: 'directory', text: '', copy: { ...old, layout: layoutOf('/old') } } as const;
  const more = { compared: [own, old], choice, earlierCopies: ['/aside'], names: new Map([[urlOf(9), 'nine']]) };
  assert.deepEqual(report(own, others, more, 1000).split('\n'), [
    'This member, m1, in /data:',
    '  state      complete',
    '  data of    m1, member 1 of cluster 7',
    '  history    the instance a (founded empty)',
    '  keys       3 at revision 5',
    '  log        ends with entry 10 of term 2; the database lacks 1 entry',
    '  written    1 second ago',
    '  set aside  /aside',
    '/old:',
    '  state  damaged database: bad',
    'Other members:',
    '  m2    http://m2:2380 runs with a majority, revision 5, entry 4 of term 3, instance b',
    '  m3    http://m3:2380 runs without data',
    '  nine  http://m9:2380 refuses',
    '  m4    http://m4:2380 runs',
  ]);
  assert.match(report(own, [], { choice }), /\n\/old:\n.*\nNo other member is known\.$/);
  assert.match(report(own, [], { outputPath: '/new' }), /No other member was asked\.$/);
});

test('the report shows the newest keys, the gravest damage, and an age in at least two units', () => {
  const newest = { count: 4, revision: 7, committed: database(7, 10) };
  assert.match(report(copy({ database: database(5, 10), newest })), /4 at revision 7\n.* of term 2\n/);
  assert.match(report(copy({ database: database(0, 10) })), /3 at revision 1\n/);
  assert.match(report(copy({}, incomplete)), /incomplete: why/);
  const marked = (kind: 'unusable' | 'ahead') =>
    ({ kind: 'damaged', damage: { kind, text: 'mark' }, hasLog: true }) as const;
  assert.match(report({ ...damaged, state: marked('ahead') }), /damaged: mark/);
  assert.match(report({ ...damaged, state: marked('unusable') }), /damaged database: bad/);
  const ages = {
    '0 seconds': -5,
    '119 seconds': 119_999,
    '2 minutes': 120_000,
    '2 hours': 7_200_000,
    '3 days': 259_200_000,
  };
  for (const [text, ageMs] of Object.entries(ages))
    assert.match(report({ ...copy(), modifiedMs: 7 }, [], {}, 7 + ageMs), RegExp(` ${text} ago`));
});

test('a summary tells a program whether the files are usable, and whose they are', () => {
  const members = [member(1), member(2, { isLearner: true }), member(3)];
  assert.deepEqual(summarizeFiles(copy({ members, database: database(5, 9) })), {
    state: 'usable',
    owner: 'm1',
    clusterId: '7',
    instanceId: 'a',
    voters: ['m1', 'm3'],
    revision: 5,
    keys: 3,
    last: { index: 10, term: 2 },
  });
  const copies = [copy({}, { kind: 'empty' }), copy({}, incomplete), damaged, copy({ mayLackEntries: true })];
  assert.deepEqual(
    copies.map((one) => summarizeFiles(one).state),
    ['empty', 'unusable', 'unusable', 'outdated'],
  );
  assert.equal(summarizeFiles(copy({ members: [member(1, { name: '', clientUrls: [] })] })).owner, undefined);
});
