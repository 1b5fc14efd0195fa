// Lets member 1 learn that its cluster was replaced, or tell that to former members.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContentComparison, MemberInfo } from '@quorate/api';
import { messageOf, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { PeerClient } from '@quorate/rafthttp';
import type { Instance, InstanceRecord, Replaced, Successor } from '@quorate/storage';
import { FormerMembers } from './former-members.ts';
import {
  decodeInstanceRequest,
  encodeInstanceMessage,
  type InstanceReport,
  type Introduction,
} from './instance-protocol.ts';
import { findRecovered, type OwnView } from './judge-replacement.ts';
import { SuccessorCheck } from './successor-check.ts';

const urlOf = (id: number) => `http://m${id}:2380`;
const member = (id: number, more: Partial<MemberInfo> = {}): MemberInfo => ({
  ...{ id: BigInt(id), name: `m${id}`, peerUrls: [urlOf(id)], clientUrls: ['http://c:2379'], isLearner: false },
  ...more,
});
function clusterOf(ids: readonly number[], removedId?: bigint): OwnView['cluster'] {
  const members = ids.map((id) => member(id));
  return { members, member: (id) => members.find((one) => one.id === id), isRemoved: (id) => id === removedId };
}

const [a, b] = ['a'.repeat(16), 'b'.repeat(16)];
const own: OwnView = {
  ...{ memberId: 1n, name: 'm1', peerUrls: [urlOf(1)], cluster: clusterOf([1, 2, 3]), hasPendingRequests: false },
  compareSamples: () => 'unknown',
  instance: { origin: 'founded', id: a },
  history: { clusterId: '7', instance: a, descent: [], revision: 5 },
};
const replaced: Replaced = {
  clusters: [{ history: { clusterId: '7', instance: a, descent: [] }, memberIds: ['1', '2', '3'] }],
  peerUrls: [urlOf(1), urlOf(2)],
};
const recovered: Introduction = {
  ...{ clusterId: 8n, memberId: 9n, instance: { origin: 'restored', id: b }, replaced, peerUrl: urlOf(3) },
  descent: [{ clusterId: '7', instance: a, fromRevision: 5, revision: 100 }],
};
/** A snapshot file names no cluster. */
const fromFile = (memberIds = ['1', '2', '3']): Partial<Introduction> => ({
  descent: [{ fromRevision: 5, revision: 100 }],
  replaced: { ...replaced, clusters: [{ history: { descent: [] }, memberIds }] },
});
const withInstance = (instance: Instance) => ({ instance, history: { ...own.history, instance: instance.id } });
const withRecords = (found: ContentComparison) => ({ compareSamples: () => found });
const movedFile = { ...fromFile(), peerUrl: urlOf(5) };
const elsewhere = { peerUrls: [urlOf(4)] };

const cases: Record<string, readonly [Partial<OwnView>, Partial<Introduction>, lacksWrites: boolean | undefined]> = {
  'stops without writes of its own': [{}, {}, false],
  'stops with later revisions': [{ history: { ...own.history, revision: 6 } }, {}, true],
  'stops with requests that it has not applied': [{ hasPendingRequests: true }, {}, true],
  'stops if it lists the sender, although the sender does not know its address': [elsewhere, {}, false],
  'stops if it knows all members of a restored file': [{}, fromFile(), true],
  'stops if its cluster has removed a member of that file': [{ cluster: clusterOf([1, 3], 2n) }, fromFile(), true],
  'stops for a sender at a new address that has its records': [withRecords('overlapping'), movedFile, true],
  'ignores a sender at a new address without common records': [{}, movedFile, undefined],
  'ignores a file with other records': [withRecords('different'), fromFile(), undefined],
  'ignores a copy of its data at other addresses': [elsewhere, { peerUrl: urlOf(5) }, undefined],
  'ignores a restore that replaces nothing': [{}, { replaced: undefined }, undefined],
  'ignores the replacement of another instance': [withInstance({ origin: 'founded', id: 'c' }), {}, undefined],
  'ignores its own cluster': [withInstance(recovered.instance), fromFile(), undefined],
  'ignores a file with a member that it does not know': [{}, fromFile(['1', '4']), undefined],
  'ignores a file with only one member': [{}, fromFile(['1']), undefined],
  'ignores a file while it founds a cluster': [withInstance({ origin: 'founded' }), fromFile(), undefined],
  'ignores a file while it joins a cluster': [withInstance({ origin: 'joined' }), fromFile(), undefined],
  'ignores a file after a recovery of its own': [
    { history: { ...own.history, descent: [{ fromRevision: 4, revision: 50 }] } },
    fromFile(),
    undefined,
  ],
};

for (const [name, [view, sender, lacksWrites]] of Object.entries(cases))
  test(`a former member ${name}`, () => {
    const message = encodeInstanceMessage({ ...recovered, ...sender, catchesUp: false, samples: [] });
    assert.equal(findRecovered({ ...own, ...view }, decodeInstanceRequest(message))?.lacksWrites, lacksWrites);
  });

const usualReport = { ...recovered, replaced: undefined, descent: [], standing: 'served', hasCaughtUp: true } as const;
const reportText = (more: Partial<InstanceReport> = {}) =>
  encodeInstanceMessage(double<InstanceReport>({ ...usualReport, ...more }));

interface Stranger {
  readonly view?: Partial<OwnView>;
  readonly clusterId?: bigint;
  readonly members?: readonly MemberInfo[];
  readonly report?: Partial<InstanceReport> | 'etcd';
  readonly isFirstStart?: boolean;
  readonly isLeader?: boolean;
  readonly hasForgotten?: boolean;
}

function checkOf({ view, clusterId = 7n, members = [member(1), member(2)], report, ...more }: Stranger = {}) {
  const [clock, events] = [new ManualClock(), [] as string[]];
  const current = { ...own, cluster: clusterOf([1]), ...view };
  const check = new SuccessorCheck(
    {
      ...{ clock, memberId: 1n, clusterId: 7n, cluster: current.cluster, view: () => current },
      peerClient: double<PeerClient>({
        members: async () => ({ clusterId, members }),
        instance: async () => (report === 'etcd' ? undefined : reportText(report)),
        version: async () => ({ server: '3.7.0', cluster: '3.7.0', storage: '' }),
        isDowngradeEnabled: async () => false,
      }),
      raft: { isLeader: more.isLeader ?? true, hasForgotten: () => more.hasForgotten ?? true },
      instance: {
        current: current.instance,
        recordSuccessor: async ({ cause }: Successor) => void events.push(`record ${cause}`),
        adoptReplaced: () => void events.push('adopt'),
      },
      halt: () => void events.push('halt'),
      onFatal: (error) =>
        void events.push(
          messageOf(error)
            .match(/--keep=[^`]+/g)
            ?.join(' ') ?? '',
        ),
    },
    { electionMs: 1000, dataDir: '/data', isFirstStart: more.isFirstStart ?? false },
  );
  return { check, settled: () => clock.settleAsync().then(() => events) };
}

test('a replaced member records its successor before it stops, and prints one command or both choices', async () => {
  for (const [hasPendingRequests, choices] of [
    [false, `--keep=${urlOf(3)}`],
    [true, `--keep=${urlOf(3)} --keep=/data`],
  ] as const) {
    const { check, settled } = checkOf({ view: { hasPendingRequests } });
    for (let i = 0; i < 2; i++) check.heard(recovered);
    assert.deepEqual(await settled(), ['halt', 'record recovery', choices]);
  }
});

test('a member of the new cluster takes over the duty to tell the former members', async () => {
  const { check, settled } = checkOf({ view: withInstance(recovered.instance) });
  check.heard(recovered);
  assert.deepEqual(await settled(), ['adopt']);
});

const restored = { report: { descent: recovered.descent } };
const strangers: Record<string, readonly [Stranger, stops: boolean]> = {
  'a running cluster that lists its id': [{}, true],
  'a running cluster of etcd': [{ report: 'etcd' }, true],
  'a cluster that lists its name and its address': [{ clusterId: 8n, members: [member(1, { id: 5n })] }, true],
  'a cluster with another member at its address': [{ clusterId: 8n, members: [member(1, { name: 'x' })] }, false],
  'a cluster with a namesake elsewhere': [{ clusterId: 8n, members: [member(1, elsewhere)] }, false],
  'a cluster in which it has never served': [{ members: [member(1, { clientUrls: [] })] }, false],
  'a member without a majority': [{ report: { hasCaughtUp: false } }, false],
  'a member that it has removed': [{ view: { cluster: clusterOf([1], 2n) } }, false],
  'a member that it lists': [{ hasForgotten: false }, false],
  'a member, while it still replays its log': [{ isLeader: false }, false],
  'a cluster, after a restore of its own': [{ view: withInstance({ origin: 'restored', id: a }) }, false],
  'a restored cluster, at its first start': [{ ...restored, isFirstStart: true }, true],
  'a restored cluster that may be a drill': [restored, false],
};

for (const [name, [stranger, stops]] of Object.entries(strangers))
  test(`a member that has begun alone ${stops ? 'stops' : 'serves'} beside ${name}`, async () => {
    const { check, settled } = checkOf(stranger);
    check.met({ id: 2n, urls: [urlOf(2)] });
    assert.deepEqual(await settled(), stops ? ['halt', 'record lost-data', `--keep=${urlOf(2)} --keep=/data`] : []);
  });

test('a recovered member tells each former member that it does not list, and warns of etcd', async () => {
  const [clock, told, warned] = [new ManualClock(), [] as string[], [] as unknown[]];
  const states = new Map<string, 'quorate' | 'etcd' | 'earlier'>();
  const former = new FormerMembers(
    {
      ...{ clock, memberId: 3n, clusterId: 8n, cluster: clusterOf([3, 4]), descent: () => recovered.descent },
      logger: { ...silentLogger, warn: (_, fields) => void warned.push(fields?.['peer-url']) },
      instance: {
        current: recovered.instance,
        record: double<InstanceRecord>({ replaced: { ...replaced, peerUrls: [1, 2, 4].map(urlOf) } }),
      },
      peerClient: {
        members: async () => ({ clusterId: 7n, members: [member(1), member(2)] }),
        async instance(url, text) {
          if (!states.has(url)) throw new Error('refused');
          if (states.get(url) === 'etcd') return undefined;
          if (states.get(url) === 'earlier') return reportText({ descent: undefined });
          told.push(`${url} by ${findRecovered(own, decodeInstanceRequest(text))?.peerUrl}`);
          return reportText();
        },
      },
    },
    { electionMs: 1000 },
  );
  former.start();
  await clock.settleAsync();
  states.set(urlOf(1), 'quorate').set(urlOf(2), 'etcd').set(urlOf(4), 'quorate');
  const tell = (instance: Instance, id: number) => former.tellSender(instance, [urlOf(id)]);
  assert.deepEqual([tell(own.instance, 1), tell(own.instance, 5), tell(recovered.instance, 2)], [true, false, false]);
  await clock.settleAsync();
  assert.deepEqual([told.splice(0), warned], [[`${urlOf(1)} by ${urlOf(3)}`], []]);
  await clock.advanceAsync(4000);
  assert.deepEqual([told.splice(0), warned], [[`${urlOf(1)} by ${urlOf(3)}`], [urlOf(2)]]);
  // An earlier build stops only for a removal, so its requests must get through.
  states.set(urlOf(1), 'earlier');
  await clock.advanceAsync(4000);
  assert.deepEqual([tell(own.instance, 1), warned.includes(urlOf(1))], [false, true]);
  states.set(urlOf(1), 'quorate');
  former.stop();
  await clock.advanceAsync(10_000);
  assert.deepEqual(told, []);
});
