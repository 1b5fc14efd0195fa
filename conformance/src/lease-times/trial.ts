import { removeScratchDir, scratchDir, sleep, waitUntil } from '@quorate/harness';
import { PeerNetwork } from '@quorate/testing/network';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';
import type { Cell } from './cells.ts';
import { type LeasePromise, ObservedLease, promisedEndMs } from './observed-lease.ts';

/** What the clients have seen in one cell. The durations count from the beginning of the fault. */
export interface Outcome {
  /** The smallest time from a promised end of a lease to its real end. It is negative if a lease has ended early. */
  readonly marginMs: number;
  /** Describes the promise with that margin. */
  readonly promise: string;
  readonly newLeaderMs: number;
  /** The time at which the client sent the last renewal that succeeded. A transfer has no renewals. */
  readonly lastRenewalMs: number | undefined;
}

const SETUP_TIMEOUT_MS = 30_000;
const ELECTION_POLL_MS = 5;
const CALLS_PER_HEARTBEAT = 4;
/** Before a transfer, the TTL falls by this much, so that it differs clearly from the full TTL at a new leader. */
const AGE_SECONDS = 3;

/** Replaces the leader of one cluster, while clients collect promises about leases. */
class Trial {
  private readonly cell: Cell;
  private readonly cluster: Cluster;
  private readonly network: PeerNetwork;
  private readonly oldLeader: ClusterMember;
  private readonly followers: readonly [ClusterMember, ClusterMember];
  /** Clients ask all members for the TTL of this lease, and never renew it. */
  private readonly asked = new ObservedLease(1);
  /** A client renews this lease at the old leader. */
  private readonly renewed: ObservedLease | undefined;
  private readonly clients: Promise<void>[] = [];
  private isStopping = false;

  constructor(cell: Cell, cluster: Cluster, network: PeerNetwork) {
    this.cell = cell;
    this.cluster = cluster;
    this.network = network;
    this.oldLeader = cluster.members[0] as ClusterMember;
    this.followers = cluster.others(this.oldLeader) as [ClusterMember, ClusterMember];
    this.renewed = cell.fault === 'transfer' ? undefined : new ObservedLease(2);
  }

  async run(): Promise<Outcome> {
    const { asked, renewed, oldLeader, cluster } = this;
    const { timing, fault } = this.cell;
    const leases = renewed === undefined ? [asked] : [asked, renewed];
    await this.electOldLeader();
    await Promise.all(leases.map((lease) => lease.grant(oldLeader, timing.ttlSeconds)));
    for (const member of cluster.members) this.startClient(() => asked.askTimeToLive(member));
    if (renewed !== undefined) this.startClient(() => renewed.renew(oldLeader));
    try {
      await waitUntil('the first responses', SETUP_TIMEOUT_MS, () => this.isReady(leases), ELECTION_POLL_MS);
      const faultMs = performance.now();
      const [electedMs, ...endsMs] = await Promise.all([
        this.replaceLeader(),
        ...leases.map((lease) => this.waitForEnd(lease)),
      ]);
      if (Math.min(...endsMs) < electedMs) throw new Error(`a lease ended before the ${fault} gave a new leader`);
      await this.stopClients();
      const [closest] = leases
        .map(({ longestPromise }, index) => ({
          marginMs: (endsMs[index] as number) - promisedEndMs(longestPromise),
          promise: describe(longestPromise, faultMs),
        }))
        .sort((left, right) => left.marginMs - right.marginMs);
      return {
        ...(closest as Pick<Outcome, 'marginMs' | 'promise'>),
        newLeaderMs: electedMs - faultMs,
        lastRenewalMs: renewed && renewed.longestPromise.sentMs - faultMs,
      };
    } finally {
      await this.stopClients();
    }
  }

  /**
   * etcd's leader checks its majority once in each election timeout, counted from its election. After a cut just after
   * the election, it passes the first check and renews leases until the second check. No other phase is worse.
   */
  private async electOldLeader(): Promise<void> {
    const { cluster, oldLeader } = this;
    const [previous] = this.followers;
    await cluster.moveLeader(previous);
    // etcd responds up to one heartbeat interval after the election, which would miss the worst phase.
    void previous.call('Maintenance.MoveLeader', { targetID: oldLeader.id }, SETUP_TIMEOUT_MS);
    const leads = async (): Promise<boolean> => (await cluster.leader([oldLeader])) === oldLeader;
    await waitUntil(`${oldLeader.name} to lead`, SETUP_TIMEOUT_MS, leads, ELECTION_POLL_MS);
  }

  private startClient(call: () => Promise<void>): void {
    const repeat = async (): Promise<void> => {
      while (!this.isStopping) await Promise.all([call(), sleep(this.cell.timing.heartbeatMs / CALLS_PER_HEARTBEAT)]);
    };
    this.clients.push(repeat());
  }

  private async stopClients(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.clients);
  }

  /** Returns whether the clients get responses, and whether the lease is old enough for a transfer. */
  private isReady(leases: readonly ObservedLease[]): boolean {
    const { fault, timing } = this.cell;
    const ttlSecondsMax = fault === 'transfer' ? timing.ttlSeconds - AGE_SECONDS : Number.POSITIVE_INFINITY;
    return leases.every(({ promises }) =>
      promises.some(({ method, ttlSeconds }) => method !== 'LeaseGrant' && ttlSeconds <= ttlSecondsMax),
    );
  }

  /** Injects the fault, and returns the time at which a follower reports that it leads. */
  private async replaceLeader(): Promise<number> {
    await this.injectFault();
    await this.cluster.waitLeader(this.followers);
    return performance.now();
  }

  private async injectFault(): Promise<void> {
    const { network, oldLeader, followers } = this;
    const { fault, timing } = this.cell;
    switch (fault) {
      case 'silent partition':
        return network.isolate(oldLeader.name, 'both');
      case 'reset':
        return this.resetConnections();
      case 'reset and restart':
        this.resetConnections();
        await Promise.all(followers.map((member) => member.kill()));
        for (const member of followers) member.start();
        return;
      case 'transfer':
        // The old leader learns late of the election. So clients reach the successor before the remaining times do.
        for (const { name } of followers) network.delay(name, oldLeader.name, 2 * timing.heartbeatMs);
        return void oldLeader.call('Maintenance.MoveLeader', { targetID: followers[0].id }, SETUP_TIMEOUT_MS);
      default:
        return fault satisfies never;
    }
  }

  /** Closes the peer connections of the old leader, and resets each new connection before its first byte. */
  private resetConnections(): void {
    const { network, oldLeader } = this;
    network.isolate(oldLeader.name, 'both', { reset: true });
    // A blocked link would keep new connections open.
    network.heal();
    network.resetWhen(oldLeader.name, () => 0);
  }

  /** Watches at both followers, because the one that does not lead learns of the end later. */
  private async waitForEnd(lease: ObservedLease): Promise<number> {
    return Math.min(...(await Promise.all(this.followers.map((member) => lease.waitForEnd(member)))));
  }
}

function describe({ member, method, sentMs, ttlSeconds }: LeasePromise, faultMs: number): string {
  return `${method} at ${member.name}: ${ttlSeconds} s at ${Math.round(sentMs - faultMs)} ms`;
}

/** Runs a cell in a new cluster, whose member node1 is the old leader. */
export async function runTrial(cell: Cell, keepsDirectory: boolean): Promise<Outcome> {
  const { timing, oldLeader, followers } = cell;
  const directory = scratchDir('lease-times');
  const network = new PeerNetwork();
  const cluster = await Cluster.start({
    kinds: [oldLeader, followers, followers],
    directory,
    network,
    extraArgs: () => [`--heartbeat-interval=${timing.heartbeatMs}`, `--election-timeout=${timing.electionMs}`],
  });
  try {
    return await new Trial(cell, cluster, network).run();
  } catch (error) {
    throw new Error(`${errorText(error)}\n${cluster.logTails()}`);
  } finally {
    await cluster.close();
    if (!keepsDirectory) removeScratchDir(directory);
  }
}
