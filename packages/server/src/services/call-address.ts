import type { Connection } from '@quorate/replica/core';
import { type Call, localPeer } from '@quorate/transport';

/**
 * Returns the client's address. An HTTP request becomes a call within the process; the last address in its last
 * x-forwarded-for header is the one that the gateway saw.
 */
export function addressOf(call: Call): string {
  if (call.peer !== localPeer) return call.peer.address;
  return call.metadata.getAll('x-forwarded-for').at(-1)?.split(', ').at(-1) ?? localPeer.address;
}

/**
 * Identifies the connection of a call. The requests that the JSON gateway gets from one host count as one connection.
 */
export function connectionOf(call: Call): Connection {
  return call.peer === localPeer ? addressOf(call) : call.peer;
}
