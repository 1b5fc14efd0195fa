import { etcdserverpb, type MessageCodec } from '@quorate/api';
import { goJson, type Json, messageJson } from '../../command-line/go-json.ts';
import { goQuote } from '../../command-line/go-text.ts';
import type { Rendering } from '../../command-line/output.ts';
import type { Table } from '../../command-line/table.ts';
import { headerFields, type Response, responseRendering } from './response.ts';

const { MemberListResponse } = etcdserverpb;
type Member = etcdserverpb.Member;

export interface MembersResponse extends Response {
  readonly members: readonly Member[];
  readonly member?: Member | undefined;
}

/** Renders a response of a change of the membership, with a sentence for a person. */
export function membersRendering<Message extends MembersResponse>(
  type: MessageCodec<Message>,
  response: Message,
  sentence: string,
  isHex: boolean,
): Rendering {
  return {
    ...responseRendering(type, response, { simple: (out) => out.line(sentence) }),
    ...(isHex ? { json: () => hexJson(response) } : {}),
  };
}

export function memberListRendering(response: etcdserverpb.MemberListResponse, isHex: boolean): Rendering {
  const table = memberTable(response.members);
  return {
    ...responseRendering(MemberListResponse, response, {
      simple: (out) => {
        for (const row of table.rows) out.line(row.join(', '));
      },
      fields: (out) => {
        headerFields(out, response, isHex);
        for (const { id, name, peerUrls, clientUrls, isLearner } of response.members) {
          out.line(`"ID" : ${isHex ? id.toString(16) : id}`).line(`"Name" : ${goQuote(name)}`);
          for (const url of peerUrls) out.line(`"PeerURL" : ${goQuote(url)}`);
          for (const url of clientUrls) out.line(`"ClientURL" : ${goQuote(url)}`);
          out.line(`"IsLearner" : ${isLearner}`).line();
        }
      },
      table: () => table,
    }),
    ...(isHex ? { json: () => hexJson(response) } : {}),
  };
}

function memberTable(members: readonly Member[]): Table {
  return {
    columns: ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'],
    rows: members.map(({ id, name, peerUrls, clientUrls, isLearner }) => [
      id.toString(16),
      name === '' ? 'unstarted' : 'started',
      name,
      peerUrls.join(','),
      clientUrls.join(','),
      String(isLearner),
    ]),
  };
}

/** With `--hex` the ids in JSON are texts. */
function hexJson({ header, member, members }: MembersResponse): Json {
  const hexMember = (one: Member): Json =>
    messageJson(etcdserverpb.Member, { ...one, id: 0n }, { before: { ID: one.id.toString(16) } });
  return goJson({
    header: {
      cluster_id: (header?.clusterId ?? 0n).toString(16),
      member_id: (header?.memberId ?? 0n).toString(16),
      revision: header?.revision || undefined,
      raft_term: header?.raftTerm || undefined,
    },
    member: member && hexMember(member),
    members: members.map(hexMember),
  });
}
