import type { etcdserverpb, MessageCodec } from '@quorate/api';
import type { ByteText } from '../../command-line/byte-text.ts';
import { messageJson } from '../../command-line/go-json.ts';
import type { Rendering } from '../../command-line/output.ts';

/** A response of the API with its header. */
export interface Response {
  readonly header: etcdserverpb.ResponseHeader | undefined;
}

/** Renders a response whose JSON and protobuf are those of the message. */
export function responseRendering<Message extends object>(
  type: MessageCodec<Message>,
  message: Message,
  texts: Pick<Rendering, 'simple' | 'fields' | 'table'>,
): Rendering {
  return { json: () => messageJson(type, message), protobuf: () => type.encode(message), ...texts };
}

/** Writes the header in the format `fields`. */
export function headerFields(out: ByteText, { header }: Response, isHex: boolean): void {
  const radix = isHex ? 16 : 10;
  const { clusterId = 0n, memberId = 0n } = header ?? {};
  out.fields({ ClusterID: clusterId.toString(radix), MemberID: memberId.toString(radix) });
  if (header !== undefined && header.revision > 0) out.line(`"Revision" : ${header.revision}`);
  out.line(`"RaftTerm" : ${header?.raftTerm ?? 0}`);
}
