import { etcdserverpb, services } from '@quorate/api';
import { exponential, pick } from '@quorate/simulated-io';
import type { TokenUse } from '../history/history.ts';
import type { ClientDeps } from './client-deps.ts';
import type { Login } from './rpc-client.ts';
import { restrictedKey } from './users.ts';

const timeoutMs = 1_000;
const pauseMs = 40;

/** Reads with one token for as long as the member accepts it, while the password of the user changes. */
export class TokenClient {
  private readonly deps: ClientDeps<TokenUse>;
  /** Returns the current name and password of the user. */
  private readonly login: () => Login;

  constructor(deps: ClientDeps<TokenUse>, login: () => Login) {
    this.deps = deps;
    this.login = login;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network, rpc, nodes, record } = this.deps;
    const { scheduler, trace } = network;
    const request = etcdserverpb.RangeRequest.create({ key: restrictedKey });
    /** Maps a token to the time at which the client received it. */
    const receivedMs = new Map<string, number>();
    while (!isOver()) {
      await scheduler.delay(exponential(random, pauseMs));
      const node = pick(random, nodes);
      rpc.login = this.login();
      const token = await rpc.tokenAt(node);
      if (token === undefined) continue;
      const invokedMs = scheduler.nowMs;
      const grantedMs = receivedMs.getOrInsertComputed(token, () => invokedMs);
      const outcome = await rpc.call(node, services.KV.methods.Range, request, { timeoutMs });
      trace.add(rpc.name, `get at ${node.name}: ${outcome.kind}`);
      // With a new token, the member served a client that had authenticated again.
      if (outcome.kind === 'ok' && (await rpc.tokenAt(node)) === token)
        record({ member: node.name, grantedMs, invokedMs });
    }
  }
}
