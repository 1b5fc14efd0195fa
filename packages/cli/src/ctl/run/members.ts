import { type Method, services } from '@quorate/api';
import { quorumOf } from '@quorate/base';
import { parseMemberUrls } from '@quorate/text-formats';
import { badArguments, badUsage, onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { tellPerson } from '../../command-line/tell-person.ts';
import { readMemberId } from '../member-id.ts';
import { type MembersResponse, memberListRendering, membersRendering } from '../output/members.ts';
import { withSession } from '../session.ts';
import { isSerializable } from './key-requests.ts';

const { MemberAdd, MemberRemove, MemberUpdate, MemberList, MemberPromote } = services.Cluster.methods;

/** Go pads ids in sentences with blanks. */
const padded = (id: bigint | undefined): string => (id ?? 0n).toString(16).padStart(16);

function memberId(invocation: Invocation): Promise<bigint> {
  const text = onlyArgument(invocation, 'member ID is not provided');
  return readMemberId(invocation, text, (problem) => `bad member ID arg (${problem}), expecting ID in Hex`);
}

function peerUrls({ flags }: Invocation): string[] {
  const text = flags.text('peer-urls');
  if (text === '') throw badArguments('member peer urls not provided', { reason: 'ctl/peer-urls' });
  try {
    parseMemberUrls(text);
  } catch (error) {
    throw new ExitError(exitCodes.failure, (error as Error).message, {
      problem: `${JSON.stringify(text)} is not a valid value for --peer-urls`,
      advice: 'Use a URL with a scheme and a port and without a path, such as http://10.0.0.2:2380.',
    });
  }
  return text.split(',');
}

export async function add(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  const [newName, ...others] = args;
  if (newName === undefined) throw badUsage('member name not provided');
  if (others.length > 0) {
    const urls = args.filter((argument) => /^http/i.test(argument));
    throw badUsage(`too many arguments${urls.map((url) => `, did you mean --peer-urls=${url}`).join('')}`);
  }
  const request = { peerUrls: peerUrls(invocation), isLearner: flags.isOn('learner') };
  await withSession(invocation, async (session) => {
    const response = await session.call(MemberAdd, request);
    const { header, member, members } = response;
    const role = member?.isLearner === true ? 'as learner ' : '';
    const sentence = `Member ${padded(member?.id)} added ${role}to cluster ${padded(header?.clusterId)}`;
    session.print(membersRendering(MemberAdd.response, response, sentence, session.isHex));
    if (session.format !== 'simple') return;
    const cluster = members.flatMap(({ id, name, peerUrls: urls }) =>
      urls.map((url) => `${id === member?.id ? newName : name}=${url}`),
    );
    const settings = {
      ETCD_NAME: newName,
      ETCD_INITIAL_CLUSTER: cluster.join(','),
      ETCD_INITIAL_ADVERTISE_PEER_URLS: flags.text('peer-urls'),
      ETCD_INITIAL_CLUSTER_STATE: 'existing',
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${goQuote(value)}\n`);
    program.stdout.write(`\n${lines.join('')}`);
    // A member that has never started has no name.
    const voters = members.filter(({ isLearner }) => !isLearner);
    if (voters.filter(({ name }) => name !== '').length < quorumOf(voters.length))
      tellPerson(
        program,
        `The cluster has no quorum until you start ${newName} with these settings. Next time, --learner avoids that.`,
      );
  });
}

/** Changes the member with the id of the request. `done` is the middle of the sentence for a person. */
function change<Request extends { id: bigint }, Message extends MembersResponse>(
  invocation: Invocation,
  method: Method<Request, Message>,
  request: Request,
  done: string,
): Promise<void> {
  return withSession(invocation, async (session) => {
    const response = await session.call(method, request);
    const sentence = `Member ${padded(request.id)} ${done} cluster ${padded(response.header?.clusterId)}`;
    session.print(membersRendering(method.response, response, sentence, session.isHex));
  });
}

export async function remove(invocation: Invocation): Promise<void> {
  await change(invocation, MemberRemove, { id: await memberId(invocation) }, 'removed from');
}

export async function update(invocation: Invocation): Promise<void> {
  await change(
    invocation,
    MemberUpdate,
    { id: await memberId(invocation), peerUrls: peerUrls(invocation) },
    'updated in',
  );
}

export async function promote(invocation: Invocation): Promise<void> {
  await change(invocation, MemberPromote, { id: await memberId(invocation) }, 'promoted in');
}

export async function list(invocation: Invocation): Promise<void> {
  const linearizable = !isSerializable(invocation.flags);
  await withSession(invocation, async (session) => {
    session.print(memberListRendering(await session.call(MemberList, { linearizable }), session.isHex));
  });
}
