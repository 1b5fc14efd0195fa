import { type LoadOrder, type LoadResponse, loadLimits, loadMethods } from '@quorate/api';
import { sleep } from '@quorate/base/node';
import { PermissionDeniedError } from '@quorate/client';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import type { Invocation } from '../../command-line/command.ts';
import { jsonLine, missingFormat } from '../../command-line/output.ts';
import { redraw } from '../../command-line/screen.ts';
import { describeFailure } from '../call-failure.ts';
import { isUnknownMethod, LoadCaller } from '../load-caller.ts';
import { loadLines, loadOrders, sortedReport } from '../output/load.ts';
import { type Session, withSession } from '../session.ts';
import { topChanges } from './top-changes.ts';

interface TopOptions {
  readonly seconds: number;
  readonly order: LoadOrder;
  /** The number of reports to print. */
  readonly count: number;
  /** Each report replaces the previous one on the terminal. */
  readonly isLive: boolean;
}

/** Prints who causes the load of the cluster. Where the members do not tell that, it counts the changes of keys. */
export async function top(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badUsage('top takes one prefix');
  const order = loadOrders.get(flags.text('sort-by').toLowerCase());
  if (order === undefined) throw badArguments(`--sort-by must be one of ${[...loadOrders.keys()].join(', ')}`);
  if (flags.text('separator') === '') throw badArguments('the separator is empty');
  const seconds = Math.max(1, flags.integer('seconds'));
  await withSession(invocation, async (session) => {
    const { format } = session;
    if (format !== 'simple' && format !== 'json') throw missingFormat(format);
    const isLive = program.stdout.isTTY === true && format === 'simple';
    const count = flags.integer('count') || (isLive ? Number.POSITIVE_INFINITY : 1);
    const wantsChanges = args.length > 0 || flags.isSet('separator');
    if (wantsChanges || !(await topLoad(session, { seconds, order, count, isLive })))
      await topChanges(session, { prefix: args[0] ?? '', separator: flags.text('separator'), seconds, count, isLive });
  });
}

/** @returns false if the member is not Quorate, or does not show its load to this user */
async function topLoad(session: Session, options: TopOptions): Promise<boolean> {
  const request = { seconds: Math.min(options.seconds, loadLimits.secondsMax) };
  const caller = new LoadCaller(session);
  const read = (isExpected: (error: unknown) => boolean) => caller.call(loadMethods.Report, request, { isExpected });
  let report: LoadResponse;
  try {
    report = await read(isRefusal);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    if (error instanceof PermissionDeniedError)
      session.program.stderr.write('Only the role root sees the clients. The command counts changes instead.\n');
    return false;
  }
  show(session, report, options);
  for (let shown = 1; shown < options.count; shown++) {
    await sleep(options.seconds * 1000);
    try {
      report = await read(() => options.isLive);
      show(session, report, options);
    } catch (error) {
      if (!options.isLive) throw error;
      // An operator needs the command most during an outage.
      const { text, hint } = describeFailure(error);
      show(session, report, options, `These figures are old. The last request failed: ${hint ?? text}`);
    }
  }
  return true;
}

const isRefusal = (error: unknown): boolean => error instanceof PermissionDeniedError || isUnknownMethod(error);

function show({ program: { stdout }, format }: Session, report: LoadResponse, options: TopOptions, problem?: string) {
  const sorted = sortedReport(report, options.order);
  if (format === 'json') stdout.write(`${jsonLine(sorted)}\n`);
  else if (options.isLive) redraw(stdout, (height) => loadLines(sorted, { height, problem }));
  else stdout.write(`${loadLines(sorted, {}).join('\n')}\n`);
}
