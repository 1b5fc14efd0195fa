import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { services } from '@quorate/api';
import { bytes, type KeyValue } from '@quorate/client';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { terminalText } from '../../command-line/output.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { badArguments } from '../arguments.ts';
import { type Session, withSession } from '../session.ts';
import { BatchWriter, summary } from '../transfer/batch-writer.ts';
import { type FileFormat, readRecords, recordWriter } from '../transfer/formats.ts';
import { writeOutputFile } from '../transfer/output-file.ts';
import { exportedKey, RecordError } from '../transfer/record.ts';

const { LeaseTimeToLive } = services.Lease.methods;
const writeCharactersMin = 64 * 1024;

/** Writes the keys with a prefix to a file or to the output. */
export async function exportKeys(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badArguments('export takes one prefix');
  const path = flags.text('output');
  const format = fileFormat(flags.text('format'), path);
  await withSession(invocation, async (session) => {
    const write = await recordWriter(format);
    const progress = new Progress(program.stderr, 'export', keyCount);
    const isShown = path === '' && program.hasTerminal === true;
    let count = 0;
    async function* texts(): AsyncGenerator<string> {
      const revision = flags.integer('rev') || undefined;
      const range = session.client.withValues(bytes).range({ prefix: args[0] ?? '' }, { revision });
      for await (const page of range.pages()) {
        const ttls = flags.isOn('leases') ? await leaseTtls(session, page) : undefined;
        let text = '';
        for (const entry of page) {
          const record = write(exportedKey(entry, ttls));
          text += `${isShown ? terminalText(record) : record}\n`;
          if (text.length < writeCharactersMin) continue;
          yield text;
          text = '';
        }
        yield text;
        count += page.length;
        if (!isShown) progress.report(count);
      }
    }
    try {
      await (path === '' ? pipeline(texts(), program.stdout, { end: false }) : writeOutputFile(path, texts()));
    } catch (error) {
      throw session.failure(error);
    } finally {
      progress.end();
    }
    if (path !== '') program.stderr.write(`${count} keys were written to ${path}\n`);
  });
}

function fileFormat(text: string, path: string): FileFormat {
  if (text === 'json' || text === 'yaml') return text;
  if (text !== '') throw new ExitError(exitCodes.badFeature, `the format ${JSON.stringify(text)} is not json or yaml`);
  return /\.ya?ml$/i.test(path) ? 'yaml' : 'json';
}

/** Reads the granted seconds of the leases of some keys. */
async function leaseTtls(session: Session, entries: readonly KeyValue<Uint8Array>[]): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>();
  for (const id of new Set(entries.map(({ lease }) => lease))) {
    if (id === 0n) continue;
    const { grantedTtl } = await session.tryCall(session.client, LeaseTimeToLive, { id, keys: false });
    if (grantedTtl > 0) ttls.set(id, grantedTtl);
  }
  return ttls;
}

/** Writes the keys of an exported file, or tells with `--dry-run` what it would do. */
export async function importKeys(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  const [path] = args;
  if (args.length > 1) throw badArguments('import takes one file; without it, it reads the input');
  const isDryRun = flags.isOn('dry-run');
  await withSession(invocation, async (session) => {
    const writer = new BatchWriter(session, session.client, isDryRun);
    const progress = new Progress(program.stderr, 'import', keyCount);
    let count = 0;
    try {
      const input = path === undefined || path === '-' ? program.stdin : createReadStream(path);
      for await (const record of readRecords(input)) {
        await writer.add(record);
        progress.report(++count);
      }
      await writer.flush();
    } catch (error) {
      progress.end();
      writer.reportInterruption();
      const isFileProblem = error instanceof RecordError || (error as NodeJS.ErrnoException).syscall !== undefined;
      throw isFileProblem ? new ExitError(exitCodes.invalidInput, (error as Error).message) : session.failure(error);
    } finally {
      progress.end();
    }
    program.stdout.write(summary(writer.counts, isDryRun));
  });
}
