import { etcdserverpb, services } from '@quorate/api';
import { utf8FromBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import { GrpcStatus } from '@quorate/transport';
import { methodOf } from '../checkers/operations.ts';
import type { KeyValueRequest, KeyValueResponse, Operation } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { WriteProfile } from '../scenario.ts';
import type { ClientDeps } from './client-deps.ts';
import { drawComplexRead, drawComplexRequest } from './draw-complex-request.ts';
import { drawRead, drawRequest } from './draw-request.ts';
import { type CallOutcome, memberOf } from './rpc-client.ts';

export interface KeyValueClientDeps extends ClientDeps<Operation> {
  readonly writeProfile: WriteProfile;
  /** Tells whether the client uses short timeouts. */
  readonly shortTimeouts: boolean;
  /** Tells whether the client sends every request to another member. */
  readonly rotatesMembers: boolean;
  readonly hasAllRequests: boolean;
  readonly nextId: () => number;
}

/** The mean delay before the client tries another member. */
const retryMs = 100;
/** Timeouts of the client's requests: most are longer than an election. */
const timeoutsMs = [300, 2_000, 8_000];
const shortTimeoutsMs = [50, 100, 200];

/** The share of clients that only read. */
const readerRate = 0.25;
/** The share of complex requests in a scenario with all requests. */
const complexRate = 0.4;
/** The mean time for which a slow reader of a RangeStream pauses. */
const readPauseMs = 100;

const { RangeStream } = services.KV.methods;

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
    const isComplex = this.deps.hasAllRequests && chance(random, complexRate);
    const [read, any] = isComplex ? [drawComplexRead, drawComplexRequest] : [drawRead, drawRequest];
    const draw = this.isReader ? read : any;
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

    const parts: etcdserverpb.RangeStreamResponse[] = [];
    const isStream = request.method === 'range' && request.isStream === true;
    const result = await (isStream
      ? rpc.stream(node, RangeStream, request.message, { timeoutMs, readPauseMs: this.drawReadPause() }, parts)
      : rpc.call(node, methodOf(request), request.message, { timeoutMs }));
    const outcome: CallOutcome<KeyValueResponse> =
      result.kind === 'ok'
        ? { ...result, response: isStream ? joinParts(parts) : responseOf(request, result.response) }
        : result;
    if (outcome.kind === 'ok') this.remember(outcome.response);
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
      outcome: outcome.kind === 'ok' ? { kind: 'ok', response: outcome.response } : outcome,
    });
    const changesMember = this.deps.rotatesMembers || outcome.kind === 'unknown' || chance(random, 0.05);
    if (changesMember) this.node = this.drawNode();
    return true;
  }

  private drawReadPause(): number {
    const { random } = this.deps;
    return chance(random, 0.3) ? exponential(random, readPauseMs) : 0;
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

function responseOf({ method }: KeyValueRequest, message: object): KeyValueResponse {
  return { method, message } as KeyValueResponse;
}

function joinParts(responses: readonly etcdserverpb.RangeStreamResponse[]): KeyValueResponse {
  const { RangeResponse } = etcdserverpb;
  const parts = responses.map(({ rangeResponse }) => rangeResponse ?? RangeResponse.create({}));
  const message = RangeResponse.create({ ...parts.at(-1), kvs: parts.flatMap(({ kvs }) => kvs) });
  return { method: 'range', message, parts };
}

function describeOutcome(outcome: CallOutcome<KeyValueResponse>): string {
  if (outcome.kind !== 'ok') return `${outcome.kind} ${outcome.code} ${outcome.text}`;
  const { header } = outcome.response.message;
  return `ok revision ${header?.revision} term ${header?.raftTerm}`;
}
