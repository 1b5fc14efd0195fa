import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import { type Logger, latin1FromBytes, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Cluster, encodeMember, readV2Request } from '@quorate/state-machine';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import type { LinearizableReads } from '../../../replica/member-replica.ts';
import { type EntryProposals, type ProposalOutcome, RequestField } from '../../../replica/proposals.ts';
import { FakePeers, listed } from '../../bootstrap/testing/peers.ts';

const ownId = 1n;
const requestNames = new Map<number, string>(Object.entries(RequestField).map(([name, field]) => [field, name]));

/**
 * The dependencies of member 1 in a cluster, with a manual clock. The other members only report their versions.
 * Proposals are recorded as text.
 */
export class VersionSetup {
  readonly memberId = ownId;
  readonly clusterId = 9n;
  readonly clock = new ManualClock({ turns: 'automatic' });
  readonly peers = new FakePeers({});
  readonly peerClient = this.peers.client;
  readonly backend = createMemoryBackend({ clock: this.clock });
  readonly cluster = new Cluster({ backend: this.backend });
  readonly proposed: string[] = [];
  readonly outcomes: ProposalOutcome[] = [];
  readonly warnings: string[] = [];
  readonly logger: Logger = {
    ...silentLogger,
    warn: (message) => void this.warnings.push(message),
    error: (message) => void this.warnings.push(message),
  };
  leads = true;
  readonly isLeader = () => this.leads;
  /** Proposals fail at once with this error. */
  rejection: ErrorSymbol | undefined;

  constructor(...others: bigint[]) {
    for (const id of [ownId, ...others]) this.add(id);
  }

  add(id: bigint): void {
    this.cluster.apply({ type: 0, nodeId: id, context: encodeMember(listed(id, urlOf(id))) });
  }

  /** Sets the versions of the other members; undefined for a member that does not respond. */
  setPeerVersions(servers: Readonly<Record<string, string | undefined>>): void {
    for (const [id, server] of Object.entries(servers)) {
      this.peers.responses.set(
        urlOf(BigInt(id)),
        server === undefined ? {} : { version: { server, cluster: undefined } },
      );
    }
  }

  /** The member is up to date at once, unless a test replaces the function. */
  readonly reads: Pick<LinearizableReads, 'linearizableRead'> = { linearizableRead: ({ readable }) => readable() };

  readonly proposals: EntryProposals = {
    propose: (field, request, outcome) => this.record(`${requestNames.get(field)} ${textOf(field, request)}`, outcome),
    proposeEntry: (encode, outcome) => {
      const data = encode(7n);
      const old = readV2Request(data);
      const request =
        old === undefined ? etcdserverpb.InternalRaftRequest.decode(data).clusterMemberAttrSet : undefined;
      const attributes = `clusterMemberAttrSet ${request?.memberId} ${request?.memberAttributes?.name}`;
      this.record(old === undefined ? attributes : `${old.method} ${old.path} ${old.val}`, outcome);
    },
  };

  private record(text: string, outcome: ProposalOutcome): void {
    this.proposed.push(text);
    this.outcomes.push(outcome);
    if (this.rejection !== undefined) outcome.failed(this.rejection);
  }

  /** Applies the last proposal, and sets the cluster version if `version` is given. */
  applyLast(version?: string): void {
    if (version !== undefined) this.cluster.setClusterVersion(version);
    this.outcomes.at(-1)?.applied({ kind: 'done', revision: 1 });
  }

  storedVersion(): string | undefined {
    const bytes = this.backend.get(BucketId.meta, new TextEncoder().encode('storageVersion'));
    return bytes === undefined ? undefined : latin1FromBytes(bytes);
  }
}

export function urlOf(id: bigint): string {
  return `http://m${id}:1`;
}

/** Describes a request as text. */
function textOf(field: number, request: Uint8Array): string {
  const whole = etcdserverpb.InternalRaftRequest.decode(wrapped(field, request));
  const { clusterVersionSet, downgradeInfoSet } = whole;
  return clusterVersionSet?.ver ?? `${downgradeInfoSet?.enabled}`;
}

/**
 * Encodes the request as the replica does. Fields above 15 have tags of two bytes, and all requests here are shorter
 * than 128 bytes.
 */
function wrapped(field: number, request: Uint8Array): Uint8Array {
  const tag = (field << 3) | 2;
  return Uint8Array.from([(tag & 0x7f) | 0x80, tag >> 7, request.length, ...request]);
}
