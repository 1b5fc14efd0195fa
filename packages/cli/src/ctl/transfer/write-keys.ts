import { type Client, UnknownOutcomeError } from '@quorate/client';
import { printable } from '@quorate/text-formats';
import { Importer, type ImportOptions, type KeyRecord, type Warnings } from '@quorate/transfer';
import { cleanUpOnSignal } from '../../clean-up-on-signal.ts';
import type { Program } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import type { Session } from '../session.ts';
import { destinationOf } from './cluster.ts';

export function warn({ stderr }: Program, ...messages: string[]): void {
  for (const message of messages) stderr.write(`Warning: ${printable(message)}\n`);
}

/** Writes the keys of `import` or `copy`. It tells what it has written, also after an error or a signal. */
export async function writeKeys(
  session: Session,
  client: Client,
  title: string,
  records: (warnings: Warnings) => AsyncIterable<KeyRecord>,
  options: Omit<ImportOptions, 'isDryRun' | 'onKey'>,
): Promise<void> {
  const { program, flags } = session;
  const isDryRun = flags.isOn('dry-run');
  const progress = new Progress(program.stderr, title, keyCount);
  let count = 0;
  const importer = new Importer(destinationOf(session, client), {
    ...options,
    isDryRun,
    onKey: () => progress.report(++count),
  });
  const reportPart = (cause: string, unknownKeys: number): void => {
    progress.end();
    if (importer.writtenKeys + unknownKeys > 0) warn(program, ...importer.warnings.messages());
    const unknown = unknownKeys > 0 ? `, and possibly ${unknownKeys} more` : '';
    program.stderr.write(`${importer.writtenKeys} keys were written before the ${cause}${unknown}\n`);
  };
  let interruption: Promise<void> | undefined;
  const stopListening = cleanUpOnSignal(() => {
    interruption = importer.stop().then(() => reportPart('interruption', importer.unconfirmedKeys));
    return interruption;
  });
  try {
    // The process ends with the interruption, so a stopped import prints no summary.
    await importer.run(records(importer.warnings)).finally(() => interruption);
  } catch (error) {
    const unknownKeys = error instanceof UnknownOutcomeError ? importer.unconfirmedKeys : 0;
    if (importer.writtenKeys + unknownKeys > 0) reportPart('error', unknownKeys);
    throw error;
  } finally {
    stopListening();
    progress.end();
  }
  warn(program, ...importer.warnings.messages());
  const { created, changed, unchanged } = importer.counts;
  const skipped = options.isOnlyMissing ? `, skipped: ${importer.skippedKeys}` : '';
  program.stdout.write(
    `created: ${created}, changed: ${changed}, unchanged: ${unchanged}${skipped}${isDryRun ? ' (nothing was written)' : ''}\n`,
  );
}
