import type { etcdserverpb } from '@quorate/api';
import type { History, Operation, Violation } from '../history/history.ts';
import { completedOperations, inOrderOfInvocation, nameOf } from './operations.ts';
import { RunningMaximum } from './running-maximum.ts';

const checker = 'headers';

interface ResponseWithHeader {
  readonly operation: Operation;
  readonly header: etcdserverpb.ResponseHeader;
}

/**
 * Checks the other fields of response headers: a member always has the same member ID and cluster ID, and the term of
 * its last applied entry never falls.
 */
export function checkHeaders({ operations }: History): Violation[] {
  const violations: Violation[] = [];
  const all: ResponseWithHeader[] = [];
  for (const { operation, response } of completedOperations(inOrderOfInvocation(operations))) {
    const { header } = response.message;
    if (header === undefined)
      violations.push({ checker, text: `${nameOf(operation)} has a response without a header` });
    else all.push({ operation, header });
  }
  for (const responses of Map.groupBy(all, ({ operation }) => operation.member).values()) {
    for (const text of checkMember(responses)) violations.push({ checker, text });
  }
  return violations;
}

/** @param responses in the order in which the calls began */
function* checkMember(responses: readonly ResponseWithHeader[]): Iterable<string> {
  const terms = new RunningMaximum(
    responses.map(({ operation, header }) => {
      return { atMs: operation.returnedMs, value: header.raftTerm, from: nameOf(operation) };
    }),
  );
  const identity = responses[0] && identityOf(responses[0].header);
  for (const { operation, header } of responses) {
    const own = identityOf(header);
    if (own !== identity) yield `${nameOf(operation)} has a response from ${own}, other responses are from ${identity}`;
    terms.advance(operation.invokedMs);
    const { value, from } = terms.largest;
    if (header.raftTerm < value) yield `${nameOf(operation)} has term ${header.raftTerm}, after ${value} (${from})`;
  }
}

function identityOf({ clusterId, memberId }: etcdserverpb.ResponseHeader): string {
  return `member ${memberId.toString(16)} of cluster ${clusterId.toString(16)}`;
}
