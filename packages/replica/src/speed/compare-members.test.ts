import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { chooseLeader, type MemberSpeed, slowCauses, speedsOf } from './compare-members.ts';
import { memberSpeed } from './testing/member-speed.ts';

const electionMs = 1_000;
type Figures = Parameters<typeof memberSpeed>[1];

test('the delay of the network is the round trip to the nearest majority, by the lower measurement of each link', () => {
  const report = (id: bigint, trips: Record<number, number>) => {
    const roundTripsMs = new Map(Object.entries(trips).map(([to, ms]) => [BigInt(to), ms]));
    return { id, priority: 1, diskMs: 0, loopMs: 0, roundTripsMs };
  };
  const reports = [report(1n, { 2: 400, 3: 50 }), report(2n, { 1: 40, 3: 2 }), report(3n, {})];
  assert.deepEqual(speedsOf(reports, [1n, 2n, 3n]), [
    memberSpeed(1n, { network: 40 }),
    memberSpeed(2n, { network: 2 }),
    memberSpeed(3n, { network: Infinity, reached: [3n] }),
  ]);
});

test('a member is slow if a delay is twice as long as that of half of the others, and 20 ms longer', () => {
  const cases: [own: Figures, others: Figures[], causes: string[]][] = [
    [{ disk: 20, loop: 19, network: 40 }, [{}, {}], ['disk', 'network']],
    [{ disk: 300 }, [{ disk: 151 }, { disk: 151 }], []],
    [{ disk: 300 }, [{ disk: 150 }, { disk: 300 }], ['disk']],
    [{ disk: 300 }, [{}, { disk: 300 }, { disk: 300 }], []],
    // The busy member may have the same disk.
    [{ disk: 25 }, [{ disk: 1, loop: 30 }, { disk: 25 }], []],
    [{ network: Infinity }, [{}, {}], []],
    [{ disk: 300 }, [], []],
  ];
  for (const [own, others, causes] of cases) {
    const member = memberSpeed(1n, own);
    const all = [member, ...others.map((figures, i) => memberSpeed(BigInt(i + 2), figures))];
    assert.deepEqual(slowCauses(member, all, electionMs), causes, JSON.stringify([own, others]));
  }
});

test('a candidate is better by its connections, its speed or its priority', () => {
  const cases: [what: string, leader: Figures, candidate: Figures, reason?: string][] = [
    ['equally slow', { disk: 300 }, { disk: 1, loop: 300 }],
    ['without a sync since its start', { disk: 300 }, {}],
    ['twice as fast', { disk: 20, loop: 10, network: 10 }, { disk: 20 }, 'speed'],
    ['less than twice as fast', { disk: 300 }, { disk: 151 }],
    ['faster by less than the margin', { disk: 20 }, { disk: 1 }],
    ['faster, with a lower priority', { disk: 300, priority: 2 }, { disk: 1 }, 'speed'],
    ['faster, with priority 0', { disk: 300 }, { disk: 1, priority: 0 }],
    ['faster, without a member of the leader', { disk: 300 }, { disk: 1, reached: [1n, 2n] }],
    ['slower, with more connections', { reached: [1n, 2n] }, { disk: 300 }, 'connections'],
    ['more connections, without a majority', { reached: [1n, 2n] }, { network: Infinity }],
    ['preferred, and as fast', { disk: 20 }, { disk: 22, priority: 2 }, 'priority'],
    ['preferred, but slower', { disk: 20 }, { disk: 40, priority: 2 }],
    ['preferred to priority 0', { priority: 0 }, {}, 'priority'],
  ];
  for (const [what, leader, candidate, reason] of cases) {
    const [choice] = chooseLeader(memberSpeed(1n, leader), [memberSpeed(2n, candidate)], electionMs);
    assert.equal(choice?.reason, reason, what);
  }
});

test('of two better candidates, the first has more connections, a higher priority or lower delays', () => {
  const leader = memberSpeed(1n, { disk: 300, reached: [1n] });
  const cases: [string, Figures][] = [
    ['fewer connections despite a higher priority', { reached: [1n, 2n], priority: 3 }],
    ['a lower priority', { disk: 5 }],
    ['a slower disk', { disk: 6, priority: 2 }],
  ];
  for (const [name, worse] of cases) {
    const candidates = [memberSpeed(2n, worse), memberSpeed(3n, { disk: 5, priority: 2 })];
    assert.equal(chooseLeader(leader, candidates, electionMs)[0]?.member.id, 3n, name);
  }
});

test('with fixed figures the leadership never returns to a member', () => {
  for (let seed = 1; seed <= 2_000; seed++) {
    const random = new SeededRandom(seed);
    const ids = [1n, 2n, 3n, 4n, 5n].slice(0, 3 + nextBelow(random, 3));
    const members = ids.map((id) => {
      const reached = ids.filter((other) => other === id || nextBelow(random, 20) > 0);
      return memberSpeed(id, { disk: nextBelow(random, 100), priority: nextBelow(random, 5), reached });
    });
    // The first choice may not have caught up, so the leadership can move to each of the choices.
    const follow = (leader: MemberSpeed, earlier: readonly bigint[]) => {
      assert.ok(!earlier.includes(leader.id), `seed ${seed}: the leaders are ${[...earlier, leader.id]}`);
      const others = members.filter((member) => member !== leader);
      for (const { member } of chooseLeader(leader, others, electionMs)) follow(member, [...earlier, leader.id]);
    };
    for (const member of members) follow(member, []);
  }
});
