import { createHash } from 'node:crypto';
import { CodedError, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import type { PeerVersion } from '@quorate/rafthttp';
import type { MemberInfo } from '@quorate/state-machine';
import type { HostResolver } from '../../../config/url-match.ts';
import { noPeerClient } from '../../../replica/peer-network.ts';
import type { FirstStartDeps } from '../first-start-contract.ts';

/** A resolver that finds no host. */
export const noNames: HostResolver = {
  resolve: (host) => Promise.reject(new CodedError('dns/not-found', `lookup ${host}: no such host`)),
};

/** The responses of another member. A request without a response fails as unreachable. */
export interface PeerResponses {
  readonly members?: { readonly clusterId: bigint; readonly members: readonly MemberInfo[] };
  readonly version?: PeerVersion;
  readonly isDowngradeEnabled?: boolean;
}

/** Other members that respond as configured and record their requests. */
export class FakePeers {
  readonly requests: string[] = [];
  readonly responses: Map<string, PeerResponses>;

  constructor(responses: Readonly<Record<string, PeerResponses>>) {
    this.responses = new Map(Object.entries(responses));
  }

  readonly client = {
    ...noPeerClient,
    members: (url: string, timeoutMs: number) => this.respond(url, 'members', timeoutMs),
    version: (url: string, timeoutMs: number) => this.respond(url, 'version', timeoutMs),
    isDowngradeEnabled: (url: string, timeoutMs: number) => this.respond(url, 'isDowngradeEnabled', timeoutMs),
  };

  private respond<Q extends keyof PeerResponses>(
    url: string,
    request: Q,
    timeoutMs: number,
  ): Promise<NonNullable<PeerResponses[Q]>> {
    this.requests.push(`${request} ${url} ${timeoutMs}`);
    const response = this.responses.get(url)?.[request];
    return response === undefined
      ? Promise.reject(new CodedError('peer/unreachable', `${url} does not answer`))
      : Promise.resolve(response as NonNullable<PeerResponses[Q]>);
  }
}

export function firstStartDeps(peers: FakePeers): FirstStartDeps {
  return {
    clock: new NodeClock(),
    logger: silentLogger,
    sha1: (bytes) => createHash('sha1').update(bytes).digest(),
    peerClient: peers.client,
    resolver: noNames,
  };
}

/** Creates a member as other members list it. */
export function listed(id: bigint, peerUrl: string, rest: Partial<MemberInfo> = {}): MemberInfo {
  return { id, name: '', peerUrls: [peerUrl], clientUrls: [], isLearner: false, ...rest };
}
