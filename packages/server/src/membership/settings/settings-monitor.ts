import type { VoterLimits } from '@quorate/autopilot';
import { type Clock, type Logger, type Metrics, PeriodicTask, quorumOf } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { type Cluster, type MemberInfo, memberIdText } from '@quorate/state-machine';
import { memoryBudgetOf } from '../../config/memory-budget.ts';
import type { MemberPart } from '../../contracts/member-part.ts';
import { parseLimit, type Setting } from './own-settings.ts';

export interface SettingsMonitorDeps {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly peerClient: Pick<PeerClient, 'load'>;
  readonly memberId: bigint;
  readonly cluster: Pick<Cluster, 'members' | 'voters' | 'member'>;
  /** Returns the time at which a member has connected, or undefined if it is not connected. */
  readonly activeSince: (id: bigint) => number | undefined;
  readonly settings: ReadonlyMap<string, Setting>;
}

/** Has a text for the names of some flags. */
type Texts = ReadonlyMap<string, string>;

interface Peer {
  isAsking: boolean;
  /** The response belongs to the connection that began at this time. */
  connectedMs: number | undefined;
  /** It is undefined until the first response. It is empty for etcd and for a build that reports no settings. */
  values: Texts | undefined;
}

/** The metrics show the values of other members, so a value has at most this length. */
const valueLengthMax = 64;

const differsHelp = '1 if another member has a different value of this setting, and 0 otherwise.';
const valueHelp =
  '1 for the value that a member has, while the members differ in this setting. A secret has only a description.';

/**
 * Compares the settings of this member with those of the other members (docs/spec/settings.md). A setting changes only
 * at a restart, so a response is valid until its member connects again.
 */
export class SettingsMonitor implements MemberPart {
  /** It is undefined until a majority of the voters has responded. */
  voterLimits: VoterLimits | undefined;
  private readonly deps: SettingsMonitorDeps;
  private readonly electionMs: number;
  private readonly task: PeriodicTask;
  private readonly own: Texts;
  private readonly peers = new Map<bigint, Peer>();
  /** The values of each setting that differs, as the printed log last had them. */
  private readonly logged = new Map<string, string>();
  private proofs: Readonly<Record<string, string | undefined>> | undefined;
  private isRunning = false;

  constructor(deps: SettingsMonitorDeps, { electionMs }: { readonly electionMs: number }) {
    this.deps = deps;
    this.electionMs = electionMs;
    this.own = new Map([...deps.settings].map(([name, { value }]) => [name, value]));
    this.task = new PeriodicTask(deps.clock, electionMs, () => this.askConnected(), 'approximate');
  }

  start(): void {
    this.isRunning = true;
    this.update();
    this.task.start();
  }

  stop(): void {
    this.isRunning = false;
    this.task.stop();
  }

  /** A member has started. */
  attributesChanged(): void {
    for (const peer of this.peers.values()) peer.connectedMs = undefined;
    this.askConnected();
  }

  membershipChanged(): void {
    this.update();
  }

  snapshotInstalled(): void {
    this.update();
  }

  /**
   * Returns the values of this member. It only verifies the proofs of the sender and returns no proof, so that a caller
   * gets nothing from which it could guess a secret.
   */
  respond(proofs: unknown): { readonly settings: Readonly<Record<string, string>> } {
    const given = textsOf(proofs);
    const entries = [...this.deps.settings].map(([name, { value, secret }]) => {
      const proof = given.get(name);
      const isOther = proof !== undefined && secret?.verify(provenText(name), proof) === false;
      return [name, isOther ? `${value} (different)` : value];
    });
    return { settings: Object.fromEntries(entries) };
  }

  private askConnected(): void {
    const { cluster, memberId, activeSince } = this.deps;
    if (!this.isRunning) return;
    for (const member of cluster.members) {
      // A connected member has proved that it belongs to this cluster.
      const connectedMs = member.id === memberId ? undefined : activeSince(member.id);
      if (connectedMs === undefined) continue;
      const peer = this.peers.getOrInsertComputed(member.id, () => ({
        isAsking: false,
        connectedMs: undefined,
        values: undefined,
      }));
      if (!peer.isAsking && peer.connectedMs !== connectedMs) void this.ask(member, peer, connectedMs);
    }
  }

  private async ask({ id, peerUrls }: MemberInfo, peer: Peer, connectedMs: number): Promise<void> {
    const { peerClient, settings } = this.deps;
    this.proofs ??= Object.fromEntries(
      [...settings].map(([name, { secret }]) => [name, secret?.sign(provenText(name))]),
    );
    const request = JSON.stringify({ member: memberIdText(id), settingProofs: this.proofs });
    const askAt = async (url: string) => {
      const text = await peerClient.load?.(url, request, 2 * this.electionMs);
      return textsOf(text === undefined ? {} : JSON.parse(text).settings);
    };
    peer.isAsking = true;
    peer.connectedMs = connectedMs;
    const values = await Promise.any(peerUrls.map(askAt)).catch(() => undefined);
    peer.isAsking = false;
    if (values === undefined) peer.connectedMs = undefined;
    else {
      peer.values = values;
      this.update();
    }
  }

  private valuesOf(id: bigint): Texts | undefined {
    return id === this.deps.memberId ? this.own : this.peers.get(id)?.values;
  }

  private update(): void {
    const { cluster } = this.deps;
    if (!this.isRunning) return;
    for (const id of this.peers.keys()) if (cluster.member(id) === undefined) this.peers.delete(id);
    const known = cluster.voters.flatMap(({ id }) => this.valuesOf(id) ?? []);
    this.voterLimits = known.length >= quorumOf(cluster.voters.length) ? limitsOf(known) : undefined;
    for (const name of this.own.keys()) this.show(name);
  }

  private show(setting: string): void {
    const { logger, metrics, cluster, memberId } = this.deps;
    const values = [memberId, ...this.peers.keys()].flatMap((id) => {
      const value = this.valuesOf(id)?.get(setting)?.slice(0, valueLengthMax);
      return value === undefined ? [] : { id, value };
    });
    const differs = values.some(({ value }) => value !== this.own.get(setting));
    if (this.logged.has(setting)) metrics.removeSeries?.('setting', setting);
    metrics.gauge('quorate_setting_differs', differsHelp, { setting }).set(Number(differs));
    if (!differs) {
      if (this.logged.delete(setting)) logger.info('the members agree on a setting again', { setting });
      return;
    }
    for (const { id, value } of values)
      metrics.gauge('quorate_setting_value', valueHelp, { setting, member: memberIdText(id), value }).set(1);
    const text = values.map(({ id, value }) => `${cluster.member(id)?.name || memberIdText(id)}: ${value}`).join(', ');
    if (this.logged.get(setting) === text) return;
    this.logged.set(setting, text);
    const advice = 'Give all members the same value. "quorate ctl doctor" describes the effect';
    logger.warn('the members differ in a setting', { setting, values: text, advice });
  }
}

/** The text is neither the content of a JSON Web Token nor a request of the autopilot, so a proof grants nothing. */
const provenText = (name: string): string => `setting ${name}`;

function textsOf(object: unknown): Texts {
  return new Map(Object.entries(object ?? {}).filter(([, text]) => typeof text === 'string'));
}

/**
 * Takes the upper median of each limit, so that a single voter with a smaller limit never decides. etcd reports no
 * limits, and may have any.
 */
function limitsOf(voters: readonly Texts[]): VoterLimits {
  const median = (name: string) => {
    const limits = voters.map((values) => parseLimit(values.get(name)) ?? Number.POSITIVE_INFINITY);
    return limits.sort((a, b) => a - b)[limits.length >> 1] ?? 0;
  };
  return {
    quotaBytes: median('quota-backend-bytes'),
    indexBytes: memoryBudgetOf({ memoryLimitBytes: median('memory-limit'), requestBytesMax: 0 }).indexBytes,
  };
}
