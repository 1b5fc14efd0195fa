import type { etcdserverpb } from '@quorate/api';
import { utf8FromBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import { GrpcStatus } from '@quorate/transport';
import { methodOf } from '../checkers/operations.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import type { KeyValueResponse, Operation } from '../history/history.ts';
import type { WriteProfile } from '../scenario.ts';
import type { ClientDeps } from './client-deps.ts';
import { drawRead, drawRequest } from './draw-request.ts';
import { type CallOutcome, memberOf } from './rpc-client.ts';

export interface KeyValueClientDeps extends ClientDeps<Operation> {
  readonly writeProfile: WriteProfile;
  /** Tells whether the client uses short timeouts. */
  readonly shortTimeouts: boolean;
  /** Tells whether the client sends every request to another member. */
  readonly rotatesMembers: boolean;
  readonly nextId: () => number;
}

/** The mean delay before the client tries another member. */
const retryMs = 100;
/** Timeouts of the client's requests: most are longer than an election. */
const timeoutsMs = [300, 2_000, 8_000];
const shortTimeoutsMs = [50, 100, 200];

/** The share of clients that only read. */
const readerRate = 0.25;

/** Sends one request after the other to changing members, and remembers the revisions that it receives. */
export class KeyValueClient {
  private readonly deps: KeyValueClientDeps;
  private readonly number: number;
  private readonly modRevisions = new Map<string, number>();
  private readonly isReader: boolean;
  private node: SimulatedNode;
  private revision = 0;
  private values = 0;

  constructor(deps: KeyValueClientDeps, number: number) {
    this.deps = deps;
    this.number = number;
    this.isReader = deps.shortTimeouts ? number % 2 === 0 : chance(deps.random, readerRate);
    this.node = this.drawNode();
  }

  private drawNode(): SimulatedNode {
    const { nodes, random } = this.deps;
    return pick(random, nodes);
  }

  /** Sends this number of requests with pauses between them, or fewer when `isOver` returns true. */
  async run(operations: number, thinkMs: number, isOver: () => boolean): Promise<void> {
    const { random, network } = this.deps;
    const { scheduler } = network;
    let done = 0;
    while (done < operations && !isOver()) {
      await scheduler.delay(exponential(random, thinkMs));
      if (await this.sendRequest()) done++;
      else await scheduler.delay(exponential(random, retryMs));
    }
  }

  /** @returns false when the member was unavailable */
  private async sendRequest(): Promise<boolean> {
    const { random, rpc, network, nextId, record } = this.deps;
    const { scheduler } = network;
    const draw = this.isReader ? drawRead : drawRequest;
    const request = draw(random, {
      revision: this.revision,
      writeProfile: this.deps.writeProfile,
      modRevision: (key) => this.modRevisions.get(key),
      uniqueValue: () => `${this.number}-${this.values++}`,
    });
    const id = nextId();
    const { node } = this;
    const invokedMs = scheduler.nowMs;
    const timeoutMs = pick(random, this.deps.shortTimeouts ? shortTimeoutsMs : timeoutsMs);

    const outcome = await rpc.call(node, methodOf(request), request.message, { timeoutMs });
    const isOk = outcome.kind === 'ok';
    if (isOk) this.remember({ method: request.method, message: outcome.response } as KeyValueResponse);
    if (outcome.kind === 'rejected' && outcome.code === GrpcStatus.unavailable) {
      this.node = this.drawNode();
      return false;
    }
    rpc.network.trace.add(rpc.name, `${id} ${request.method} at ${node.name}: ${describeOutcome(outcome)}`);
    record({
      id,
      client: this.number,
      member: memberOf(node, outcome),
      request,
      invokedMs,
      returnedMs: outcome.kind === 'unknown' ? Number.POSITIVE_INFINITY : scheduler.nowMs,
      outcome: isOk
        ? { kind: 'ok', response: { method: request.method, message: outcome.response } as KeyValueResponse }
        : outcome,
    });
    const changesMember = this.deps.rotatesMembers || outcome.kind === 'unknown' || chance(random, 0.05);
    if (changesMember) this.node = this.drawNode();
    return true;
  }

  private remember({ method, message }: KeyValueResponse): void {
    this.revision = Math.max(this.revision, message.header?.revision ?? 0);
    if (method === 'range') this.rememberKeys(message);
    if (method === 'txn') for (const { responseRange } of message.responses) this.rememberKeys(responseRange);
  }

  private rememberKeys(response: etcdserverpb.RangeResponse | undefined): void {
    for (const { key, modRevision } of response?.kvs ?? []) this.modRevisions.set(utf8FromBytes(key), modRevision);
  }
}

function describeOutcome(outcome: CallOutcome<object>): string {
  if (outcome.kind !== 'ok') return `${outcome.kind} ${outcome.code} ${outcome.text}`;
  const { header } = outcome.response as { header?: { revision: number; raftTerm: number } };
  return `ok revision ${header?.revision} term ${header?.raftTerm}`;
}
