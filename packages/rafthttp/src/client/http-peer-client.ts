import { decodeMembers, JsonError } from '@quorate/api';
import { type Clock, CodedError, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { PeerClient, PeerHash, PeerLease, PeerLeaseResult, PeerPromotion, PeerVersion } from '../peer-client.ts';
import type { PeerDialer, PeerRequest, PeerResponse } from '../peer-http.ts';
import { badResponse, hashRequestJson, parseHashJson, parseVersionJson } from '../protocol/documents.ts';
import { idFromText, idText, implementationName, PeerHeader, withoutWaiting } from '../protocol/headers.ts';
import { decodeTimeToLiveResponse, encodeTimeToLiveRequest } from '../protocol/lease-codec.ts';
import { autopilotPath, instancePath, leaseTimesPath, loadPath, speedPath } from '../protocol/paths.ts';
import { errorText } from '../protocol/responses.ts';
import { LeaseRenewals } from './lease-renewals.ts';
import { leaseResult } from './lease-result.ts';

export interface PeerClientDeps {
  readonly clock: Clock;
  readonly dialer: PeerDialer;
}

const protobuf = { 'Content-Type': 'application/protobuf' };
const json = { 'Content-Type': 'application/json' };

const notReadyText = 'etcdserver: can only promote a learner member which is in sync with leader';
const notLearnerText = 'membership: can only promote a learner member';

/**
 * Creates the client for the requests between members, over HTTP (docs/spec/peer-protocol.md#requests-between-members).
 */
export function makePeerClient(deps: PeerClientDeps): PeerClient {
  return new HttpPeerClient(deps);
}

class HttpPeerClient implements PeerClient {
  private readonly deps: PeerClientDeps;
  private readonly renewalsByUrl = new Map<string, LeaseRenewals>();

  constructor(deps: PeerClientDeps) {
    this.deps = deps;
  }

  async members(
    url: string,
    timeoutMs: number,
    { skipsNewMember } = { skipsNewMember: false },
  ): ReturnType<PeerClient['members']> {
    const headers = skipsNewMember ? { Prefer: withoutWaiting } : {};
    const reply = checkStatus(await this.request({ ...get(url, '/members'), headers }, timeoutMs));
    const clusterId = idFromText(reply.header('x-etcd-cluster-id') ?? '');
    if (clusterId === undefined) throw badResponse('members without the id of their cluster');
    try {
      const instance = reply.header(PeerHeader.instance);
      return { clusterId, members: decodeMembers(reply.body), ...(instance === undefined ? {} : { instance }) };
    } catch (cause) {
      throw cause instanceof JsonError ? badResponse(cause.message, cause) : cause;
    }
  }

  async version(url: string, timeoutMs: number): Promise<PeerVersion> {
    const reply = checkStatus(await this.request(get(url, '/version'), timeoutMs));
    const isQuorate = reply.header(PeerHeader.implementation) === implementationName;
    return {
      ...parseVersionJson(reply.body),
      ...(isQuorate && { isQuorate }),
    };
  }

  async isDowngradeEnabled(url: string, timeoutMs: number): Promise<boolean> {
    const reply = await this.request(get(url, '/downgrade/enabled'), timeoutMs);
    if (reply.status === 404) return false;
    const text = utf8FromBytes(checkStatus(reply).body).trim();
    if (text !== 'true' && text !== 'false') throw badResponse('neither true nor false');
    return text === 'true';
  }

  async promote(url: string, id: bigint, authorization: string, timeoutMs: number): Promise<PeerPromotion> {
    const headers = authorization === '' ? {} : { Authorization: authorization };
    const request = post(url, `/members/promote/${id}`, headers, new Uint8Array(0));
    const reply = await this.request(request, timeoutMs);
    const text = errorText(reply.body);
    switch (reply.status) {
      case 200:
        try {
          return { kind: 'promoted', members: decodeMembers(reply.body) };
        } catch (cause) {
          throw badResponse('a promotion without members', cause);
        }
      case 404:
        return { kind: 'not-found' };
      case 408:
        return { kind: 'timeout' };
      case 412:
        if (text.includes(notReadyText)) return { kind: 'not-ready' };
        if (text.includes(notLearnerText)) return { kind: 'not-learner' };
        return { kind: 'retry', reason: text };
      default:
        return { kind: 'retry', reason: text };
    }
  }

  async hashKeys(url: string, revision: number, clusterId: bigint, timeoutMs: number): Promise<PeerHash> {
    const headers = { ...json, [PeerHeader.clusterId]: idText(clusterId) };
    const body = utf8ToBytes(hashRequestJson(revision));
    const request: PeerRequest = { method: 'GET', url, path: '/members/hashkv', headers, body };
    const reply = await this.request(request, timeoutMs);
    if (reply.status === 200) return parseHashJson(reply.body);
    throw new CodedError('peer/refused', errorText(reply.body), { data: { status: reply.status } });
  }

  renewLease(url: string, id: bigint, timeoutMs: number): Promise<PeerLeaseResult<number>> {
    let renewals = this.renewalsByUrl.get(url);
    if (renewals === undefined) {
      renewals = new LeaseRenewals({
        clock: this.deps.clock,
        post: (path, body, remainingMs) => this.request(repeatablePost(url, path, protobuf, body), remainingMs),
      });
      this.renewalsByUrl.set(url, renewals);
    }
    return renewals.renew(id, timeoutMs);
  }

  batchesRenewals(url: string): boolean {
    return this.renewalsByUrl.get(url)?.acceptsBatches === true;
  }

  async leaseTimeToLive(
    url: string,
    id: bigint,
    wantsKeys: boolean,
    timeoutMs: number,
  ): Promise<PeerLeaseResult<PeerLease>> {
    const request = repeatablePost(url, '/leases/internal', protobuf, encodeTimeToLiveRequest(id, wantsKeys));
    const reply = await this.request(request, timeoutMs);
    return leaseResult(reply, () => decodeTimeToLiveResponse(reply.body, id));
  }

  autopilot(url: string, request: string, timeoutMs: number): Promise<string | undefined> {
    return this.requestJson(post(url, autopilotPath, json, utf8ToBytes(request)), timeoutMs);
  }

  instance(url: string, request: string, timeoutMs: number): Promise<string | undefined> {
    return this.requestJson(post(url, instancePath, json, utf8ToBytes(request)), timeoutMs);
  }

  speed(url: string, timeoutMs: number, fromId?: bigint): Promise<string | undefined> {
    const headers = fromId === undefined ? json : { ...json, [PeerHeader.from]: idText(fromId) };
    return this.requestJson(repeatablePost(url, speedPath, headers, utf8ToBytes('{}')), timeoutMs);
  }

  leaseTimes(url: string, request: string, timeoutMs: number): Promise<string | undefined> {
    return this.requestJson(repeatablePost(url, leaseTimesPath, json, utf8ToBytes(request)), timeoutMs);
  }

  load(url: string, request: string, timeoutMs: number): Promise<string | undefined> {
    return this.requestJson(repeatablePost(url, loadPath, json, utf8ToBytes(request)), timeoutMs);
  }

  /** Returns undefined if the member does not have the path. */
  private async requestJson(request: PeerRequest, timeoutMs: number): Promise<string | undefined> {
    const reply = await this.request(request, timeoutMs);
    return reply.status === 404 ? undefined : utf8FromBytes(checkStatus(reply).body);
  }

  private async request(request: PeerRequest, timeoutMs: number): Promise<PeerResponse> {
    const exchange = this.deps.dialer.request(request);
    const timer = this.deps.clock.setTimer(timeoutMs, () => exchange.cancel());
    try {
      return await exchange.reply;
    } finally {
      timer.cancel();
    }
  }
}

function get(url: string, path: string): PeerRequest {
  return { method: 'GET', url, path, headers: {} };
}

function post(url: string, path: string, headers: PeerRequest['headers'], body: Uint8Array): PeerRequest {
  return { method: 'POST', url, path, headers, body };
}

/** Returns a request that only reads, or that renews a lease, which a second renewal only extends. */
function repeatablePost(...parts: Parameters<typeof post>): PeerRequest {
  return { ...post(...parts), isRepeatable: true };
}

function checkStatus(reply: PeerResponse): PeerResponse {
  if (reply.status !== 200)
    throw new CodedError('peer/bad-answer', `status ${reply.status}: ${errorText(reply.body)}`, { data: reply.status });
  return reply;
}
