import type { RunResult } from '@quorate/harness';

/** Log lines of a start that show the source of the configuration and the result. */
const relevantMessages: ReadonlySet<string> = new Set([
  'Running: ',
  'failed to verify flags',
  'advertise client URLs are not set',
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))',
  'recognized and used environment variable',
  'unrecognized environment variable',
  'cannot set special environment variable',
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided',
  "'data-dir' was empty; using default",
  'Initialize and start etcd server',
  'discovery failed',
  'bootstrap failed',
  'failed to get client self-signed certs',
  'failed to get peer self-signed certs',
  'failed to bootstrap; discovery token was already used',
  'do not reuse discovery token; generate a new one to bootstrap a cluster',
  'raft-read-timeout increased to minimum value: 5s',
  'raft-write-timeout increased to minimum value: 5s',
]);

interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

function parseLine(line: string): LogLine | undefined {
  const columns = line.split('\t');
  try {
    if (/^\d{4}-/.test(line) && columns.length >= 4) {
      const [, level = '', , msg = '', fields = '{}'] = columns;
      return { level, msg, fields: JSON.parse(fields) };
    }
    const { level, msg, ts: _ts, caller: _caller, stacktrace: _stack, ...fields } = JSON.parse(line);
    return { level, msg, fields };
  } catch {
    return undefined;
  }
}

/** Warnings that only Quorate has. */
const quorateWarnings = /^(?:configuration file|environment): /;

/** While the server is running, only warnings that repeat an earlier one count. */
function isRelevant({ level, msg }: LogLine, seen: ReadonlySet<string>, isRunning: boolean): boolean {
  if (quorateWarnings.test(msg)) return false;
  return relevantMessages.has(msg) || (level === 'warn' && (!isRunning || seen.has(msg)));
}

/** The texts of the YAML library and of the operating system differ. */
const foreignTexts = /(?<=error converting YAML to JSON: yaml: |cannot access data directory: ).*/s;

function formatLine({ level, msg, fields }: LogLine): string {
  if (msg === 'Running: ') return `${level} ${msg}`;
  // Only Quorate adds a hint.
  const { hint: _hint, ...others } = fields;
  const error = String(fields.error ?? '').replace(foreignTexts, '…');
  return `${level} ${msg} ${JSON.stringify(error === '' ? others : { ...others, error: error })}`;
}

/** Returns the relevant log lines and the exit code of a start, without expected differences. */
export function transcriptOf(result: RunResult, replace: (text: string) => string): string {
  const seen = new Set<string>();
  const lines: string[] = [];
  let isRunning = false;
  for (const line of `${result.stderr}${result.stdout}`.split('\n')) {
    const parsed = parseLine(line);
    if (parsed === undefined) {
      if (/^(?:invalid |flag |bad flag |unexpected |unknown |panic: |Error: |error |failed to |SRV or )/.test(line))
        lines.push(line);
    } else if (isRelevant(parsed, seen, isRunning)) {
      seen.add(parsed.msg);
      isRunning ||= parsed.msg === 'Running: ';
      lines.push(formatLine(parsed));
    }
  }
  const streams = [result.stdout === '' ? '' : 'stdout', result.stderr === '' ? '' : 'stderr'].filter(
    (name) => name !== '',
  );
  return replace([...lines, `exit ${result.exit}, wrote to ${streams.join(' and ')}`].join('\n'));
}
