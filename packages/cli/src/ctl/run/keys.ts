import { etcdserverpb, services } from '@quorate/api';
import { timeoutSignal } from '@quorate/base/node';
import { shellWord } from '@quorate/text-formats';
import { badArguments, onlyArgument, parseInteger } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { tellPerson } from '../../command-line/tell-person.ts';
import { deleteRendering, putRendering, rangeRendering } from '../output/key-values.ts';
import { type Session, withSession } from '../session.ts';
import { confirmRange, deleteRequest, putRequest, rangeRequest } from './key-requests.ts';

const { Range, RangeStream, Put, DeleteRange, Compact } = services.KV.methods;

export function get(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const request = rangeRequest(args, flags);
  return withSession(invocation, async (session) => {
    const response = await (flags.isOn('stream') ? readStream(session, request) : session.call(Range, request));
    if (request.countOnly && session.format !== 'fields') {
      throw badArguments('--count-only is only for `--write-out=fields`', { reason: 'ctl/count-only' });
    }
    const isValueOnly = flags.isOn('print-value-only');
    if (isValueOnly && session.format !== 'simple') {
      throw badArguments('print-value-only is only for `--write-out=simple`');
    }
    session.print(rangeRendering(response, { isHex: session.isHex, isValueOnly }));
    if (response.count === 0 && session.format === 'simple') tellPerson(session.program, nothingFound(invocation));
  });
}

/** etcdctl prints nothing in this case. */
function nothingFound({ args: [key = '', end], flags }: Invocation): string {
  if (key.endsWith('*'))
    return `No key was found. "*" is not a wildcard: use get ${shellWord(key.slice(0, -1))} --prefix`;
  const isRange = end !== undefined || flags.isOn('prefix') || flags.isOn('from-key');
  return isRange ? 'No key was found.' : 'No key was found. To read all keys that begin with this text, add --prefix.';
}

/** Joins the parts of the stream to one response. */
async function readStream(session: Session, request: etcdserverpb.RangeRequest): Promise<etcdserverpb.RangeResponse> {
  const whole = etcdserverpb.RangeResponse.create({ kvs: [] });
  try {
    const signal = timeoutSignal(session.timeoutMs);
    for await (const { rangeResponse: part } of session.client.stream(RangeStream, request, { signal })) {
      if (part === undefined) continue;
      whole.header = part.header ?? whole.header;
      for (const kv of part.kvs) whole.kvs.push(kv);
      whole.more ||= part.more;
      whole.count = Math.max(whole.count, part.count);
    }
  } catch (error) {
    throw session.failure(error);
  }
  return whole;
}

export async function put(invocation: Invocation): Promise<void> {
  const request = await putRequest(invocation.program, invocation.args, invocation.flags);
  await withSession(invocation, async (session) => {
    session.print(putRendering(await session.call(Put, request), session));
  });
}

export async function del(invocation: Invocation): Promise<void> {
  const { program, args, flags, path } = invocation;
  const request = deleteRequest(args, flags);
  await confirmRange(program, args, flags, path === 'etcdctl del');
  await withSession(invocation, async (session) => {
    session.print(deleteRendering(await session.call(DeleteRange, request), session));
  });
}

export function compaction(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const text = onlyArgument(invocation, 'compaction command needs 1 argument');
  const revision = parseInteger(text, 10, 'int');
  if (typeof revision === 'string') {
    throw new ExitError(exitCodes.failure, revision, {
      problem: `${JSON.stringify(text)} is not a revision`,
      advice: 'Use a number. "get KEY -w fields" shows the current revision.',
    });
  }
  return withSession(invocation, async (session) => {
    const request = Compact.request.create({ revision: Number(revision), physical: flags.isOn('physical') });
    await session.call(Compact, request);
    program.stdout.write(`compacted revision ${revision}\n`);
  });
}
