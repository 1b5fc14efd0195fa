/*
 * Keeps clusters with equal cluster ids apart. Each request names the instance of its sender, and the receiver checks it. The server and
 * the replica library differ only in how they store their instance.
 */
import type { IncomingPeerRequest, PeerDialer, PeerHandler, PeerRequest } from './peer-http.ts';
import { PeerHeader, senderOf } from './protocol/headers.ts';
import { autopilotPath, instancePath } from './protocol/paths.ts';
import { plainError } from './protocol/responses.ts';

/** The sender of a request for raft. Other requests do not name theirs. */
export interface PeerSender {
  readonly id: bigint;
  readonly urls: readonly string[];
}

export interface InstanceGate {
  /** Returns the instance that this member names in its requests. */
  text(): string | undefined;
  /** Tells whether this member serves a request that names this instance. */
  admits(text: string, sender: PeerSender | undefined): boolean;
}

/** Through these paths a member finds out who the other one is. */
const openPaths = new Set(['/members', '/version', '/raft/probing', instancePath, autopilotPath]);

function isAdmitted(gate: InstanceGate, request: IncomingPeerRequest): boolean {
  const header = (name: string) => request.header(name);
  const text = header(PeerHeader.instance);
  // etcd and earlier releases name no instance.
  return text === undefined || openPaths.has(request.path) || gate.admits(text, senderOf(header));
}

/** Rejects the requests of other instances, with the response that etcd has for another cluster. */
export function gatedHandler(handler: PeerHandler, gate: InstanceGate): PeerHandler {
  return {
    handle: (request) =>
      isAdmitted(gate, request) ? handler.handle(request) : Promise.resolve(plainError(412, 'cluster ID mismatch')),
  };
}

/** Adds the instance to each request. */
export function identifyingDialer(dialer: PeerDialer, gate: Pick<InstanceGate, 'text'>): PeerDialer {
  const identified = (request: PeerRequest) => {
    const text = gate.text();
    return text === undefined ? request : { ...request, headers: { ...request.headers, [PeerHeader.instance]: text } };
  };
  return {
    request: (request, fresh) => dialer.request(identified(request), fresh),
    openStream: (request, events) => dialer.openStream(identified(request), events),
    upload: (request, body) => dialer.upload(identified(request), body),
  };
}
