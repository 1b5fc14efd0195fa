import { minorVersion, scratchDir } from '@quorate/harness';
import { Etcd3 } from 'etcd3';
import { authSetUp } from '../grpc/auth-generator.ts';
import type { CallResult } from '../grpc/connection.ts';
import { bytes, opDelete, opRange, range } from '../grpc/requests.ts';
import type { Message } from '../grpc/services.ts';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { type CheckedCluster, flagsOf, type Side } from './checked-cluster.ts';
import {
  ADMIN,
  AlarmAction,
  AlarmType,
  compactionAfter,
  DowngradeAction,
  nested,
  PASSWORD,
  plainRequest,
  type Request,
} from './request.ts';
import { type Lane, type Run, resultText } from './run.ts';

/** Sends a request and compares the members. Ends the case if the cluster no longer agrees. */
type Send = (side: Side, request: Request, expected?: RegExp) => Promise<CallResult>;

interface Context {
  readonly send: Send;
  readonly cluster: CheckedCluster;
  /** The minor version of etcd. */
  readonly minor: number;
  readonly spareUrls: readonly string[];
}

interface Case {
  readonly name: string;
  readonly run: (context: Context) => Promise<unknown>;
}

const OK = /^ok$/;
const DENIED = /permission denied/;

const put = (key: string, extra: Message = {}): Message => ({ key: bytes(key), value: bytes('v'), ...extra });
const opPut = (key: string, extra?: Message): Message => ({ request_put: put(key, extra) });
const txn = (message: Message, user = ADMIN): Request => plainRequest('KV.Txn', message, user);

function withBytes(request: Request, trait: string, hex: string): Request {
  return {
    ...request,
    traits: [...request.traits, trait],
    bytes: Buffer.concat([request.bytes, Buffer.from(hex, 'hex')]),
  };
}

/** Returns a case for each kind of member. */
function throughBoth(name: string, run: (context: Context, side: Side) => Promise<unknown>): Case[] {
  return (['underTest', 'etcd'] as const).map((side) => ({
    name: `${name} ${side === 'etcd' ? 'at etcd' : 'at the server under test'}`,
    run: (context) => run(context, side),
  }));
}

/** The user u1 may write the keys from a to c, and u2 may write but not read the keys from b to f. */
const refusedRequests: readonly Case[] = [
  ...throughBoth('a denied nested put', ({ send }, side) => send(side, txn(nested(opPut('z'), 2), 'u1'), DENIED)),
  ...throughBoth('a write with a denied read', ({ send }, side) =>
    send(side, txn({ success: [opRange('z'), opPut('a')] }, 'u1'), DENIED),
  ),
  ...throughBoth('a denied put with prev_kv', ({ send }, side) =>
    send(side, txn({ success: [opPut('c', { prev_kv: true })] }, 'u2'), DENIED),
  ),
  ...throughBoth('a denied put with a lease', async ({ send }, side) => {
    const lease = side === 'etcd' ? 1 : 2;
    await send('underTest', plainRequest('Lease.LeaseGrant', { ID: lease, TTL: 900 }), OK);
    await send('underTest', plainRequest('KV.Put', put('x', { lease })), OK);
    await send(side, txn({ success: [opPut('b', { lease })] }, 'u1'), DENIED);
  }),
  ...throughBoth('a write with a read at a compacted or future revision', async ({ send, cluster }, side) => {
    await send('underTest', plainRequest('KV.Put', put('a')), OK);
    const { revision } = cluster.view;
    await send('underTest', plainRequest('KV.Compact', { revision }), OK);
    await send(side, txn({ success: [opPut('new'), opRange('a', '', { revision: 2 })] }), /has been compacted/);
    await send(side, txn({ success: [opPut('new'), opRange('a', '', { revision: revision + 9 })] }), /future revision/);
  }),
  ...throughBoth('a grant with an inverted range', async ({ send }, side) => {
    const grant = plainRequest('Auth.RoleGrantPermission', { name: 'r1', perm: range('key9', 'key10') });
    await send(side, grant, /invalid auth management/);
    // A member with a higher auth revision would drop this put.
    await send('underTest', plainRequest('KV.Put', put('a')), OK);
  }),
  ...throughBoth('writes with NOSPACE', async ({ send }, side) => {
    const alarm = (action: number) =>
      plainRequest('Maintenance.Alarm', { action, memberID: 1, alarm: AlarmType.noSpace });
    await send('underTest', alarm(AlarmAction.activate), OK);
    await send(side, txn({ success: [opPut('a')] }), /space exceeded/);
    await send(side, txn(nested(opPut('a'), 2)));
    await send('underTest', alarm(AlarmAction.deactivate), OK);
  }),
];

const unusualRequests: readonly Case[] = [
  ...throughBoth('a name that is not UTF-8', async ({ send }, side) => {
    const name = bytes('j\xfcrgen');
    await send(side, plainRequest('Auth.UserGet', { name }, 'anonymous'));
    await send(side, plainRequest('Auth.UserAdd', { name, password: name, options: {} }));
    await send(side, plainRequest('Auth.UserDelete', { name }));
  }),
  ...throughBoth('a transaction nested 60 deep', ({ send }, side) => send(side, txn(nested(opPut('a'), 60)), OK)),
  ...throughBoth('a delete and a put of one key, and a compaction', async ({ send, cluster }, side) => {
    const request = txn({ success: [opDelete('y', '\0'), opPut('z')] });
    await send('underTest', plainRequest('KV.Put', put('z')), OK);
    await send(side, request);
    await send(side, compactionAfter(request, cluster.view.revision));
  }),
  ...throughBoth('a field with a wrong wire type', ({ send }, side) =>
    // The lease, which is a varint, follows as an empty byte string.
    send(side, withBytes(plainRequest('KV.Put', put('a')), 'a wrong wire type', '1a00')),
  ),
];

async function useEtcd3({ send, cluster }: Context): Promise<void> {
  await send('underTest', plainRequest('KV.Put', put('a')), OK);
  await send('underTest', plainRequest('KV.Put', put('c', { value: bytes('other') })), OK);
  await send('underTest', plainRequest('KV.Put', put('b')), OK);
  const client = new Etcd3({ hosts: cluster.underTest.endpoint, auth: { username: ADMIN, password: PASSWORD } });
  try {
    // The client encodes an empty range_end, which must not mean all keys from the first key on.
    const compare = {
      key: bytes('a'),
      range_end: bytes(''),
      target: 'Value',
      result: 'Equal',
      value: bytes('v'),
    } as const;
    const { succeeded } = await client.kv.txn({ compare: [compare], success: [opPut('1')], failure: [opPut('2')] });
    const { deleted } = await client.delete().inRange('b');
    if (!succeeded || deleted !== '1')
      throw new Error(`the compare gives ${succeeded}, and ${deleted} keys are deleted`);
  } finally {
    client.close();
  }
  await send('underTest', plainRequest('KV.Range', range('a')), OK);
}

async function addTwoLearners({ send, cluster, minor, spareUrls }: Context): Promise<void> {
  for (const [index, url] of spareUrls.entries()) {
    const expected = index === 0 || minor >= 6 ? OK : /too many learner/;
    await send('underTest', plainRequest('Cluster.MemberAdd', { peerURLs: [url], isLearner: true }), expected);
  }
  for (const { ID } of cluster.view.members.filter(({ isLearner }) => isLearner)) {
    await send('underTest', plainRequest('Cluster.MemberRemove', { ID }), OK);
  }
}

/** The server may refuse the downgrade. If it accepts, all members must survive the lower cluster version. */
async function downgrade({ send, cluster, minor }: Context): Promise<void> {
  const request = { action: DowngradeAction.enable, version: `3.${minor - 1}` };
  const { ok } = await send('underTest', plainRequest('Maintenance.Downgrade', request));
  if (ok) await cluster.waitClusterVersion(minor - 1);
  await send('underTest', plainRequest('KV.Put', put('a')), OK);
}

const cases: readonly Case[] = [
  ...refusedRequests,
  ...unusualRequests,
  { name: 'a compare and a delete of the client etcd3', run: useEtcd3 },
  { name: 'a second learner', run: addTwoLearners },
  // This case changes the cluster version, so it is the last one.
  { name: 'a downgrade by one version', run: downgrade },
];

/** Ends a case after a verdict that {@link Lane} has handled. */
class ClusterEnded extends Error {}

async function runCase(lane: Lane, name: string, { run: body }: Case, cluster: CheckedCluster): Promise<void> {
  const { kinds, spareUrls } = lane.run.settings;
  const send: Send = async (side, request, expected) => {
    const member = side === 'etcd' ? cluster.etcdMembers[0] : cluster.underTest;
    const { result, verdict } = await lane.send(name, member, request);
    if (verdict.type !== 'agreed') throw new ClusterEnded(verdict.type);
    // The responses of etcd depend on its patch.
    if (side === 'underTest' && expected?.test(resultText(result)) === false) {
      throw new Error(`${request.method} gives "${resultText(result)}", not ${expected}`);
    }
    return result;
  };
  try {
    await body({ send, cluster, minor: minorVersion(kinds.etcd), spareUrls });
  } catch (error) {
    await lane.discardCluster();
    if (!(error instanceof ClusterEnded)) throw error;
    if (error.message === 'failed') return;
  }
  lane.run.report.pass(name);
}

/** etcd before 3.4.25 and 3.5.8 stores a grant with an empty key. The grant must permit nothing after the move. */
async function checkEmptyKeyGrant({ report, settings: { kinds } }: Run, name: string): Promise<void> {
  const cluster = await Cluster.start({ kinds: [kinds.etcd], directory: scratchDir('agreement'), extraArgs: flagsOf });
  const [member] = cluster.members as [ClusterMember];
  const attemptsOfUser = async (): Promise<string[]> => {
    const login = await member.connection.unary('Auth.Authenticate', { name: 'u1', password: PASSWORD });
    const metadata = { token: login.ok ? String(login.message.token) : '' };
    const attempts = [
      ['KV.Put', put('b')],
      ['KV.Range', range('f')],
      ['KV.Put', put('f')],
    ] as const;
    const results = attempts.map(([method, request]) => member.connection.unary(method, request, { metadata }));
    return (await Promise.all(results)).map(resultText);
  };
  try {
    for (const { method, request } of authSetUp) await member.connection.unary(method, { ...request, options: {} });
    const perm = range('', '\0', { permType: 2 });
    const granted = await member.connection.unary('Auth.RoleGrantPermission', { name: 'r1', perm });
    if (!granted.ok) return report.skip(name, `this etcd refuses the grant (${granted.details})`);
    await member.connection.unary('Auth.AuthEnable', {});
    const before = await attemptsOfUser();
    await member.stop();
    member.kind = kinds.underTest;
    member.start();
    await member.server?.waitHealthy();
    const expected = `ok${',etcdserver: permission denied'.repeat(2)}`;
    const results = { [kinds.etcd]: before, [kinds.underTest]: await attemptsOfUser() };
    const wrong = Object.entries(results).filter(([, texts]) => texts.join() !== expected);
    report.verdict(
      name,
      wrong.map(([kind, texts]) => `${kind} responds to put b, get f and put f: ${texts.join(', ')}`),
    );
  } finally {
    await cluster.close();
  }
}

/** Sends fixed requests that are known to be dangerous. The cases share a cluster while its members agree. */
export async function runCases(run: Run, filter: string): Promise<void> {
  const nameOf = (what: string): string => `${run.name}, case: ${what}`;
  // The leader carries out a downgrade. As the leader, the server also applies an entry that stops all etcd members.
  await run.inLane(nameOf('a new cluster'), 'underTest', async (lane) => {
    for (const one of cases) {
      const name = nameOf(one.name);
      if (!name.includes(filter)) continue;
      const cluster = await lane.cluster({ isAuthEnabled: true });
      await run.report.guard(name, () => runCase(lane, name, one, cluster));
    }
    await lane.finishCluster(nameOf('the whole state at the end'));
  });
  const name = nameOf('a stored grant with an empty key');
  if (name.includes(filter) && minorVersion(run.settings.kinds.etcd) < 6) {
    await run.report.guard(name, () => checkEmptyKeyGrant(run, name));
  }
}
