import type { FailureName } from '@quorate/replica/core';
import type { FunctionName } from '../model/functions.ts';
import type { Explanation, RequestView } from '../model/views.ts';
import { nameOf } from '../model/words.ts';
import type { NodeProcess } from './node-process.ts';
import { writeRequest } from './register.ts';

/** Older requests disappear from the list once they have ended. */
const shownMax = 8;
const unknown = 'its outcome is unknown';

const failures: Readonly<Record<FailureName, string>> = {
  stopped: `the node has stopped; ${unknown}`,
  overloaded: 'the node is overloaded',
  tooLarge: 'it is too large',
  dropped: 'raft has dropped it',
  notProposed: 'there was no leader',
  timeout: `it has timed out; ${unknown}`,
  timeoutAfterLeaderLoss: `the leader was lost; ${unknown}`,
  timeoutWhileDisconnected: `the node has no connection; ${unknown}`,
};

/** The requests of the user. Each write sets `x` to the next number. */
export class Requests {
  all: readonly RequestView[] = [];
  private readonly onStep: (node: number, step: Explanation) => void;
  private count = 0;
  private lastValue = 0;

  constructor(onStep: (node: number, step: Explanation) => void) {
    this.onStep = onStep;
  }

  write(node: number, { replica }: NodeProcess): void {
    const value = ++this.lastValue;
    const what = `write x=${value}`;
    const id = this.add(node, what);
    const me = nameOf(node);
    replica.propose(0, writeRequest(value), {
      applied: () => {
        this.end(id, 'done', 'OK', {
          by: 'Proposer.complete',
          text: `${me} has applied the ${what}, and answers its client.`,
        });
      },
      failed: (failure) => this.fail(id, node, 'WaitingCalls.fail', `the ${what}`, failures[failure]),
    });
    this.onStep(node, { by: 'Replica.propose', text: `${me} queues a client's ${what} for its next batch.` });
  }

  read(node: number, { replica, register }: NodeProcess): void {
    const id = this.add(node, 'read');
    const me = nameOf(node);
    const isImmediate = replica.isReadable();
    replica.linearizableRead({
      readable: () => {
        const reason = isImmediate ? 'is the only voter' : 'has applied the read index';
        const text = `${me} ${reason}, and answers the read with x=${register.value}.`;
        this.end(id, 'done', `x=${register.value}`, {
          by: isImmediate ? 'Replica.linearizableRead' : 'PendingReads.applied',
          text,
        });
      },
      failed: (failure) =>
        this.fail(
          id,
          node,
          'PendingReads.fail',
          'the read',
          failure === 'timeout' ? 'it has timed out' : failures[failure],
        ),
    });
    if (!isImmediate)
      this.onStep(node, {
        by: 'Replica.linearizableRead',
        text: `${me} queues a client's read until it has a read index.`,
      });
  }

  readLocally(node: number, { register }: NodeProcess): void {
    this.end(this.add(node, 'local read'), 'done', `x=${register.value}`, {
      text: `${nameOf(node)} answers a local read with x=${register.value}, without asking raft.`,
    });
  }

  /** The clients of a crashed node get no response. */
  disconnect(node: number): void {
    for (const request of this.all) {
      if (request.node !== node || request.state !== 'waiting') continue;
      this.end(
        request.id,
        'failed',
        request.what === 'read' ? 'the connection was lost' : `the connection was lost; ${unknown}`,
      );
    }
  }

  private add(node: number, what: string): number {
    const id = ++this.count;
    const kept = this.all.filter((request) => request.state === 'waiting' || request.id > id - shownMax);
    this.all = [...kept, { id, node, what, state: 'waiting', outcome: 'waiting' }];
    return id;
  }

  /** A request that a crash has ended gets no second outcome. */
  private end(id: number, state: RequestView['state'], outcome: string, step?: Explanation): void {
    const waiting = this.all.find((request) => request.id === id && request.state === 'waiting');
    if (waiting === undefined) return;
    this.all = this.all.map((request) => (request === waiting ? { ...request, state, outcome } : request));
    if (step !== undefined) this.onStep(waiting.node, step);
  }

  private fail(id: number, node: number, by: FunctionName, what: string, reason: string): void {
    this.end(id, 'failed', reason, { by, text: `${nameOf(node)} fails ${what}: ${reason}.` });
  }
}
