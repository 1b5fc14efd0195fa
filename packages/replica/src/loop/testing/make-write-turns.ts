import assert from 'node:assert/strict';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { RawNode } from '@quorate/raft';
import { defaultLimits, type ReplicaLimits } from '../contract.ts';
import type { FailureName } from '../outcomes.ts';
import { Proposer } from '../proposer.ts';
import { QueueLimits } from '../queue-limits.ts';
import { noReplicaMetrics } from '../replica-metrics.ts';
import { WriteTurns, type WriteTurnsOptions } from '../write-turns.ts';
import { proposerDeps } from './proposer-deps.ts';

export const requestTimeoutMs = 7_000;
export const electionMs = 1_000;
export const large = 100_000;
export const zeros = new Uint8Array(1_500_000);

/** The turns of writes before a log that applies `bytesPerMs`, and then needs `latencyMs` for each result. */
export function makeWriteTurns(options: Partial<WriteTurnsOptions & ReplicaLimits> = {}) {
  const clock = new ManualClock();
  const log = { bytesPerMs: 50_000, latencyMs: 2, isLosing: false, hasLeader: true, isAlone: false, busyUntilMs: 0 };
  const encode = (_kind: number, request: Uint8Array, idHigh: number, idLow: number) => {
    const nowMs = clock.nowMs();
    const label = request[0] ?? 0;
    if (log.isLosing) return request;
    log.busyUntilMs = Math.max(log.busyUntilMs, nowMs) + request.length / log.bytesPerMs;
    clock.setTimer(log.busyUntilMs + log.latencyMs - nowMs, () => {
      proposer.complete(idHigh, idLow, label);
      turns.entriesApplied(clock.nowMs());
    });
    return request;
  };
  const proposer = new Proposer<number, FailureName, never>(
    { ...proposerDeps(), encoder: { encode } },
    { requestTimeoutMs, requestBytesMax: zeros.length },
  );
  const node = double<RawNode>({ proposeBatch: () => undefined, basicStatus: () => ({ hardState: { term: 1 } }) });
  const turns: WriteTurns<number, FailureName, never> = new WriteTurns(
    {
      clock,
      logger: silentLogger,
      machine: {},
      metrics: noReplicaMetrics,
      proposer,
      queueLimits: new QueueLimits(
        { machine: {}, proposer, applyGap: () => 0, unsyncedBytes: () => 0 },
        { ...defaultLimits, ...options },
      ),
      isApplying: () => false,
      isAlone: () => log.isAlone,
      onRequest: () => {},
      onWork: () => void (log.hasLeader && proposer.proposeAll(node)),
    },
    { ...defaultLimits, electionMs, ...options },
  );
  const results: (number | FailureName)[] = [];
  const record = (result: number | FailureName) => void results.push(result);
  /** Sends a request whose result is its label. The request's memory is reused at once, as that of a socket is. */
  const send = (connection: object | undefined, bytes: number, label = 0) => {
    const request = zeros.subarray(0, bytes).fill(label, 0, 1);
    const call = { applied: record, failed: record };
    if (connection === undefined) turns.add(4, request, call);
    else turns.addFairly(connection, 4, request, call);
    request[0] = 0;
  };
  /** Starts a client that always has this number of requests in flight. */
  const startClient = (inFlight: number, bytes: number) => {
    const client = { bytes: 0, latenciesMs: [] as number[], hasStopped: false };
    const next = (): void => {
      if (client.hasStopped) return;
      const sentMs = clock.nowMs();
      const applied = () => {
        client.bytes += bytes;
        client.latenciesMs.push(clock.nowMs() - sentMs);
        clock.defer(next);
      };
      turns.addFairly(client, 4, zeros.subarray(0, bytes), { applied, failed: assert.fail });
    };
    for (let i = 0; i < inFlight; i++) next();
    return client;
  };
  return { clock, log, turns, results, send, startClient };
}
