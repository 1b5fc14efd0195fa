import { membersJson } from '@quorate/api';
import { CodedError, hasCode, messageOf, nextTurn } from '@quorate/base';
import type { HandlerResponse, IncomingPeerRequest } from '../peer-http.ts';
import type { MemberPeerSource } from '../peer-source.ts';
import { hashJson, parseHashRequest, versionJson } from '../protocol/documents.ts';
import { clusterHeader, idText, implementationName, PeerHeader } from '../protocol/headers.ts';
import {
  decodeRenewRequest,
  decodeRenewRequests,
  decodeTimeToLiveRequest,
  encodeRenewResponse,
  encodeRenewResponses,
  encodeTimeToLiveResponse,
} from '../protocol/lease-codec.ts';
import {
  internalError,
  jsonResponse,
  methodNotAllowed,
  plainError,
  type WholeResponse,
} from '../protocol/responses.ts';
import type { PeerContext } from '../transport/peer-context.ts';
import { readSmallBody } from './small-body.ts';

const implementationHeader = { [PeerHeader.implementation]: implementationName };

/** Serves the requests between members that are not for raft (docs/spec/peer-protocol.md#requests-between-members). */
export class MemberRoutes {
  private readonly context: PeerContext;
  private readonly source: MemberPeerSource;

  constructor(context: PeerContext, source: MemberPeerSource) {
    this.context = context;
    this.source = source;
  }

  /** GET /members */
  members(request: IncomingPeerRequest): HandlerResponse {
    if (request.method !== 'GET') return methodNotAllowed('GET');
    const instance = this.source.instance?.text();
    const headers = {
      ...clusterHeader(this.context.local),
      ...(instance === undefined ? {} : { [PeerHeader.instance]: instance }),
    };
    return jsonResponse(`${membersJson(this.source.members())}\n`, headers);
  }

  /** GET /version */
  version(request: IncomingPeerRequest): HandlerResponse {
    if (request.method !== 'GET') return methodNotAllowed('GET');
    const { serverVersion } = this.context.local;
    const body = versionJson(serverVersion, this.source.clusterVersion(), this.source.storageVersion());
    return jsonResponse(body, implementationHeader);
  }

  /** POST /members/promote/ID, the id in decimal */
  async promote(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'POST') return methodNotAllowed('POST');
    const headers = clusterHeader(this.context.local);
    const idText = request.path.slice('/members/promote/'.length);
    const id = /^\d{1,20}$/.test(idText) ? BigInt(idText) : undefined;
    if (id === undefined || id > 0xffff_ffff_ffff_ffffn)
      return plainError(404, `member ${idText} not found in cluster`, headers);
    const outcome = await this.source.promote(id, request.header('authorization') ?? '');
    switch (outcome.kind) {
      case 'promoted':
        return jsonResponse(`${membersJson(outcome.members)}\n`, headers);
      case 'not-found':
        return plainError(404, 'membership: ID not found', headers);
      case 'not-ready':
        return plainError(412, 'etcdserver: can only promote a learner member which is in sync with leader', headers);
      case 'not-learner':
        return plainError(412, 'membership: can only promote a learner member', headers);
      case 'timeout':
      case 'retry':
        return internalError(headers);
      default:
        return outcome satisfies never;
    }
  }

  /** GET /members/hashkv, with a body */
  async hash(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'GET') return methodNotAllowed('GET');
    const clusterId = request.header('x-etcd-cluster-id');
    if (clusterId !== undefined && clusterId !== '' && clusterId !== idText(this.context.local.clusterId))
      return plainError(412, 'cluster ID mismatch');
    const body = await this.readBody(request);
    if (!ArrayBuffer.isView(body)) return body;
    const revision = parseHashRequest(body);
    if (revision === undefined) return plainError(400, 'error unmarshalling request');
    try {
      return jsonResponse(hashJson(await this.source.hashKeys(revision)), clusterHeader(this.context.local));
    } catch (error) {
      if (error instanceof CodedError) return plainError(400, error.message);
      throw error;
    }
  }

  /** GET /downgrade/enabled */
  async isDowngradeEnabled(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'GET') return methodNotAllowed('GET');
    const headers = clusterHeader(this.context.local);
    try {
      const isEnabled = await this.source.isDowngradeEnabled();
      return {
        kind: 'whole',
        status: 200,
        headers: { ...headers, 'Content-Type': 'text/plain' },
        body: `${isEnabled}`,
      };
    } catch (error) {
      return plainError(500, `failed linearized read: ${messageOf(error)}`, headers);
    }
  }

  /** POST /leases */
  async renewLease(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'POST') return methodNotAllowed();
    const body = await this.readBody(request);
    if (!ArrayBuffer.isView(body)) return body;
    const id = decodeRenewRequest(body);
    if (id === undefined) return plainError(400, 'error unmarshalling request');
    try {
      // The header tells a Quorate member that it can send batches to this URL again.
      return protobufResponse(encodeRenewResponse(id, await this.source.renewLease(id)), implementationHeader);
    } catch (error) {
      return leaseError(error, 400);
    }
  }

  /** POST /quorate/renewals */
  async renewLeases(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'POST') return methodNotAllowed();
    const body = await this.readBody(request);
    if (!ArrayBuffer.isView(body)) return body;
    const ids = decodeRenewRequests(body);
    if (ids === undefined) return plainError(400, 'error unmarshalling request');
    return protobufResponse(encodeRenewResponses(await this.renewTogether(ids)));
  }

  /**
   * Returns the TTLs of the renewals that end first. All living leases wait for the same confirmation of the leader, so
   * they end together. They must not wait for the others, such as an expired lease that waits for its revocation.
   */
  private async renewTogether(ids: readonly bigint[]): Promise<ReadonlyMap<bigint, number>> {
    const ttlById = new Map<bigint, number>();
    const renew = async (id: bigint): Promise<void> => {
      try {
        ttlById.set(id, await this.source.renewLease(id));
      } catch (error) {
        if (hasCode(error, 'peer/not-found')) ttlById.set(id, 0);
      }
    };
    if (ids.length > 0) await Promise.race(ids.map(renew));
    if (ttlById.size < ids.length) await nextTurn(this.context.clock);
    return ttlById;
  }

  /** POST /leases/internal */
  async leaseTimeToLive(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'POST') return methodNotAllowed();
    const body = await this.readBody(request);
    if (!ArrayBuffer.isView(body)) return body;
    const requested = decodeTimeToLiveRequest(body);
    if (requested === undefined) return plainError(400, 'error unmarshalling request');
    const { id, wantsKeys } = requested;
    try {
      return protobufResponse(encodeTimeToLiveResponse(id, await this.source.leaseTimeToLive(id, wantsKeys)));
    } catch (error) {
      return leaseError(error, 500);
    }
  }

  private readBody(request: IncomingPeerRequest): Promise<Uint8Array | HandlerResponse> {
    return readSmallBody(this.context.clock, request, this.context.limits.stallMs);
  }
}

function protobufResponse(body: Uint8Array, headers: WholeResponse['headers'] = {}): HandlerResponse {
  return { kind: 'whole', status: 200, headers: { ...headers, 'Content-Type': 'application/protobuf' }, body };
}

/**
 * @param otherwise the status for other errors than a missing lease or a late member; etcd uses different ones for its
 * paths
 */
function leaseError(error: unknown, otherwise: number): WholeResponse {
  if (hasCode(error, 'peer/not-found')) return plainError(404, 'lease not found');
  if (hasCode(error, 'peer/lagging'))
    return plainError(408, 'waiting for node to catch up its applied index has timed out');
  if (hasCode(error, 'peer/not-primary')) return plainError(otherwise, 'not a primary lessor');
  throw error;
}
