import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, etcdserverpb } from '@quorate/api';
import {
  type Access,
  isFailure,
  type KeyComparison,
  metricsOf,
  type Observations,
  type Responder,
  statusOf,
} from '../observations.ts';
import { readingOf } from '../reading.ts';
import {
  all,
  type Changes,
  codes,
  commands,
  examine,
  hashes,
  responder,
  textOf,
  withThird,
} from '../testing/examples.ts';

const move = (changes: Changes, access?: Partial<Access>) =>
  examine(all({ version: '3.7.5', authRevision: 1, ...changes }), {
    isMoveRequested: true,
    stored: access && { v2: new Map(), access: { users: [], roles: new Map(), ...access } },
  });

/** m3 runs Quorate. */
const mixed = (own: Changes = {}, etcd: Changes = {}): Responder[] => [
  ...all({ version: '3.7.5', authRevision: 1, ...etcd }, [1n, 2n]),
  responder(3n, { version: '3.7.5', authRevision: 1, isQuorate: true, ...own }),
];

function compared(responders: readonly Responder[], changes: Partial<KeyComparison> = {}): Partial<Observations> {
  const equal = { revision: 40, keys: 10, groups: [[1n, 2n, 3n]], differingKeys: 0, firstDiffering: [] };
  return {
    caughtUp: new Map(responders.map(({ now }) => [now.id, { first: now, last: now }])),
    keyComparison: { ...equal, lowerRevisions: new Map(), failures: new Map(), ...changes },
  };
}

const split: Partial<KeyComparison> = {
  groups: [[1n, 2n], [3n]],
  differingKeys: 1,
  firstDiffering: [{ key: Buffer.from('a\x1b[2J'), missingAt: [1n, 2n], fields: [] }],
};

test('an old patch is reported on request and beside Quorate, but not in a plain run on etcd', () => {
  assert.deepEqual(codes(examine(all({ version: '3.5.21' }))), []);
  assert.deepEqual(codes(move({ version: '3.5.21' })), ['warning patch-outdated 1,2,3']);
  assert.equal(codes(examine(mixed({}, { version: '3.7.0' })))[0], 'warning patch-outdated 1,2');
  assert.deepEqual(codes(move({ version: '3.7.0', isQuorate: true })), []);
});

test('the advised patch fixes the differences of its minor version that can matter', () => {
  const withoutUsers = textOf(move({ version: '3.5.21' }));
  assert.match(withoutUsers, /Upgrade to etcd 3\.5\.33 .*\(nested-cost, fixed in 3\.5\.33\)/s);
  assert.doesNotMatch(withoutUsers, /nested-permissions|empty-range-end|skipped-reads/);
  const withUsers = textOf(move({ version: '3.5.21', authRevision: 4 }));
  assert.match(withUsers, /Upgrade to etcd 3\.5\.36 .*nested-permissions/s);
  assert.doesNotMatch(withUsers, /invalid-grant/);
  assert.equal(textOf(move({ version: '3.5.21', authRevision: 4 }, {})), withoutUsers);
  assert.match(textOf(move({ version: '3.5.36', authRevision: 4 })), /^Healthy.*has no known difference/s);
});

test('the permission that a member shows for the role root is no invalid grant', () => {
  const grants = [authpb.Permission.create({ rangeEnd: Buffer.from([0]) })];
  assert.deepEqual(codes(move({}, { roles: new Map([['root', grants]]) })), []);
  assert.deepEqual(
    codes(move({}, { roles: new Map([['app', grants]]) })).map((code) => code.trim()),
    ['note invalid-grant'],
  );
});

test('releases outside 3.4 to 3.7 are critical, and an unknown program is skipped', () => {
  assert.deepEqual(codes(move({ version: '3.3.27' })), ['critical release-unsupported 1,2,3']);
  assert.deepEqual(commands(move({ version: '3.8.0-alpha.0' })), ['c1:1,c2:1,c3:1 downgrade enable 3.7.0']);
  assert.match(textOf(move({ metrics: { problem: 'none' } })), /Skipped releases: the program or its version/);
});

test('only grants that permit nothing are named', () => {
  const ranges = [
    ['', ''],
    ['', '\0'],
    ['b', 'a'],
    ['a', 'a'],
    ['a', ''],
    ['a', 'b'],
    ['a', '\0'],
    ['\0', '\0'],
  ];
  const grants = ranges.map(([key = '', end = '']) =>
    authpb.Permission.create({ key: Buffer.from(key), rangeEnd: Buffer.from(end) }),
  );
  assert.deepEqual(move({}, { roles: new Map([['r', grants]]) }).findings[0]?.steps[0]?.details, [
    'role r: the key ""',
    'role r: from "" to "\\x00"',
    'role r: from "b" to "a"',
    'role r: from "a" to "a"',
  ]);
  assert.match(textOf(move({}, { roles: new Map([['r', grants.slice(4)]]) })), /^Healthy.*checked 0 users and 1 role/s);
});

test('a name that is not UTF-8 is quoted as bytes, and gets no command beside etcd 3.7', () => {
  const access = { users: ["caf\udce9'; x", 'café'] };
  assert.deepEqual(
    commands(move({ version: '3.6.18' }, access))?.map((one) => one.split('> ')[1]),
    ["user delete -- $'caf\\351\\047\\073\\040x'"],
  );
  assert.deepEqual([codes(move({}, access)), commands(move({}, access))], [['note name-not-utf8'], []]);
});

test('an alarm of an unknown type gets the command that ends it, and NOSPACE keeps its own steps', () => {
  assert.deepEqual(commands(move({ alarms: [{ name: 'NONE', memberId: 1n }] })), ['c1:1 alarm disarm']);
  const full = move({ alarms: [{ name: 'NOSPACE', memberId: 1n }] });
  assert.deepEqual(codes(full), ['critical alarm-nospace 1', 'warning alarm-during-move']);
  assert.deepEqual(full.findings[1]?.steps[0]?.commands, []);
});

test('a learner that is listed as a voter is found, but a learner that was just promoted is not', () => {
  const codesFor = (earlier: Changes) =>
    codes(examine(withThird({ isRaftLearner: true }, earlier), { isMoveRequested: true })).filter((one) =>
      one.includes('learner'),
    );
  assert.deepEqual(codesFor({}), ['warning learner-listed-as-voter 3']);
  assert.deepEqual(codesFor({ isLearner: true }), []);
});

test('the reading has alarms without a type, the auth revision and the divergent entries', () => {
  const errors = ['memberID:7 ', '', 'memberID:7 alarm:9 ', 'etcdserver: no leader'];
  const text = [
    'etcd_server_id{server_id="0"} 1',
    'etcd_debugging_auth_revision 6',
    'quorate_divergent_entries_total{difference="v2-keys"} 2',
    'quorate_divergent_entries_total{difference="two-alarms"} 0',
  ].join('\n');
  const reading = readingOf(etcdserverpb.StatusResponse.create({ errors }), { text });
  assert.ok(!isFailure(reading));
  assert.deepEqual(
    statusOf(reading)?.alarms.map(({ name, memberId }) => `${name} ${memberId}`),
    ['NONE 7', 'NONE 0', '9 7'],
  );
  assert.deepEqual(
    [metricsOf(reading)?.authRevision, metricsOf(reading)?.divergentEntries],
    [6, new Map([['v2-keys', 2]])],
  );
});

test('equal keys take the place of hashes that are not comparable', () => {
  const apart = hashes({ release: '3.5' }, { release: '3.5' }, { hash: 2 });
  assert.match(textOf(examine(mixed(), { ...apart, ...compared(mixed()) })), /^Healthy/);
  const cutShort = compared(mixed(), { cutShort: { problem: 'time' } });
  assert.match(textOf(examine(mixed(), { ...apart, ...cutShort })), /Skipped hashes: m3/);
});

test('beside Quorate the user chooses the side, and learns what is lost', () => {
  const diagnosis = examine(mixed(), compared(mixed(), split));
  assert.deepEqual(codes(diagnosis), ['critical key-mismatch 3']);
  const text = textOf(diagnosis);
  assert.match(text, /"a\\x1b\[2J": missing at m1 and m2.*save member-1.db.*save member-3.db.*You lose the keys/s);
  assert.doesNotMatch(text, /member remove \d|--replace/);
  assert.match(textOf(examine(all(), compared(all(), split))), /member remove 3/);
});

test('the result of the comparison decides how serious divergent entries are', () => {
  const reporting = (id: string) => mixed({ divergentEntries: new Map([[id, 2]]) });
  const members = reporting('skipped-reads');
  assert.deepEqual(codes(examine(members)), ['warning divergent-entries 3']);
  assert.match(
    textOf(examine(members)),
    /skipped-reads, 2 times: an affected etcd member applies the writes.*doctor --move/s,
  );
  assert.deepEqual(codes(examine(members, compared(members))), ['note divergent-entries 3']);
  const partial = compared(members, { groups: [[1n, 3n]], failures: new Map([[2n, { problem: 'timeout' }]]) });
  assert.deepEqual(codes(examine(members, partial)), ['warning divergent-entries 3']);
  assert.deepEqual(codes(examine(members, compared(members, split))), [
    'critical key-mismatch 3',
    'critical divergent-entries 3',
  ]);
  for (const id of ['hashed-password', 'constructor'])
    assert.deepEqual(codes(examine(reporting(id), compared(reporting(id)))), ['warning divergent-entries 3']);
});

test('without a comparison, only idle members at the same index have different auth revisions', () => {
  const codesFor = (own: Changes, earlier?: Changes) =>
    codes(examine([...all({ authRevision: 5 }, [1n, 2n]), responder(3n, { authRevision: 4, ...own }, earlier)]));
  assert.deepEqual(codesFor({}), ['critical auth-revision-mismatch 3']);
  assert.deepEqual(codesFor({ appliedIndex: 4_999, committedIndex: 4_999 }), []);
  assert.deepEqual(codesFor({}, { appliedIndex: 4_999 }), []);
  assert.deepEqual(codesFor({}, { authRevision: 3 }), []);
});

test('different auth revisions do not change the exit code of a plain run without authentication', () => {
  const responders = [
    ...all({ version: '3.7.5', authRevision: 5 }, [1n, 2n]),
    responder(3n, { version: '3.7.5', authRevision: 4 }),
  ];
  assert.deepEqual(codes(examine(responders, { isAuthEnabled: false })), ['note auth-revision-mismatch 3']);
  assert.deepEqual(codes(examine(responders, { isAuthEnabled: false, isMoveRequested: true })), [
    'warning auth-revision-mismatch 3',
  ]);
});

test('a cluster with users is told which requests need more permissions than in its old release', () => {
  const notes = (version: string, users: string[]) =>
    codes(move({ version }, { users })).filter((code) => code.includes('stricter-permissions'));
  assert.deepEqual(notes('3.6.18', ['root', 'app']), ['note stricter-permissions 1,2,3']);
  assert.deepEqual([notes('3.6.18', ['root']), notes('3.7.5', ['root', 'app'])], [[], []]);
});
