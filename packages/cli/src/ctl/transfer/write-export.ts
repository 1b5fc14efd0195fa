import { pipeline } from 'node:stream/promises';
import { shellWord } from '@quorate/text-formats';
import { Exporter, type ExportFormat, type LeaseOrigin, type LeaseTtls, type StoredKey } from '@quorate/transfer';
import { cleanUpOnSignal } from '../../clean-up-on-signal.ts';
import { badFeature, type Invocation } from '../../command-line/command.ts';
import type { FlagValues } from '../../command-line/flag.ts';
import { terminalText } from '../../command-line/output.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { tellPerson } from '../../command-line/tell-person.ts';
import { OutputFile } from './output-file.ts';
import { warn } from './write-keys.ts';

export function exportFormat(flags: FlagValues): ExportFormat {
  const text = flags.text('format');
  if (text === 'json' || text === 'yaml') return text;
  if (text !== '') throw badFeature(`the format ${JSON.stringify(text)} is not json or yaml`);
  return /\.ya?ml$/i.test(flags.text('output')) ? 'yaml' : 'json';
}

/** Writes keys to the file of `--output`, or to the output. */
export async function writeExport(
  { args, flags, program }: Invocation,
  format: ExportFormat,
  pages: AsyncIterable<Iterable<StoredKey>>,
  ttls: LeaseTtls,
  origin?: LeaseOrigin,
): Promise<void> {
  const path = flags.text('output');
  const exporter = new Exporter(flags.isOn('leases') ? ttls : 'without', format, origin);
  const progress = new Progress(program.stderr, 'export', keyCount);
  const file = path === '' ? undefined : new OutputFile(path);
  const isShown = file === undefined && program.hasTerminal === true;
  async function* texts(): AsyncGenerator<string> {
    for await (const page of pages) {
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
  } finally {
    stopListening();
    progress.end();
  }
  warn(program, ...exporter.warnings.messages());
  if (file !== undefined) program.stderr.write(`${exporter.count} keys were written to ${path}\n`);
  else if (exporter.count === 0) {
    warn(program, 'no key has this prefix');
    const [prefix = ''] = args;
    if (/\.(?:jsonl?|ya?ml)$/i.test(prefix))
      tellPerson(program, `To write to a file, use --output ${shellWord(prefix)}`);
  }
}
