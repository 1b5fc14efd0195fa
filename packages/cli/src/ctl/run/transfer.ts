import { printable } from '@quorate/text-formats';
import {
  FileError,
  type FileKind,
  fileKinds,
  Importer,
  type KeyRecord,
  readRecords,
  UnknownTtlError,
  Warnings,
} from '@quorate/transfer';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import { badFeature, ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { announceInput } from '../../command-line/tell-person.ts';
import { bytesOf } from '../../command-line/words.ts';
import { type Session, withSession } from '../session.ts';
import { destinationOf, leaseTtlsOf, pagesOf } from '../transfer/cluster.ts';
import { checkedInput } from '../transfer/input-file.ts';
import { exportFormat, writeExport } from '../transfer/write-export.ts';
import { writeKeys } from '../transfer/write-keys.ts';

const ttlChoices = `Add one of these flags:
  --ttl=SECONDS       such keys expire after this time
  --original-leases   they return to their leases that still exist; only for a file from this cluster
  --leases=false      they never expire`;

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
  const importOptions = {
    originalLeases: flags.isOn('original-leases') ? 'trusted' : defaultPolicy,
    isOnlyMissing: flags.isOn('only-missing'),
    dropsLeases: !flags.isOn('leases'),
    unknownTtlSeconds: flags.integer('ttl') || undefined,
  } as const;
  if (importOptions.dropsLeases && (flags.isOn('original-leases') || flags.isSet('ttl')))
    throw badArguments('--leases=false does not go with --original-leases or --ttl');
  // Only the cluster can tell whether a key without a TTL needs one.
  const check = async (session: Session, file: AsyncIterable<Uint8Array>): Promise<void> => {
    const progress = new Progress(program.stderr, 'check', keyCount);
    let count = 0;
    async function* withoutTtl(): AsyncGenerator<KeyRecord> {
      for await (const record of readRecords(file, new Warnings(), options)) {
        progress.report(++count);
        if (record.lease !== undefined && record.lease.ttlSeconds === undefined) yield record;
      }
    }
    const importer = new Importer(destinationOf(session, session.client), { ...importOptions, isDryRun: true });
    await importer.run(withoutTtl()).finally(() => progress.end());
  };
  await withSession(invocation, async (session) => {
    const [path = '-'] = args;
    if (path === '-') announceInput(program, 'Type the content to import, and end with Ctrl-D.');
    const input = checkedInput(program, path, flags.isOn('dry-run') ? undefined : (file) => check(session, file));
    try {
      const records = (warnings: Warnings) => readRecords(input, warnings, options);
      await writeKeys(session, session.client, 'import', records, importOptions);
    } catch (error) {
      if (error instanceof UnknownTtlError)
        throw new ExitError(exitCodes.invalidInput, `${printable(error.message)}. ${ttlChoices}`, { cause: error });
      const isFileProblem = error instanceof FileError || (error as NodeJS.ErrnoException).syscall !== undefined;
      if (!isFileProblem) throw session.failure(error);
      const flag = error instanceof FileError && error.suggestedKind ? ` (--kind=${error.suggestedKind})` : '';
      throw new ExitError(exitCodes.invalidInput, printable((error as Error).message) + flag, { cause: error });
    }
  });
}
