import { createHash } from 'node:crypto';
import { minorVersion, type ServerKind, sleep, waitUntil } from '@quorate/harness';
import type { CallResult } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import { ClusterMember } from './cluster-member.ts';
import { type GroupOptions, MemberGroup } from './member-group.ts';
import { errorText } from './text.ts';

export interface ClusterOptions extends GroupOptions {
  readonly kinds: readonly ServerKind[];
  readonly extraArgs?: (kind: ServerKind) => readonly string[];
}

export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

export const ELECTION_TIMEOUT_MS = 1000;
const READY_TIMEOUT_MS = 60_000;
/** A restarted member counts as connected after five seconds; until then etcd rejects membership changes. */
const CHANGE_TIMEOUT_MS = 45_000;
const CHANGE_CALL_TIMEOUT_MS = 5000;
const CHANGE_RETRY_MS = 200;

/** Returns flags for frequent Raft snapshots and few entries after them, if the server kind supports them. */
export function snapshotArgs(kind: ServerKind, count: number, catchUpEntries: number): string[] {
  const args = [`--snapshot-count=${count}`];
  return minorVersion(kind) < 6 ? args : [...args, `--snapshot-catchup-entries=${catchUpEntries}`];
}

/** Returns the ID of a member of a new cluster, as 16 hexadecimal digits. */
function firstId(peerUrl: string, token: string): string {
  return createHash('sha1').update(peerUrl).update(token).digest('hex').slice(0, 16);
}

/** Returns a token that gives ascending member IDs without a leading zero, because member lists are sorted by ID. */
function tokenForAscendingIds(peerUrls: readonly string[]): string {
  for (let tried = 0; ; tried++) {
    const token = `token-${tried}`;
    const ids = peerUrls.map((peerUrl) => firstId(peerUrl, token));
    if (ids.every((id, index) => !id.startsWith('0') && id > (ids[index - 1] ?? ''))) return token;
  }
}

/** A cluster of members of the same or different kinds, each with its own process and data directory. */
export class Cluster extends MemberGroup<ClusterMember> {
  /** The members of the cluster, running or not, in the order of their addition. */
  readonly members: ClusterMember[] = [];
  private readonly options: ClusterOptions;
  private token = '';

  private constructor(options: ClusterOptions) {
    super((config) => new ClusterMember(config), options);
    this.options = options;
  }

  /** Starts a new cluster with one member for each kind, and waits until all are healthy. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options);
    try {
      for (const kind of options.kinds) cluster.members.push(await cluster.prepareMember(kind));
      cluster.token = tokenForAscendingIds(cluster.members.map(({ peerUrl }) => peerUrl));
      cluster.launchNew();
      await cluster.waitHealthy();
      await cluster.updateIds();
    } catch (error) {
      const detail = `${errorText(error)}\n${cluster.logTails()}`;
      await cluster.close();
      throw new Error(detail);
    }
    return cluster;
  }

  private launchNew(): void {
    const initialCluster = this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    for (const member of this.members) {
      member.launch({ initialCluster, initialClusterState: 'new', token: this.token }, this.argsOf(member));
    }
  }

  private argsOf(member: ClusterMember): readonly string[] {
    return this.options.extraArgs?.(member.kind) ?? [];
  }

  override get running(): ClusterMember[] {
    return this.members.filter((member) => member.isRunning);
  }

  others(member: ClusterMember): ClusterMember[] {
    return this.members.filter((other) => other !== member);
  }

  async memberList(source?: ClusterMember): Promise<ListedMember[]> {
    for (const member of source === undefined ? this.running : [source]) {
      const result = await member.call('Cluster.MemberList', { linearizable: true }, CHANGE_CALL_TIMEOUT_MS);
      if (!result.ok) continue;
      return (result.message.members as Message[]).map((listed) => ({
        id: String(listed.ID),
        name: String(listed.name),
        peerUrls: listed.peerURLs as string[],
        isLearner: listed.isLearner === true,
      }));
    }
    throw new Error('no member returns the member list');
  }

  /** Reads the IDs of all members, which change when the autopilot replaces a member. */
  async updateIds(): Promise<void> {
    for (const listed of await this.memberList()) {
      const member = this.findMember(listed);
      if (member !== undefined) this.setId(member, listed.id);
    }
  }

  private setId(member: ClusterMember, id: string): void {
    member.id = id;
    this.options.network?.identify(BigInt(id).toString(16), member.name);
  }

  /** Sends a request to one member after the other until it succeeds. Repeats it after errors that can be temporary. */
  private async change(
    method: string,
    request: Message,
    done: () => Promise<boolean>,
  ): Promise<CallResult | undefined> {
    const deadline = Date.now() + CHANGE_TIMEOUT_MS;
    let lastError = 'no member is running';
    while (Date.now() < deadline) {
      for (const member of this.running) {
        const result = await member.call(method, request, CHANGE_CALL_TIMEOUT_MS);
        if (result.ok) return result;
        lastError = `${result.code} ${result.details}`;
        // The change may be applied although no member has confirmed it.
        if (result.code !== 'INVALID_ARGUMENT' && (await done().catch(() => false))) return undefined;
      }
      await sleep(CHANGE_RETRY_MS);
    }
    throw new Error(`${method} ${JSON.stringify(request)}: ${lastError}`);
  }

  /** Adds a prepared member to the cluster configuration. */
  async addMember(member: ClusterMember, isLearner = false): Promise<void> {
    const listedBy = async (source?: ClusterMember): Promise<ListedMember | undefined> =>
      (await this.memberList(source)).find(({ peerUrls }) => peerUrls.includes(member.peerUrl));
    const request = { peerURLs: [member.peerUrl], isLearner };
    await this.change('Cluster.MemberAdd', request, async () => (await listedBy()) !== undefined);
    // All members must know the new one: it fetches the member list from any of them and rejects a list without itself.
    for (const source of this.running) {
      await waitUntil(`${source.name} to list ${member.name}`, READY_TIMEOUT_MS, async () => {
        const listed = await listedBy(source).catch(() => undefined);
        if (listed !== undefined) this.setId(member, listed.id);
        return listed !== undefined || !source.isRunning;
      });
    }
    if (!this.members.includes(member)) this.members.push(member);
  }

  /** Starts a member that any client has added to the cluster. */
  async join(member: ClusterMember): Promise<void> {
    const listed = await this.memberList();
    const entries = listed.map((entry) => `${this.findMember(entry)?.name ?? entry.name}=${entry.peerUrls[0]}`);
    if (!this.members.includes(member)) this.members.push(member);
    await this.updateIds();
    const initialCluster = entries.join(',');
    member.launch({ initialCluster, initialClusterState: 'existing', token: this.token }, this.argsOf(member));
  }

  private findMember({ peerUrls }: ListedMember): ClusterMember | undefined {
    return this.prepared.find(({ peerUrl }) => peerUrls.includes(peerUrl));
  }

  /** Adds a new member, starts it and waits until it is healthy. Calls `onCreate` with it before its start. */
  async addRunningMember(
    kind: ServerKind,
    options: { readonly learner?: boolean } = {},
    onCreate: (member: ClusterMember) => void = () => undefined,
  ): Promise<ClusterMember> {
    const member = await this.prepareMember(kind);
    onCreate(member);
    await this.addMember(member, options.learner === true);
    await this.join(member);
    await this.waitHealthy([member]);
    return member;
  }

  async promote(member: ClusterMember): Promise<void> {
    const isVoter = async (): Promise<boolean> =>
      (await this.memberList()).some(({ id, isLearner }) => id === member.id && !isLearner);
    await this.change('Cluster.MemberPromote', { ID: member.id }, isVoter);
    await this.waitHealthy([member]);
  }

  /** Removes a member from the cluster and stops its process. */
  async remove(member: ClusterMember): Promise<void> {
    const isRemoved = async (): Promise<boolean> => (await this.memberList()).every(({ id }) => id !== member.id);
    // The request goes to the other members, because a removed member does not know the current cluster.
    this.members.splice(this.members.indexOf(member), 1);
    void member.server?.child.expectExit();
    await this.change('Cluster.MemberRemove', { ID: member.id }, isRemoved);
    await member.stop();
  }

  /** Replaces a member by one without data and with a new ID, on the same ports. */
  async replace(member: ClusterMember): Promise<void> {
    await this.remove(member);
    member.removeData();
    await this.addMember(member);
    await this.join(member);
    await this.waitHealthy([member]);
  }

  /** Continues a member with another server kind: same directory, ports and ID. */
  async changeKind(member: ClusterMember, kind: ServerKind): Promise<void> {
    await member.stop();
    member.kind = kind;
    member.flags = this.argsOf(member);
    member.start();
    await this.waitHealthy([member]);
  }

  async moveLeader(to: ClusterMember): Promise<void> {
    let lastError = '';
    await waitUntil(`${to.name} to lead`, READY_TIMEOUT_MS, async () => {
      const leader = await this.leader();
      if (leader === to) return true;
      const result = await leader?.call('Maintenance.MoveLeader', { targetID: to.id }, CHANGE_CALL_TIMEOUT_MS);
      if (result?.ok === false) lastError = result.details;
      return false;
    }).catch((error: unknown) => {
      throw new Error(`${errorText(error)}: ${lastError}`);
    });
  }

  async waitHealthy(among: readonly ClusterMember[] = this.running): Promise<void> {
    for (const member of among) {
      await waitUntil(`${member.name} (${member.kind}) to be healthy`, READY_TIMEOUT_MS, async () => {
        if (!member.isRunning) throw new Error(`${member.name} exited (${member.server?.child.exit})`);
        return member.isHealthy();
      });
    }
  }

  /** Waits until all members have the same revision, and compares the hashes of their key histories. */
  async compareHashes(among: readonly ClusterMember[] = this.running): Promise<string[]> {
    let revision = 0;
    await waitUntil('all members to be at one revision', READY_TIMEOUT_MS, async () => {
      const statuses = await Promise.all(among.map((member) => member.status()));
      revision = statuses[0]?.revision ?? 0;
      return revision > 0 && statuses.every((status) => status?.revision === revision);
    });
    const hashes = await Promise.all(
      among.map(async (member) => {
        const result = await member.call('Maintenance.HashKV', { revision }, CHANGE_CALL_TIMEOUT_MS);
        if (!result.ok) return `${result.code} ${result.details}`;
        return `hash ${result.message.hash}, compacted ${result.message.compact_revision}`;
      }),
    );
    if (hashes.every((text) => text === hashes[0] && text.startsWith('hash'))) return [];
    return among.map(({ name, kind }, index) => `${name} (${kind}) at revision ${revision}: ${hashes[index]}`);
  }
}
