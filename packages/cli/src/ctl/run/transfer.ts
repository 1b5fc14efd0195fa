import { printable } from '@quorate/text-formats';
import { FileError, type FileKind, fileKinds, readRecords, Warnings } from '@quorate/transfer';
import { badUsage } from '../../command-line/arguments.ts';
import { badFeature, ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { announceInput } from '../../command-line/tell-person.ts';
import { bytesOf } from '../../command-line/words.ts';
import { withSession } from '../session.ts';
import { leaseTtlsOf, pagesOf } from '../transfer/cluster.ts';
import { checkedInput } from '../transfer/input-file.ts';
import { exportFormat, writeExport } from '../transfer/write-export.ts';
import { writeKeys } from '../transfer/write-keys.ts';

/** Writes the keys with a prefix to a file or to the output. */
export async function exportKeys(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length > 1) throw badUsage('export takes one prefix');
  const format = exportFormat(flags);
  await withSession(invocation, async (session) => {
    const { client } = session;
    const pages = pagesOf({ client, prefix: bytesOf(args[0] ?? ''), revision: flags.integer('rev') || undefined });
    await writeExport(invocation, format, pages, leaseTtlsOf(session, client)).catch((error: unknown) => {
      throw session.failure(error);
    });
  });
}

function fileKind(text: string): FileKind | undefined {
  const kind = fileKinds.find((one) => one === text);
  if (kind !== undefined || text === '') return kind;
  throw badFeature(`the kind ${JSON.stringify(text)} is none of ${fileKinds.join(', ')}`);
}

/** Writes the keys of a file, or tells with `--dry-run` what it would do. */
export async function importKeys(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badUsage('import takes one file; without it, it reads the input');
  const options = { kind: fileKind(flags.text('kind')), prefix: bytesOf(flags.text('prefix')) };
  // Keys under another prefix are copies.
  const defaultPolicy = options.prefix.length === 0 ? 'verified' : 'never';
  const policy = flags.isOn('original-leases') ? 'trusted' : defaultPolicy;
  const check = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
    const progress = new Progress(program.stderr, 'check', keyCount);
    let count = 0;
    try {
      for await (const _ of readRecords(file, new Warnings(), options)) progress.report(++count);
    } finally {
      progress.end();
    }
  };
  await withSession(invocation, async (session) => {
    const [path = '-'] = args;
    if (path === '-') announceInput(program, 'Type the content to import, and end with Ctrl-D.');
    const input = checkedInput(program, path, flags.isOn('dry-run') ? undefined : check);
    try {
      const records = (warnings: Warnings) => readRecords(input, warnings, options);
      await writeKeys(session, session.client, 'import', records, policy, flags.isOn('only-missing'));
    } catch (error) {
      const isFileProblem = error instanceof FileError || (error as NodeJS.ErrnoException).syscall !== undefined;
      if (!isFileProblem) throw session.failure(error);
      const flag = error instanceof FileError && error.suggestedKind ? ` (--kind=${error.suggestedKind})` : '';
      throw new ExitError(exitCodes.invalidInput, printable((error as Error).message) + flag, { cause: error });
    }
  });
}
