import { pipeline } from 'node:stream/promises';
import { printable } from '@quorate/infrastructure';
import {
  Exporter,
  type ExportFormat,
  FileError,
  type FileKind,
  fileKinds,
  readRecords,
  Warnings,
} from '@quorate/transfer';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { terminalText } from '../../command-line/output.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { cleanUpOnSignal } from '../../end-on-signals.ts';
import { badArguments } from '../arguments.ts';
import { withSession } from '../session.ts';
import { leaseTtlsOf, pagesOf } from '../transfer/cluster.ts';
import { checkedInput } from '../transfer/input-file.ts';
import { OutputFile } from '../transfer/output-file.ts';
import { warn, writeKeys } from '../transfer/write-keys.ts';

/** Writes the keys with a prefix to a file or to the output. */
export async function exportKeys(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badArguments('export takes one prefix');
  const path = flags.text('output');
  const format = exportFormat(flags.text('format'), path);
  await withSession(invocation, async (session) => {
    const { client } = session;
    const source = { client, prefix: Buffer.from(args[0] ?? ''), revision: flags.integer('rev') || undefined };
    const exporter = new Exporter(flags.isOn('leases') ? leaseTtlsOf(session, client) : undefined, format);
    const progress = new Progress(program.stderr, 'export', keyCount);
    const file = path === '' ? undefined : new OutputFile(path);
    const isShown = file === undefined && program.hasTerminal === true;
    async function* texts(): AsyncGenerator<string> {
      for await (const page of pagesOf(source)) {
        for await (const text of exporter.texts(page)) yield isShown ? terminalText(text) : text;
        if (!isShown) progress.report(exporter.count);
      }
    }
    const stopListening = cleanUpOnSignal(() => {
      progress.end();
      const result = file?.discard() ? `nothing was written to ${path}` : `at most ${exporter.count} keys were written`;
      program.stderr.write(`The export was interrupted: ${result}\n`);
    });
    try {
      await (file?.write(texts(), flags.isOn('allow-empty')) ?? pipeline(texts(), program.stdout, { end: false }));
    } catch (error) {
      throw session.failure(error);
    } finally {
      stopListening();
      progress.end();
    }
    const advice = flags.isOn('leases') ? 'the lease has ended' : '--leases adds it';
    warn(program, ...exporter.warnings.messages().map((message) => `${message}; ${advice}`));
    if (file !== undefined) program.stderr.write(`${exporter.count} keys were written to ${path}\n`);
    else if (exporter.count === 0) warn(program, 'no key has this prefix');
  });
}

function exportFormat(text: string, path: string): ExportFormat {
  if (text === 'json' || text === 'yaml') return text;
  if (text !== '') throw new ExitError(exitCodes.badFeature, `the format ${JSON.stringify(text)} is not json or yaml`);
  return /\.ya?ml$/i.test(path) ? 'yaml' : 'json';
}

function fileKind(text: string): FileKind | undefined {
  const kind = fileKinds.find((one) => one === text);
  if (kind !== undefined || text === '') return kind;
  throw new ExitError(exitCodes.badFeature, `the kind ${JSON.stringify(text)} is none of ${fileKinds.join(', ')}`);
}

/** Writes the keys of a file, or tells with `--dry-run` what it would do. */
export async function importKeys(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badArguments('import takes one file; without it, it reads the input');
  const options = { kind: fileKind(flags.text('kind')), prefix: Buffer.from(flags.text('prefix')) };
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
    const input = checkedInput(program, args[0] ?? '-', flags.isOn('dry-run') ? undefined : check);
    try {
      await writeKeys(session, session.client, 'import', (warnings) => readRecords(input, warnings, options));
    } catch (error) {
      const isFileProblem = error instanceof FileError || (error as NodeJS.ErrnoException).syscall !== undefined;
      if (!isFileProblem) throw session.failure(error);
      const flag = error instanceof FileError && error.suggestedKind ? ` (--kind=${error.suggestedKind})` : '';
      throw new ExitError(exitCodes.invalidInput, printable((error as Error).message) + flag);
    }
  });
}
