import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slowMembersOf } from '@quorate/base';
import type { Hash, Observations, Responder } from './observations.ts';
import {
  all,
  type Changes,
  codes,
  commands,
  directory,
  examine,
  hashes,
  listed,
  piloted,
  responder,
  textOf,
  three,
  withThird,
} from './testing/examples.ts';

const dayMs = 86_400_000;
const unreadable = { problem: 'rejected' };
const codesOf = (...input: Parameters<typeof examine>) => codes(examine(...input));
const commandsOf = (...input: Parameters<typeof examine>) => commands(examine(...input));

test('a healthy cluster gets one line', () => {
  assert.equal(
    textOf(examine(all(), hashes({}, {}, {}))),
    'Healthy. Examined 3 of 3 members, leader m1, revision 40, 1.0 MB.\n',
  );
});

test('a member that cannot be reached is down only if its peers have lost it too', () => {
  assert.deepEqual(codesOf(all({}, [1n, 2n])), ['note member-not-examined 3']);
  assert.deepEqual(codesOf(all({ metrics: unreadable }, [1n])), [
    'warning member-not-examined 2',
    'warning member-not-examined 3',
  ]);
  assert.deepEqual(codesOf(all({ connected: [1n, 2n] }, [1n, 2n])), [
    'warning member-down 3',
    'warning no-failure-tolerated 3',
  ]);
});

test('a dead voter beside its replacement gets the advice to remove it', () => {
  const members = [1n, 2n, 3n, 4n].map((id) => listed(id));
  const adviceFor = (more: object) => textOf(examine(all({ members, connected: [1n, 2n, 3n], ...more })));
  assert.match(adviceFor(piloted), /needs only 2 of 3 voters.*--remove-dead-voters-after/);
  assert.doesNotMatch(adviceFor({}), /--remove-dead-voters-after/);
});

test('a member that hangs is a warning before its peers notice, unlike one behind a firewall', () => {
  const silent = (hangs: boolean) =>
    codesOf(all({}, [1n, 2n]), { failed: [{ endpoint: 'http://c3:1', isGiven: false, problem: '', hangs }] });
  assert.deepEqual(silent(true), ['warning member-hangs 3', 'warning no-failure-tolerated 3']);
  assert.deepEqual(silent(false), ['note member-not-examined 3']);
});

test('a member that has lost its log is no running voter, although its peers are connected to it', () => {
  const members = [1n, 2n, 3n, 4n, 5n].map((id) => listed(id));
  const diagnosis = examine(all({ members, connected: [1n, 2n, 3n, 4n], lostLogs: [4n] }));
  assert.deepEqual(codes(diagnosis).sort(), [
    'warning member-down 5',
    'warning member-lost-log 4',
    'warning no-failure-tolerated 4,5',
  ]);
  assert.match(textOf(diagnosis), /Start or remove m5\./);
});

test('without a majority, the doctor advises the start of the dead member, and not of the wiped member', () => {
  const text = textOf(examine([responder(1n, { leader: 0n, connected: [1n, 2n], lostLogs: [2n] })]));
  assert.match(text, /Missing: m2 \(it has lost its data\) and m3/);
  assert.match(text, /1\. Start or reconnect m3, with the data directory unchanged/);
});

test('another cluster is critical at an endpoint of the user, but not at an advertised URL', () => {
  const foreign = (isGiven: boolean) =>
    responder(9n, { clusterId: 0xdn, committedIndex: 1e6, endpoint: 'http://c3:1', isGiven });
  assert.equal(codesOf([foreign(true), ...all({}, [1n, 2n])])[0], 'critical cluster-id-mismatch 9');
  const advertised = examine([foreign(false), ...all({}, [1n, 2n])]);
  assert.equal(advertised.status, 'healthy');
  assert.match(textOf(advertised), /c3:1 leads to another cluster/);
});

test('a member that is down is critical if another cluster has a member with its name and peer URL', () => {
  const members = three.slice(2).map((member) => ({ ...member, id: 9n }));
  const restored = responder(9n, { clusterId: 0xdn, endpoint: 'http://c3:1', isGiven: false, members });
  assert.equal(codesOf([restored, ...all({ connected: [1n, 2n] }, [1n, 2n])])[0], 'critical history-mismatch 3');
});

test('members that disagree are reported, except during an election', () => {
  assert.deepEqual(codesOf(withThird({ leader: 2n })), ['warning leader-mismatch 3']);
  assert.deepEqual(codesOf(withThird({ leader: 2n }, { leader: 1n })), []);
  assert.deepEqual(codesOf(withThird({ members: three.slice(1) })), ['warning member-list-mismatch 3']);
  assert.deepEqual(codesOf(withThird({ leader: 0n })), [
    'warning member-without-leader 3',
    'warning no-failure-tolerated 3',
  ]);
});

test('a majority without a leader gets no advice to force a new cluster', () => {
  const diagnosis = examine(all({ leader: 0n }));
  assert.deepEqual(codes(diagnosis), ['critical no-leader 1,2,3']);
  assert.doesNotMatch(textOf(diagnosis), /recover/);
});

test('a cluster that serves no linearizable read is critical, although its members name a leader', () => {
  const read = { problem: 'no response' };
  assert.deepEqual(codesOf(all({ read })), ['critical reads-fail 1,2,3']);
  assert.deepEqual(codesOf(all({ read, connected: [] }, [2n])), ['critical majority-lost 1,3']);
  assert.deepEqual(codesOf(all({ read, metrics: unreadable }, [2n])), ['critical majority-lost 1,3']);
  assert.deepEqual(codesOf(withThird({ read })), ['warning member-fails-reads 3', 'warning no-failure-tolerated 3']);
});

test('a learner that remembers its leader does not hide a lost majority', () => {
  const lost = { members: [...three, listed(4n, { isLearner: true })], connected: [] };
  const learner = responder(4n, { ...lost, isLearner: true });
  const alone = (connected: bigint[]) => codesOf([responder(4n, { isLearner: true, members: unreadable, connected })]);
  assert.deepEqual([alone([4n]), alone([1n, 4n])], [['critical no-leader 4'], ['critical cluster-unreachable 4']]);
  assert.deepEqual(codesOf([learner, responder(2n, { ...lost, leader: 0n })]), ['critical majority-lost 1,3']);
});

test('recovery starts from the voter with the newest log, and warns about unseen members', () => {
  const members = [...three, listed(4n), listed(5n), listed(6n, { isLearner: true })];
  const lost = { members, leader: 0n, connected: [] };
  const responders = [
    responder(1n, { ...lost, term: 90 }),
    responder(2n, { ...lost, committedIndex: 5_001 }),
    responder(6n, { ...lost, committedIndex: 5_002, isLearner: true }),
  ];
  const diagnosis = examine(responders);
  assert.deepEqual(codes(diagnosis), ['critical majority-lost 3,4,5']);
  assert.equal(diagnosis.findings[0]?.recoverFrom, 2n);
  assert.equal(
    commands(diagnosis)?.[2],
    'quorate recover --keep=<its data directory> --backup=<location of the backup> <its usual flags>',
  );
  assert.match(
    textOf(diagnosis),
    /1\. Start or reconnect 1 of them.*m6 .* is a learner.* not seen the data of m3, m4 and m5, which may be newer.*To compare/s,
  );
  const alarms = [{ name: 'CORRUPT', memberId: 2n }];
  const corrupt = examine([
    ...responders.slice(0, 2),
    responder(6n, { ...lost, committedIndex: 5_002, isLearner: true, alarms }),
  ]);
  assert.equal(corrupt.findings[0]?.recoverFrom, 1n);
});

test('a member with a slow disk is the last choice for a recovery, because its disk may lack committed entries', () => {
  const lost = { members: [...three, listed(4n), listed(5n)], leader: 0n, connected: [] };
  const slowMembers = [{ id: 1n, cause: 'disk', delayMs: 8_000, text: '', advice: '' }] as const;
  const reporter = responder(2n, { ...lost, isQuorate: true, slowMembers });
  const diagnosis = examine([responder(1n, { ...lost, isQuorate: true, committedIndex: 5_001 }), reporter]);
  assert.equal(diagnosis.findings[0]?.recoverFrom, 2n);
  assert.match(textOf(diagnosis), /Compare the logs before you recover/);
});

test('a recovery starts from the disk with the most entries, and first saves the writes that are only in memory', () => {
  const lost = { members: [...three, listed(4n), listed(5n)], leader: 0n, connected: [], isQuorate: true };
  const survivor = (id: bigint, committedIndex: number, syncedIndex: number, changes: Changes = {}) =>
    responder(id, { ...lost, committedIndex, syncedIndex, ...changes });
  const advice = (...survivors: Responder[]) => {
    const diagnosis = examine(survivors);
    return [diagnosis.findings[0]?.recoverFrom, /Do not stop (\w+)/.exec(textOf(diagnosis))?.[1]];
  };
  assert.deepEqual(advice(survivor(1n, 57, 16), survivor(2n, 57, 58)), [2n, undefined]);
  assert.deepEqual(advice(survivor(1n, 57, 16), survivor(2n, 40, 40)), [2n, 'm1']);
  assert.deepEqual(advice(survivor(1n, 57, 16)), [1n, 'm1']);
  // A slow disk may still be the most complete one.
  assert.deepEqual(advice(survivor(1n, 57, 57), survivor(2n, 40, 40, { slowMembers: slow(1, 'disk', 1) })), [
    1n,
    undefined,
  ]);
  assert.match(
    textOf(examine([survivor(1n, 57, 16, { appliedIndex: 50 })])),
    /If its log reaches entry 50, do not import/,
  );
  const learner = (index: number) => survivor(2n, index, index, { isLearner: true });
  assert.deepEqual(advice(survivor(1n, 57, 16), learner(57)), [2n, undefined]);
  assert.deepEqual(advice(learner(57), survivor(3n, 57, 57)), [3n, undefined]);
  assert.equal(commandsOf([survivor(1n, 57, 16)])?.[0], 'c1:1 get "" --prefix --consistency=s -w json > keys.json');
});

test('the logs name the member to recover from if none responds', () => {
  const failed = [{ endpoint: 'c1:1', isGiven: true, problem: 'no response', hangs: true }];
  const offline = (...directories: Observations['directories']) => examine([], { failed, directories });
  const source = (...directories: Observations['directories']) => offline(...directories).findings[0]?.recoverFrom;
  assert.deepEqual(commands(offline()), [
    'quorate utl inspect -w json DATA_DIR > member-NAME.json',
    'c1:1 doctor member-*.json',
  ]);
  assert.equal(source(directory(1n, 2, 90), directory(2n, 3, 20)), 2n);
  assert.equal(source(directory(1n, 3, 20, { committedIndex: 20 }), directory(2n, 3, 21)), 2n);
  assert.equal(source(directory(1n, 3, 20), directory(2n, 3, 21, { members: [listed(2n, { isLearner: true })] })), 1n);
  const ofQuorate = { instance: 'a1', members: [listed(2n, { isLearner: true })] };
  assert.equal(source(directory(1n, 3, 20, { instance: 'a1' }), directory(2n, 3, 21, ofQuorate)), 2n);
  assert.equal(source(directory(1n, 3, 20), directory(2n, 3, 21, { clusterId: 0xdn })), undefined);
  assert.match(
    textOf(offline(directory(1n, 3, 20), { path: 'd2', problem: 'it has no data' })),
    /recover from m1 .* d2 is left out.* not seen the data of m2 and m3, which may be newer/s,
  );
  assert.match(textOf(offline(directory(1n, 3, 20), directory(2n, 3, 9))), /a majority is left: m1 and m2/);
});

test('the log of a member that waits is compared with the members that respond', () => {
  const members = [...three, listed(4n), listed(5n)];
  const source = (committedIndex: number) =>
    examine(all({ members, leader: 0n, connected: [] }, [1n]), {
      directories: [directory(2n, 4, committedIndex, { members, committedIndex })],
    }).findings[0]?.recoverFrom;
  assert.deepEqual([source(4_999), source(5_001)], [1n, 2n]);
  const longer = examine(all({ members, leader: 0n, connected: [] }, [1n]), { directories: [directory(2n, 4, 5_001)] });
  assert.match(textOf(longer), /recover from m1 .*The log of m2 goes further/s);
});

test('members that were added get the command that completes or undoes it', () => {
  const members = [...three, listed(0xan, { isLearner: true })];
  const learner = (appliedIndex: number) =>
    examine([...all({ members }), responder(0xan, { members, isLearner: true, appliedIndex })]);
  assert.deepEqual(commands(learner(5_000)), ['c1:1,c2:1,c3:1 member promote a']);
  assert.deepEqual(codes(learner(10)), ['warning member-lagging 10']);
  const unstarted = examine(all({ members: [...three, listed(4n, { name: '', clientUrls: [] })] }));
  assert.deepEqual(codes(unstarted), [
    'warning member-not-started 4',
    'warning no-failure-tolerated 4',
    'note even-voters',
  ]);
  assert.deepEqual(commands(unstarted), [
    'etcd <its usual flags> --initial-cluster-state=existing --initial-cluster=<its name>=http://p4:1,m1=http://p1:1,m2=http://p2:1,m3=http://p3:1',
    'c1:1,c2:1,c3:1 member remove 4',
  ]);
});

test('writes during the examination are no lag', () => {
  const busy = responder(1n, { committedIndex: 9_000, appliedIndex: 9_000 }, { committedIndex: 5_000 });
  assert.deepEqual(codesOf([busy, ...all({}, [2n, 3n])]), []);
});

test('hashes name the minority, and are compared only after the same compaction', () => {
  const differing = examine(all(), hashes({ hash: 2 }, {}, {}));
  assert.deepEqual(codes(differing), ['critical hash-mismatch 1']);
  assert.deepEqual(commands(differing), [
    'c1:1 snapshot save member-1.db',
    'c1:1 move-leader 2',
    'c2:1,c3:1 member remove 1',
    'c2:1,c3:1 member add --learner --peer-urls=http://p1:1 m1',
  ]);
  assert.doesNotMatch(textOf(examine(all(), hashes({ hash: 2 }, { hash: 3 }, {}))), /member remove \d/);
  assert.deepEqual(codesOf(all(), hashes({ hash: 2, release: '3.5' }, {}, {})), []);
  const compacted = examine(all(), hashes({ hash: 2, compactRevision: 9 }, {}, {}));
  assert.match(textOf(compacted), /^No problem found, but.*Skipped hashes: m1: no other member/s);
});

test('different revisions at one index are critical, unless the member is applying entries', () => {
  assert.deepEqual(codesOf(withThird({ revision: 2 })), ['critical revision-mismatch 3']);
  assert.deepEqual(codesOf(withThird({ revision: 41 }, { revision: 40 })), []);
});

const freeSpace = 'c1:1,c2:1,c3:1 free-space';

test('one command frees the space of a full database', () => {
  const full = { bytes: 1e9, alarms: [{ name: 'NOSPACE', memberId: 1n }] };
  for (const state of [full, { ...full, compactRevision: 40 }, { bytes: 9e8 }])
    assert.deepEqual(commandsOf(all(state)), [freeSpace]);
});

const noSpace = { bytes: 1e9, bytesInUse: 1e9, alarms: [{ name: 'NOSPACE', memberId: 1n }] };
const liveData = (bytes: number) => ({ prefixes: { largest: [], keys: 10, bytes, isPartial: false } });

test('keys are deleted first if they fill the database, and not their history', () => {
  const deletes = ['c1:1,c2:1,c3:1 del --prefix <prefix>', freeSpace];
  assert.deepEqual(commandsOf(all(noSpace), liveData(9e8)), deletes);
  assert.deepEqual(commandsOf(all({ ...noSpace, compactRevision: 40 }), { prefixes: unreadable }), deletes);
  assert.deepEqual(commandsOf(all({ bytes: 9e8, bytesInUse: 9e8 }), liveData(8.5e8)), deletes);
  assert.deepEqual(commandsOf(all({ ...noSpace, compactRevision: 40 }), liveData(1e8)), [freeSpace]);
  assert.deepEqual(commandsOf(all(noSpace), liveData(5e8)), [freeSpace]);
});

test('the doctor leaves space to the autopilot, except for what that does not do', () => {
  assert.deepEqual(commandsOf(all({ ...noSpace, ...piloted }), liveData(6e8)), [
    'c1:1,c2:1,c3:1 del --prefix <prefix>',
  ]);
  assert.deepEqual(commandsOf(all({ ...noSpace, ...piloted, bytesInUse: 1e6 })), []);
  assert.deepEqual(commandsOf(all({ ...noSpace, autopilot: { compacts: false } })), [freeSpace]);
  const mixed = [responder(1n, noSpace), ...all({ ...noSpace, ...piloted, bytesInUse: 1e6 }, [2n, 3n])];
  assert.deepEqual(commandsOf(mixed), [freeSpace]);
  for (const [name, state] of [
    ['a file with free pages', { bytes: 1e9 }],
    ['a database near its quota', { bytes: 8.2e8, bytesInUse: 8.2e8 }],
    ['a history that was never compacted', { revision: 2e5, compactRevision: -1 }],
  ] as const)
    assert.deepEqual(codesOf(all({ ...state, ...piloted })), [], name);
});

test('the doctor promises the end of NOSPACE only where an autopilot decides about that alarm', () => {
  const alarms = [{ name: 'NOSPACE', memberId: 3n }];
  const stepsOf = (responders: Responder[]) =>
    JSON.stringify(examine(responders).findings.find(({ code }) => code === 'alarm-nospace')?.steps);
  const down = { alarms, connected: [1n, 2n] };
  assert.match(stepsOf(all({ ...down, ...piloted }, [1n, 2n])), /leader ends the alarm of m3.*alarm disarm/);
  const withoutLeader = stepsOf([responder(1n, down), responder(2n, { ...down, ...piloted })]);
  assert.match(withoutLeader, /ends the alarm.*free-space/);
  assert.doesNotMatch(stepsOf(all({ alarms, ...piloted })), /alarm disarm/);
});

test('the doctor promises the end of CORRUPT only for a member that is or will be removed', () => {
  const textFor = (memberId: bigint, changes: Changes = piloted, third: Partial<Hash> = {}) =>
    textOf(examine(all({ ...changes, alarms: [{ name: 'CORRUPT', memberId }] }), hashes({}, {}, third)));
  const promise = /autopilot ends the alarm.*alarm disarm/s;
  assert.match(textFor(9n), promise);
  assert.match(textFor(3n, piloted, { hash: 2 }), promise);
  for (const text of [textFor(0n), textFor(9n, {}), textFor(3n)]) assert.doesNotMatch(text, promise);
  assert.doesNotMatch(textFor(3n), /repairs it/, 'an autopilot repairs only a member whose keys differ');
});

test('the doctor leaves repairs and promotions to the autopilot', () => {
  assert.deepEqual(commandsOf(all(piloted), hashes({}, {}, { hash: 2 })), [
    'quorate recover --keep=http://p1:1 --replace <its usual flags>',
  ]);
  assert.doesNotMatch(textOf(examine(all({ ...piloted, connected: [1n, 2n] }, [1n, 2n]))), /member add/);
  const members = [...three, listed(4n, { isLearner: true })];
  const failed = [{ endpoint: 'http://c4:1', isGiven: false, problem: '', hangs: true }];
  const joining = examine(all({ ...piloted, members, connected: [1n, 2n, 3n, 4n] }), { failed });
  assert.deepEqual([codes(joining), commands(joining)], [['warning learner-not-promoted 4'], []]);
});

test('no member with disputed data is chosen to lead, to get a vote or to recover from', () => {
  const walFsync = new Map([
    [0.5, 0],
    [1, 500],
    [Number.POSITIVE_INFINITY, 500],
  ]);
  const slowLeader = [responder(1n, { walFsync }), ...all({}, [2n, 3n])];
  assert.match(textOf(examine(slowLeader, hashes({}, { hash: 2 }, {}))), /move-leader 3/);
  assert.doesNotMatch(textOf(examine(slowLeader, hashes({}, { hash: 2 }, { hash: 3 }))), /move-leader/);

  const members = [...three, listed(4n, { isLearner: true })];
  const withLearner = [...all({ members }), responder(4n, { members, isLearner: true })];
  assert.doesNotMatch(textOf(examine(withLearner, hashes({ hash: 2 }, {}, {}))), /member promote/);

  const five = [...three, listed(4n), listed(5n)];
  const lost = examine(all({ members: five, leader: 0n, connected: [] }, [1n, 2n]), hashes({}, { hash: 2 }));
  assert.deepEqual([codes(lost)[0], lost.findings[0]?.recoverFrom], ['critical majority-lost 3,4,5', undefined]);
  // The two voters that are down may agree with m3.
  assert.doesNotMatch(textOf(examine(all({ members: five }), hashes({}, {}, { hash: 2 }))), /member remove \d/);
});

test('space is reported before it runs out', () => {
  assert.deepEqual(codesOf(withThird({ bytes: 8e8 })), ['warning quota-near 3']);
  assert.deepEqual(codesOf(withThird({ bytes: 9.6e8 })), ['critical quota-near 3']);
  assert.deepEqual(commandsOf(withThird({ bytes: 3e8 })), ['c3:1 defrag']);
  assert.deepEqual(codesOf(all({ revision: 2e5, compactRevision: -1, bytes: 1e7, bytesInUse: 1e7 })), [
    'warning never-compacted',
  ]);
  assert.deepEqual(codesOf(all({ revision: 2e5, bytes: 1e7, bytesInUse: 1e7 })), []);
});

test('a disk that has just become slow is found, and its leader is moved', () => {
  const buckets = (slow: number) =>
    new Map([
      [0.002, 1e6],
      [0.256, 1e6],
      [0.512, 1e6 + slow],
      [Number.POSITIVE_INFINITY, 1e6 + slow],
    ]);
  const leader = (earlier: number) => [
    responder(1n, { walFsync: buckets(9) }, { walFsync: buckets(earlier) }),
    ...all({}, [2n, 3n]),
  ];
  assert.deepEqual(codesOf(leader(0)), ['warning disk-slow 1']);
  assert.deepEqual(commandsOf(leader(0)), ['c1:1 move-leader 2']);
  assert.deepEqual(codesOf(leader(9)), []);
  // A stalled disk ends no sync, so only the other members report it.
  const besideStalled = [...leader(0).slice(0, 2), responder(3n, { slowMembers: slow(2, 'disk', 8) })];
  assert.deepEqual(textOf(examine(besideStalled)).match(/move-leader \d/g), ['move-leader 3']);
});

const slow = (member: number, cause: string, seconds: number) =>
  slowMembersOf(`quorate_member_slow{cause="${cause}",member="${member}"} 1
quorate_member_delay_seconds{cause="${cause}",member="${member}"} ${seconds}`);

test('a busy member gets advice about its load and not about its disk', () => {
  const waits = (bound: number, count: number) =>
    new Map([
      [bound / 2, 0],
      [bound, count],
      [Number.POSITIVE_INFINITY, count],
    ]);
  const busy = (bound: number, earlier: number, more = {}) => [
    responder(1n, { loopWait: waits(bound, 2000), ...more }, { loopWait: waits(bound, earlier) }),
    ...all({}, [2n, 3n]),
  ];
  assert.deepEqual(codesOf(busy(0.008, 1900)), []);
  assert.deepEqual(codesOf(busy(0.032, 1900)), ['note event-loop-slow 1']);
  assert.deepEqual(codesOf(busy(0.512, 1900)), ['warning event-loop-slow 1']);
  const syncs = (bound: number) => busy(0.512, 2000, { walFsync: waits(bound, 2000) });
  assert.deepEqual(codesOf(syncs(0.032)), ['note event-loop-slow 1']);
  assert.deepEqual(codesOf(syncs(0.256)), ['warning disk-slow 1', 'note event-loop-slow 1']);
  assert.deepEqual(commandsOf(busy(0.512, 1900)), ['c1:1 top']);
  assert.deepEqual(codesOf(busy(0.512, 2000)), ['note event-loop-slow 1']);
  assert.deepEqual(codesOf(busy(0.512, 1900, { slowMembers: slow(1, 'event-loop', 0.4) })), ['warning member-slow 1']);
});

test('a slow member is named once with its cause, also if only its peers report it', () => {
  const far = examine(all({ slowMembers: slow(3, 'network', 0.08) }));
  assert.deepEqual(codes(far), ['note member-slow 3']);
  assert.match(textOf(far), /m3 is much slower than the other members: a network round trip [^;]* 80 ms\./);
  assert.deepEqual(codesOf(all({ slowMembers: slow(3, 'disk', 0.3) }, [1n, 2n])), [
    'warning member-slow 3',
    'note member-not-examined 3',
  ]);
});

test('a slow leader is moved to a fast member, unless the autopilot chooses the leader', () => {
  const slowMembers = [...slow(1, 'event-loop', 0.05), ...slow(2, 'disk', 0.05)];
  assert.deepEqual(codesOf(all({ slowMembers })), ['warning member-slow 1', 'note member-slow 2']);
  assert.deepEqual(commandsOf(all({ slowMembers })), ['c1:1 move-leader 3']);
  assert.deepEqual(commandsOf(all({ slowMembers, ...piloted })), []);
});

test('a certificate is reported near its end, relative to its lifetime', () => {
  const valid = (fromDay: number, toDay: number) => {
    const validity = { notBeforeMs: fromDay * dayMs, notAfterMs: toDay * dayMs };
    return codesOf(all(), { certificates: [{ endpoint: 'c2:1', subject: '', isIssuer: false, ...validity }] });
  };
  assert.deepEqual([valid(-300, 31), valid(-1, 1)], [[], []]);
  assert.deepEqual(valid(-300, 29), ['warning certificate-expiring 2']);
  assert.deepEqual(
    [...valid(-9, -1), ...valid(1, 9)],
    ['critical certificate-invalid 2', 'critical certificate-invalid 2'],
  );
});

test('versions may differ in their patch level', () => {
  assert.deepEqual(codesOf(withThird({ version: '3.7.1' })), ['note version-skew 3']);
  assert.deepEqual(codesOf(withThird({ version: '3.6.0' })), ['warning version-skew 3']);
  assert.deepEqual(codesOf(withThird({ version: '3.6.0', downgradeTarget: '3.6.0' })), [
    'warning downgrade-in-progress',
  ]);
});

test('names cannot control the terminal or the shell', () => {
  const members = [listed(1n), listed(2n), listed(3n, { name: "-$(x)'\x1b\n" })];
  const text = textOf(examine(all({ members, connected: [] }, [1n, 2n])));
  assert.ok(text.includes(String.raw`--peer-urls=http://p3:1 -- $'-$(x)\'\033\012'`), text);
  assert.ok(!text.includes('\x1b'));
});
