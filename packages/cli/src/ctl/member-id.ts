import { services } from '@quorate/api';
import { advice } from '@quorate/base';
import { callPolicies } from '@quorate/client';
import { badArguments, parseInteger } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { withSession } from './session.ts';

const { MemberList } = services.Cluster.methods;

/**
 * Reads the ID of a member. A person who has written the name of a member is told its ID.
 * @param describe puts Go's error into the message of the command
 */
export async function readMemberId(
  invocation: Invocation,
  text: string,
  describe = (problem: string) => problem,
): Promise<bigint> {
  const id = parseInteger(text, 16, 'uint');
  if (typeof id !== 'string') return id;
  const named = invocation.program.stderr.isTTY === true ? await idOfName(invocation, text) : undefined;
  throw badArguments(describe(id), {
    problem: `${JSON.stringify(text)} is not a member ID`,
    advice:
      named === undefined
        ? advice.ErrGRPCMemberNotFound
        : `Use the ID of that member instead of its name: ${named.toString(16)}`,
  });
}

async function idOfName(invocation: Invocation, name: string): Promise<bigint | undefined> {
  let id: bigint | undefined;
  await withSession(invocation, async ({ client, probeTimeoutMs }) => {
    const { members } = await client.call(
      MemberList,
      { linearizable: false },
      { timeoutMs: probeTimeoutMs, policy: callPolicies.localRead },
    );
    const named = members.filter((member) => member.name === name);
    if (named.length === 1) id = named[0]?.id;
  }).catch(() => {
    // The wrong argument is the error to report.
  });
  return id;
}
