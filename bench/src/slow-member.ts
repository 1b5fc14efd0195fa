import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { etcdserverpb } from '@quorate/api';
import { parseMetrics, utf8ToBytes } from '@quorate/base';
import {
  cutLink,
  launch,
  launchCluster,
  PeerNetwork,
  type RunningServer,
  removeScratchDir,
  slowDisk,
  waitUntil,
} from '@quorate/harness';
import { connect } from './loads.ts';
import { callAtRate, percentile } from './paced-calls.ts';
import { etcdCommand, type ServerKind } from './servers.ts';

const { PutRequest } = etcdserverpb;
const request = PutRequest.encode(PutRequest.create({ key: utf8ToBytes('key'), value: new Uint8Array(256) }));
const putsPerSecond = 20;
const putTimeoutMs = 2000;
const warmUpPuts = 400;
const healthySeconds = 3;
const measuredSeconds = 10;
const kills = 5;
const outageMsGoal = 250;
const outageMsMax = 30_000;

/** The members by their role before the trouble. The client uses `follower`. */
type Roles = Readonly<Record<'leader' | 'follower' | 'third', RunningServer>>;
type Put = () => Promise<unknown>;
type EndTrouble = () => unknown;

interface Trouble {
  readonly name: string;
  /** The time that the cluster has to react, before the measurement begins. */
  readonly reactionSeconds?: number;
  readonly hasProxies?: boolean;
  /** Starts the trouble. The case without this function kills the leader. */
  readonly begin?: (roles: Roles, network: PeerNetwork) => EndTrouble | Promise<EndTrouble>;
}

interface Result {
  readonly healthyMs: number;
  /** The latencies of the puts, or the times without a write. */
  readonly timesMs: readonly number[];
  readonly failed: number;
  readonly leaderChanges: number;
  readonly meetsGoal: boolean;
}

const nameOf = ({ options }: RunningServer): string => options.membership?.name ?? '';

function suspendLeader({ leader: { child } }: Roles): EndTrouble {
  let tenths = 0;
  const timer = setInterval(() => child.signal(++tenths % 5 === 0 ? 'SIGCONT' : 'SIGSTOP'), 100);
  return () => {
    clearInterval(timer);
    child.signal('SIGCONT');
  };
}

function delayLeader({ leader, follower, third }: Roles, network: PeerNetwork): EndTrouble {
  for (const other of [follower, third]) {
    network.delay(nameOf(leader), nameOf(other), 40);
    network.delay(nameOf(other), nameOf(leader), 40);
  }
  return () => network.heal();
}

function cutFollower({ leader, follower }: Roles, network: PeerNetwork): EndTrouble {
  cutLink(network, nameOf(leader), nameOf(follower));
  return () => network.heal();
}

export const troubles: readonly Trouble[] = [
  { name: 'none', begin: () => () => undefined },
  { name: 'disk-leader', begin: ({ leader }) => slowDisk(leader, 300) },
  { name: 'disk-follower', begin: ({ follower }) => slowDisk(follower, 300) },
  { name: 'suspended', reactionSeconds: 10, begin: suspendLeader },
  { name: 'distant', reactionSeconds: 10, hasProxies: true, begin: delayLeader },
  { name: 'cut', reactionSeconds: 10, hasProxies: true, begin: cutFollower },
  { name: 'kill' },
];

async function readMetric({ clientUrl }: RunningServer, name: string): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return parseMetrics(text, new Set([name])).get(name)?.[0]?.value ?? Number.NaN;
}

/** The third member counts the changes, because no trouble affects it. */
const countLeaderChanges = ({ third }: Roles) => readMetric(third, 'etcd_server_leader_changes_seen_total');
const countFailed = (latencies: readonly number[]) => latencies.filter((ms) => ms === Infinity).length;
const putFor = (seconds: number, put: Put) =>
  callAtRate(putsPerSecond, (started) => started < seconds * putsPerSecond, put);

/** Runs `work` with a client of a follower. */
async function withClient<Value>(
  members: readonly RunningServer[],
  work: (roles: Roles, put: Put) => Promise<Value>,
): Promise<Value> {
  let leader: RunningServer | undefined;
  await waitUntil('a leader', outageMsMax, async () => {
    const leads = await Promise.all(members.map((member) => readMetric(member, 'etcd_server_is_leader')));
    leader = members[leads.indexOf(1)];
    return leader !== undefined;
  });
  const [follower, third] = members.filter((member) => member !== leader);
  assert.ok(leader && follower && third);
  const client = connect(follower.clientPort);
  const put = () => client.unary('/etcdserverpb.KV/Put', request, { timeoutMs: putTimeoutMs });
  return work({ leader, follower, third }, put).finally(() => client.close());
}

/** Returns the median latency after a warm-up. A cold cluster would make the goal easier. */
async function measureHealthy(_: Roles, put: Put): Promise<number> {
  for (let done = 0; done < warmUpPuts; done += 4) await Promise.all([put(), put(), put(), put()]);
  return percentile(await putFor(healthySeconds, put), 0.5);
}

async function measureKills(members: RunningServer[], healthyMs: number): Promise<Result> {
  const timesMs: number[] = [];
  let [failed, leaderChanges] = [0, 0];
  const killLeader = async (roles: Roles, put: Put) => {
    // These puts give the member that was restarted the time to connect to both others.
    await putFor(1, put);
    const changesBefore = await countLeaderChanges(roles);
    const killedMs = performance.now();
    await roles.leader.kill();
    let outageMs = Infinity;
    const goesOn = () => outageMs === Infinity && performance.now() - killedMs < outageMsMax;
    const latencies = await callAtRate(putsPerSecond, goesOn, async () => {
      await put();
      outageMs = Math.min(outageMs, performance.now() - killedMs);
    });
    timesMs.push(outageMs);
    failed += countFailed(latencies);
    leaderChanges += (await countLeaderChanges(roles)) - changesBefore;
    members[members.indexOf(roles.leader)] = await launch(roles.leader.options);
  };
  while (timesMs.length < kills) await withClient(members, killLeader);
  return { healthyMs, timesMs, failed, leaderChanges, meetsGoal: percentile(timesMs, 0.5) < outageMsGoal };
}

async function measure(kind: ServerKind, { begin, reactionSeconds = 0, hasProxies }: Trouble): Promise<Result> {
  const network = new PeerNetwork();
  const kinds = new Array(3).fill(kind === 'etcd' ? 'etcd37' : 'quorate');
  const options = kind === 'etcd' ? { command: etcdCommand } : { extraArgs: ['--autopilot'] };
  const members = await launchCluster(kinds, hasProxies ? network : undefined, options);
  try {
    const healthyMs = await withClient(members, measureHealthy);
    if (begin === undefined) return await measureKills(members, healthyMs);
    return await withClient(members, async (roles, put) => {
      const changesBefore = await countLeaderChanges(roles);
      const end = await begin(roles, network);
      const timesMs = (await putFor(reactionSeconds + measuredSeconds, put)).slice(reactionSeconds * putsPerSecond);
      await end();
      const [failed, leaderChanges] = [countFailed(timesMs), (await countLeaderChanges(roles)) - changesBefore];
      const meetsGoal = failed === 0 && percentile(timesMs, 0.5) <= 2 * healthyMs;
      return { healthyMs, timesMs, failed, leaderChanges, meetsGoal };
    });
  } finally {
    await Promise.all(members.map((member) => member.kill()));
    await network.close();
    for (const { dataDir } of members) removeScratchDir(dirname(dataDir));
  }
}

const headings = ['healthy', 'p50', 'p99', 'failed', 'changes', 'goal'];
const formatMs = (ms: number): string => (ms === Infinity ? 'fails' : ms.toFixed(ms < 100 ? 1 : 0));

function cellsOf({ healthyMs, timesMs, failed, leaderChanges, meetsGoal }: Result): string[] {
  const times = [healthyMs, percentile(timesMs, 0.5), percentile(timesMs, 0.99)].map(formatMs);
  return [...times, `${failed}`, `${leaderChanges}`, meetsGoal ? 'met' : 'missed'];
}

function printLine(name: string, groups: readonly (readonly string[])[]): void {
  const texts = groups.map((cells) =>
    cells
      .map((cell) => cell.padStart(7))
      .join(' ')
      .padEnd(8 * headings.length - 1),
  );
  console.log([name.padEnd(13), ...texts].join(' | ').trimEnd());
}

/** Measures puts while one of three members is slow or dead. The exit code is 1 if Quorate misses a goal. */
export async function compareSlowMembers(kinds: readonly ServerKind[], chosen: readonly Trouble[]): Promise<void> {
  printLine(
    'times in ms',
    kinds.map((kind) => [kind]),
  );
  printLine(
    'case',
    kinds.map(() => headings),
  );
  for (const trouble of chosen) {
    const groups: string[][] = [];
    for (const kind of kinds) {
      const result = await measure(kind, trouble);
      if (kind === 'quorate' && !result.meetsGoal) process.exitCode = 1;
      groups.push(cellsOf(result));
    }
    printLine(trouble.name, groups);
  }
}
