/*
 * Keeps clusters with equal cluster ids apart. Each request names the instance of its sender, and the receiver checks
 * it. The server and the replica library differ only in how they store their instance.
 */
import { etcdVersion } from '@quorate/api';
import type { IncomingPeerRequest, PeerDialer, PeerHandler, PeerRequest } from './peer-http.ts';
import { PeerHeader, senderOf } from './protocol/headers.ts';
import { autopilotPath, instancePath, probingPath } from './protocol/paths.ts';
import { plainError } from './protocol/responses.ts';

/** The sender of a request for raft. Other requests do not name theirs. */
export interface PeerSender {
  readonly id: bigint;
  readonly urls: readonly string[];
}

/**
 * `later` means that one of the two members may still adopt the instance of the other. The sender then logs no warning.
 */
export type Admission = 'admitted' | 'later' | 'refused';

export interface InstanceGate {
  /** Returns the instance that this member names in its requests. */
  text(): string | undefined;
  /** Receives the sender of each request for raft, also if the sender runs etcd. */
  met?(sender: PeerSender): void;
  /** Decides whether this member serves a request that names this instance. */
  check(text: string, sender: PeerSender | undefined): Admission;
}

/** Through these paths a member finds out who the other one is. */
const openPaths = new Set(['/members', '/version', probingPath, instancePath, autopilotPath]);

function checkRequest(gate: InstanceGate, request: IncomingPeerRequest): Admission {
  const header = (name: string) => request.header(name);
  if (openPaths.has(request.path)) return 'admitted';
  const [text, sender] = [header(PeerHeader.instance), senderOf(header)];
  if (sender !== undefined) gate.met?.(sender);
  // etcd names no instance.
  return text === undefined ? 'admitted' : gate.check(text, sender);
}

/** Rejects the requests of other instances, with the response that etcd has for another cluster. */
export function gatedHandler(handler: PeerHandler, gate: InstanceGate, serverVersion = etcdVersion): PeerHandler {
  // Without a version the reader of a stream would blame the release of this member.
  const headers = { [PeerHeader.serverVersion]: serverVersion };
  const rejections = {
    later: plainError(503, 'the instance of the cluster is not agreed yet', headers),
    refused: plainError(412, 'cluster ID mismatch', headers),
  };
  return {
    handle(request) {
      const admission = checkRequest(gate, request);
      return admission === 'admitted' ? handler.handle(request) : Promise.resolve(rejections[admission]);
    },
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
