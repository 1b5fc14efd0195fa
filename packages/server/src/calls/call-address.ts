import { boundedText } from '@quorate/base';
import type { Connection } from '@quorate/replica/core';
import { type Call, localPeer } from '@quorate/transport';

/** On a unix socket the gateway adds no address, so the last one is the caller's text. */
const addressLengthMax = 128;

/**
 * Returns the client's address. An HTTP request becomes a call within the process; the last address in its last
 * x-forwarded-for header is the one that the gateway saw.
 */
export function addressOf(call: Call): string {
  if (call.peer !== localPeer) return call.peer.address;
  const list = call.metadata.getAll('x-forwarded-for').at(-1);
  if (list === undefined) return localPeer.address;
  const separator = list.lastIndexOf(', ');
  return boundedText(separator < 0 ? list : list.slice(separator + 2), addressLengthMax);
}

/**
 * Identifies the connection of a call. The requests that the JSON gateway gets from one host count as one connection.
 */
export function connectionOf(call: Call): Connection {
  return call.peer === localPeer ? addressOf(call) : call.peer;
}
