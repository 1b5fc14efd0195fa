import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Child, launch, prepareCluster, type RunningServer, removeScratchDir, sleep } from '@quorate/harness';
import { median } from './rows.ts';
import { etcdCommand, type ServerKind } from './servers.ts';

const loadProgram = fileURLToPath(new URL('../../conformance/.bin/faultload', import.meta.url));
const callKinds = ['put', 'txn', 'get', 'renew'] as const;
/** The load runs this long after the election. */
const calmMs = 500;
const pollMs = 10;
const electionMsMax = 30_000;
/** A call may wait this much longer than the election takes. */
const extraWaitMsGoal = 300;

interface Load {
  readonly calls: number;
  readonly failed: Partial<Record<(typeof callKinds)[number], number>>;
  readonly errors: Readonly<Record<string, number>>;
  readonly longestMs: number;
  readonly twice: number;
  readonly lost: number;
}

interface Round extends Load {
  readonly electionMs: number;
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

export interface LeaderFault {
  readonly name: string;
  begin(leader: RunningServer, successor: RunningServer): unknown;
  /** Returns the member that takes the place of the former leader. */
  end(leader: RunningServer): RunningServer | Promise<RunningServer>;
}

const statusOf = (member: RunningServer) => member.post<Status>('maintenance/status', {});

async function moveLeader(from: RunningServer, to: RunningServer): Promise<void> {
  await from.post('maintenance/transfer-leadership', { targetID: (await statusOf(to)).header.member_id });
}

function thaw(leader: RunningServer): RunningServer {
  leader.child.signal('SIGCONT');
  return leader;
}

export const leaderFaults: readonly LeaderFault[] = [
  { name: 'kill', begin: (leader) => leader.kill(), end: (leader) => launch(leader.options) },
  { name: 'freeze', begin: (leader) => leader.child.signal('SIGSTOP'), end: thaw },
  { name: 'restart', begin: (leader) => leader.stop(), end: (leader) => launch(leader.options) },
  { name: 'transfer', begin: moveLeader, end: (leader) => leader },
];

async function findLeader(members: readonly RunningServer[]): Promise<RunningServer> {
  for (const endMs = performance.now() + electionMsMax; performance.now() < endMs; await sleep(pollMs)) {
    const statuses = await Promise.all(members.map(statusOf));
    const leader = members[statuses.findIndex((status) => status.leader === status.header.member_id)];
    if (leader !== undefined) return leader;
  }
  throw new Error('the cluster elects no leader');
}

/** The clients use the first member, which is a follower when the fault begins. */
async function runRound(members: RunningServer[], fault: LeaderFault): Promise<Round> {
  const [own, second] = members as [RunningServer, RunningServer];
  if ((await findLeader(members)) === own) await moveLeader(own, second);
  const leader = await findLeader(members.slice(1));
  const others = members.filter((member) => member !== leader);
  const load = new Child(loadProgram, [own.endpoint]);
  await load.waitForLog(/ready/);
  const startMs = performance.now();
  const begun = fault.begin(leader, others[1] as RunningServer);
  await findLeader(others);
  const electionMs = performance.now() - startMs;
  await Promise.all([begun, sleep(calmMs)]);
  if ((await load.stop('SIGTERM', electionMsMax)) !== 0) throw new Error(`the load has failed: ${load.stderr}`);
  const returned = await fault.end(leader);
  members[members.indexOf(leader)] = returned;
  await returned.waitHealthy();
  return { ...(JSON.parse(load.stdout) as Load), electionMs };
}

async function measure(kind: ServerKind, fault: LeaderFault, rounds: number, otherProgram?: string): Promise<Round[]> {
  const kinds = new Array(3).fill(kind === 'etcd' ? 'etcd37' : 'quorate');
  const prepared = await prepareCluster(kinds, kind === 'etcd' ? { command: etcdCommand } : {});
  const isOther = (index: number) => index > 0 && otherProgram !== undefined;
  const members = await Promise.all(
    prepared.map((options, index) =>
      launch(isOther(index) ? { ...options, command: otherProgram as string, commandArgs: [] } : options),
    ),
  );
  try {
    const results: Round[] = [];
    while (results.length < rounds) results.push(await runRound(members, fault));
    return results;
  } finally {
    await Promise.all(members.map((member) => member.kill()));
    for (const { dataDir } of members) removeScratchDir(dirname(dataDir));
  }
}

const headings = ['calls', ...callKinds, 'twice', 'lost', 'election', 'extra', 'extra max'];

function printLine(name: string, cells: readonly (string | number)[]): void {
  console.log(name.padEnd(17) + cells.map((cell) => String(cell).padStart(10)).join(''));
}

/** Prints a row, and returns whether no call has failed and no write has run twice. */
function report(name: string, rounds: readonly Round[]): boolean {
  const sum = (count: (round: Round) => number | undefined) => rounds.reduce((all, one) => all + (count(one) ?? 0), 0);
  const faults = [
    ...callKinds.map((kind) => sum(({ failed }) => failed[kind])),
    sum((one) => one.twice),
    sum((one) => one.lost),
  ];
  const extraMs = rounds.map(({ longestMs, electionMs }) => Math.max(0, longestMs - electionMs));
  const timesMs = [median(rounds.map((one) => one.electionMs)), median(extraMs), Math.max(...extraMs)];
  printLine(name, [sum((one) => one.calls), ...faults, ...timesMs.map((ms) => Math.round(ms ?? 0))]);
  for (const text of new Set(rounds.flatMap(({ errors }) => Object.keys(errors)))) console.log(`    ${text}`);
  return faults.every((count) => count === 0) && Math.max(...extraMs) <= extraWaitMsGoal;
}

/**
 * Counts the failed calls of a follower's clients while the leader fails. The exit code is 1 if Quorate misses a goal.
 * @param otherProgram runs the two members that have no clients
 */
export async function compareLeaderFaults(
  kinds: readonly ServerKind[],
  chosen: readonly LeaderFault[],
  rounds: number,
  otherProgram?: string,
): Promise<void> {
  if (!existsSync(loadProgram)) throw new Error('this needs: node conformance/scripts/build-go.ts faultload');
  printLine('times in ms', headings);
  for (const fault of chosen) {
    for (const kind of kinds) {
      const results = await measure(kind, fault, rounds, kind === 'quorate' ? otherProgram : undefined);
      if (!report(`${fault.name}, ${kind}`, results) && kind === 'quorate') process.exitCode = 1;
    }
  }
}
