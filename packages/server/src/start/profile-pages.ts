import type { IncomingMessage, ServerResponse } from 'node:http';
import { DebugPages, splitTarget } from '@quorate/gateway';
import { requestOf, responseOf } from './http/http1-server.ts';
import { processVariables, profileCpu, profileHeap } from './process-debug.ts';

/** Serves profiles of this process below `/debug/pprof/`. Returns false for any other request. */
export type ProfilePages = (message: IncomingMessage, response: ServerResponse) => boolean;

/** Creates the profile pages for HTTP/1.1 servers that do not belong to a member. */
export function makeProfilePages(): ProfilePages {
  const debug = new DebugPages({ variables: processVariables, profileCpu, profileHeap }, { profiles: true });
  return (message, response) => {
    if (!splitTarget(message.url ?? '/').path.startsWith('/debug/pprof/')) return false;
    return debug.serve(requestOf(message), responseOf(message, response));
  };
}
