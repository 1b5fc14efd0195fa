import { etcdserverpb, services } from '@quorate/api';
import { badUsage, parseInteger } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation, type Program } from '../../command-line/command.ts';
import { findCommand } from '../../command-line/find-command.ts';
import { goQuote, goUnquote } from '../../command-line/go-text.ts';
import { FlagError, readFlags } from '../../command-line/read-flags.ts';
import { announceInput } from '../../command-line/tell-person.ts';
import { delFlags, getFlags, putFlags } from '../key-flags.ts';
import { transactionRendering } from '../output/key-values.ts';
import { withSession } from '../session.ts';
import { InputLines, splitWords } from './input-lines.ts';
import { confirmRange, deleteRequest, putRequest, rangeRequest } from './key-requests.ts';

const { Txn } = services.KV.methods;
const { Compare, CompareResult, CompareTarget, RequestOp } = etcdserverpb;
type Compare = etcdserverpb.Compare;
type RequestOp = etcdserverpb.RequestOp;

/**
 * Reads a transaction from the input: comparisons, then the requests for success and those for failure, each part with
 * an empty line after it.
 */
export async function transaction(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 0) throw badUsage('txn command does not accept argument');
  const lines = new InputLines(program.stdin);
  const prompt = (text: string): void => {
    if (flags.isOn('interactive')) program.stdout.write(`${text}\n`);
  };
  await withSession(invocation, async (session) => {
    if (!flags.isOn('interactive'))
      announceInput(
        program,
        'Type the comparisons, the requests for success, and the requests for failure. End each part with an empty line.',
      );
    prompt('compares:');
    let request: etcdserverpb.TxnRequest;
    try {
      const compare = await readPart(lines, readComparison);
      prompt('success requests (get, put, del):');
      const success = await readPart(lines, (line) => readRequest(program, line));
      prompt('failure requests (get, put, del):');
      const failure = await readPart(lines, (line) => readRequest(program, line));
      request = Txn.request.create({ compare, success, failure });
    } finally {
      lines.close();
    }
    const response = await session.call(Txn, request, session.patient);
    session.print(transactionRendering(response, session));
  });
}

async function readPart<Item>(lines: InputLines, read: (line: string) => Item | Promise<Item>): Promise<Item[]> {
  const items: Item[] = [];
  for (;;) {
    const line = (await lines.next())?.trim();
    if (line === undefined) throw invalidInput('EOF');
    if (line === '') return items;
    items.push(await read(line));
  }
}

const invalidInput = (message: string): ExitError =>
  new ExitError(exitCodes.invalidInput, message, { reason: 'ctl/txn' });

const results: Readonly<Record<string, number>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
};

/** Reads a line such as `mod("key") > "0"`. */
export function readComparison(line: string): Compare {
  const open = line.indexOf('(');
  if (open < 0) throw invalidInput(`malformed comparison: ${line}`);
  const target = line.slice(0, open);
  const key = goUnquote(line.slice(open + 1).trimStart());
  const [, operator = '', quoted = ''] = /^\)\s*(\S+)\s*(.*)$/s.exec(key?.rest ?? '') ?? [];
  const operand = goUnquote(quoted);
  const result = results[operator];
  if (key === undefined || operand === undefined || result === undefined) {
    const [shownKey, shownOperand] = [key, operand].map((read) => goQuote(read?.value ?? ''));
    throw invalidInput(`malformed comparison: ${line}; got ${target}(${shownKey}) ${operator} ${shownOperand}`);
  }
  const integer = (base: 10 | 16 = 10): bigint => {
    const value = parseInteger(operand.value.toString(), base, 'int');
    if (typeof value === 'string') throw invalidInput(`invalid txn compare request: ${line}`);
    return value;
  };
  const common = { key: key.value, result };
  const { VERSION, CREATE, MOD, VALUE, LEASE } = CompareTarget;
  const is = (...names: string[]): boolean => names.includes(target);
  if (is('ver', 'version')) return Compare.create({ ...common, target: VERSION, version: Number(integer()) });
  if (is('c', 'create')) return Compare.create({ ...common, target: CREATE, createRevision: Number(integer()) });
  if (is('m', 'mod')) return Compare.create({ ...common, target: MOD, modRevision: Number(integer()) });
  if (is('val', 'value')) return Compare.create({ ...common, target: VALUE, value: operand.value });
  if (is('lease')) return Compare.create({ ...common, target: LEASE, lease: integer(16) });
  throw invalidInput(`malformed comparison: ${line} (unknown target ${target})`);
}

const requestCommands = {
  name: '',
  summary: '',
  commands: [
    { name: 'get', summary: '', flags: getFlags },
    { name: 'put', summary: '', flags: putFlags },
    { name: 'del', summary: '', flags: delFlags },
  ],
};

/** Reads a line such as `put key "value"`, with the flags of the command. */
async function readRequest(program: Program, line: string): Promise<RequestOp> {
  const words = splitWords(line);
  if (words.length < 2) throw invalidInput(`invalid txn compare request: ${line}`);
  const { command, flags, rest } = findCommand(requestCommands, '', words);
  let read: ReturnType<typeof readFlags>;
  try {
    read = readFlags(flags, rest);
  } catch (error) {
    if (error instanceof FlagError) throw invalidInput(`invalid txn request: ${line}`);
    throw error;
  }
  const { args, values } = read;
  if (args.length > 2) throw invalidInput(`invalid txn request: ${line}; put a value with spaces in quotes`);
  switch (command.name) {
    case 'get':
      return RequestOp.create({ requestRange: rangeRequest(args, values) });
    case 'put':
      // The input contains the transaction, and no value.
      if (args.length === 1 && !values.isOn('ignore-value')) throw invalidInput(`invalid txn request: ${line}`);
      return RequestOp.create({ requestPut: await putRequest(program, args, values) });
    case 'del':
      await confirmRange(program, args, values);
      return RequestOp.create({ requestDeleteRange: deleteRequest(args, values) });
    default:
      throw invalidInput(`invalid txn request: ${line}`);
  }
}
