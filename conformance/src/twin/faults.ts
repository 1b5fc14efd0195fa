import { readdirSync } from 'node:fs';
import { availableParallelism, constants, getPriority, setPriority } from 'node:os';
import { attempt, SeededRandom } from '@quorate/base';
import { Child, cutLink, type PeerNetwork, type SmallVolume, slowDisk } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { RandomChoices } from '../support/random-choices.ts';
import type { Fault, FaultKind } from './schedule.ts';

export interface FaultTarget {
  readonly cluster: Cluster;
  readonly network: PeerNetwork;
  readonly volumeOf: (member: ClusterMember) => SmallVolume;
  /** The members by their ranks. */
  readonly ranked: readonly ClusterMember[];
  /** A member that has lost its data replaces itself. */
  readonly repairsItself: boolean;
}

interface Scene extends FaultTarget {
  readonly member: ClusterMember;
  readonly others: readonly ClusterMember[];
  readonly choices: RandomChoices;
}

/** Ends a fault. The faults of a pair end at the same time, so an end may wait for the other end. */
type End = () => unknown;

const HANG_MS = 600_000;
/** etcd goes on voting while it waits for its watches to end. Without a kill, it would hardly be down in a step. */
const STOP_GRACE_MS = 1000;
/** Each of the three clusters starts this number of threads, so 30 threads want each core. */
const BUSY_THREADS = 10 * availableParallelism();
const UNIT_NICE = -10;
const ownPriority = getPriority();

function pause(members: readonly ClusterMember[]): End {
  for (const member of members) member.server?.child.signal('SIGSTOP');
  return () => {
    for (const member of members) member.server?.child.signal('SIGCONT');
  };
}

/** Does not wait for the exits before the fault ends, because a process with a hanging disk cannot exit. */
function takeDown(members: readonly ClusterMember[], signal: NodeJS.Signals): End {
  const exits = members.map((member) => member.server?.child.stop(signal, STOP_GRACE_MS));
  return () => Promise.all(members.map((member, index) => exits[index]?.then(() => member.start())));
}

/** This process is the network of all clusters, so it must not wait behind the busy threads. */
function crowd(): End {
  setPriority(constants.priority.PRIORITY_HIGH);
  const loop = 'read _; while kill -0 $PPID; do :; done';
  const threads = Array.from({ length: BUSY_THREADS }, () => new Child('sh', ['-c', loop]));
  for (const { pid, process } of threads) {
    setPriority(pid, ownPriority);
    process.stdin.end();
  }
  return () => Promise.all(threads.map((thread) => thread.stop('SIGKILL'))).then(() => setPriority(ownPriority));
}

/** Gives the members of both systems the priority of deploy/quorate.service. Linux has a priority for each thread. */
function crowdWithPriority({ ranked }: Scene): End {
  const renice = (priority: number) => {
    for (const { server } of ranked)
      for (const id of attempt(() => readdirSync(`/proc/${server?.child.pid}/task`)) ?? [])
        attempt(() => setPriority(Number(id), priority));
  };
  renice(ownPriority + UNIT_NICE);
  const end = crowd();
  return () => Promise.resolve(end()).then(() => renice(ownPriority));
}

function delay({ network, member, others, choices }: Scene, delaysMs: readonly number[]): End {
  const delayMs = choices.pick(delaysMs);
  for (const other of others) {
    network.delay(member.name, other.name, delayMs);
    network.delay(other.name, member.name, delayMs);
  }
  return () => network.heal();
}

/** Lets an operator work during the fault. The other fault of a pair can delay the work until both end. */
function inBackground(work: Promise<unknown>): End {
  work.catch(() => undefined);
  return () => work;
}

async function replace(cluster: Cluster, member: ClusterMember): Promise<void> {
  await cluster.remove(member);
  member.removeData();
  await cluster.addMember(member);
  await cluster.join(member);
}

/** Without their streams, the members send each message in a request of its own. */
function reset({ network, member, choices }: Scene, { breaksStreams }: { breaksStreams: boolean }): End {
  const percent = choices.pick([5, 10, 20]);
  network.resetWhen(member.name, (chunk) => {
    if (breaksStreams && chunk.includes('GET /raft/stream/')) return 0;
    if (!choices.chance(percent)) return undefined;
    // A reset before the first byte of a response comes between a request and its response.
    return choices.chance(50) ? 0 : choices.below(chunk.length + 1);
  });
  return () => network.heal();
}

const beginnings: Record<FaultKind, (scene: Scene) => End | Promise<End>> = {
  'hanging disk': ({ member }) => (member.server === undefined ? () => {} : slowDisk(member.server, HANG_MS)),
  'frozen volume': ({ member, volumeOf }) => volumeOf(member).freeze(),
  'crowded host': crowd,
  'crowded host with priority': crowdWithPriority,
  resets: (scene) => reset(scene, { breaksStreams: false }),
  'broken streams': (scene) => reset(scene, { breaksStreams: true }),
  delay: (scene) => delay(scene, [20, 100, 300]),
  'long delay': (scene) => delay(scene, [500, 700]),
  isolation: ({ network, member, choices }) => {
    network.isolate(member.name, 'both', { reset: choices.chance(50) });
    return () => network.heal();
  },
  'one-way partition': ({ network, member, choices }) => {
    network.isolate(member.name, choices.pick(['in', 'out'] as const));
    return () => network.heal();
  },
  'partial partition': ({ network, member, others, choices }) => {
    const reset = choices.chance(50);
    for (const other of others.slice(1 + choices.below(others.length - 1))) {
      cutLink(network, member.name, other.name, { reset });
    }
    return () => network.heal();
  },
  transfer: ({ ranked: [leader, second], member }) => {
    const targetID = (member === leader ? second : member)?.id;
    return inBackground(Promise.resolve(leader?.call('Maintenance.MoveLeader', { targetID })));
  },
  pause: ({ member }) => pause([member]),
  'pause of all': ({ ranked }) => pause(ranked),
  stop: ({ member }) => takeDown([member], 'SIGTERM'),
  kill: ({ member }) => takeDown([member], 'SIGKILL'),
  'kill of all': ({ ranked }) => takeDown(ranked, 'SIGKILL'),
  wipe: async ({ cluster, member, repairsItself }) => {
    await member.kill();
    member.removeData();
    // etcd without its data either exits or votes against what it has promised, so its manual forbids this start.
    if (member.kind === 'quorate') member.start();
    return () => repairsItself || replace(cluster, member);
  },
  replacement: ({ cluster, member }) => inBackground(replace(cluster, member)),
  'new member': ({ cluster, member, choices }) => {
    const isLearner = choices.chance(50);
    const adding = cluster.prepareMember(member.kind).then(async (added) => {
      await cluster.addMember(added, isLearner);
      await cluster.join(added);
      return added;
    });
    const waitForStart = inBackground(adding);
    return async () => {
      await waitForStart();
      await cluster.remove(await adding);
    };
  },
};

/** Begins a fault, and returns the function that ends it. */
export async function beginFault({ kind, rank, seed }: Fault, target: FaultTarget): Promise<End> {
  const member = target.ranked[rank] as ClusterMember;
  const others = target.ranked.filter((other) => other !== member);
  return beginnings[kind]({ ...target, member, others, choices: new RandomChoices(new SeededRandom(seed)) });
}
