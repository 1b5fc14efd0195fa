interface Watched {
  readonly process: { readonly spawnargs: readonly string[] };
  readonly errorLog: string;
  readonly exit: number | string | undefined;
  readonly hasExitedByItself: boolean;
}

/** These lines show a bug of Quorate, whatever a step has done to the process. */
const internalError = new RegExp(
  [
    '(?:Type|Range|Reference|Invariant)Error\\b',
    // A response or a log entry has only the message of such an error.
    'Cannot read properties of|is not a function|is not iterable|Maximum call stack size',
    '^FATAL ERROR: ',
    // A step may fill a disk or make it fail.
    '"msg":"(?:request failed|a call failed|failed to read a response)"(?!.*"error":"(?:ENOSPC|EIO):)',
  ].join('|'),
);
const logLinesMax = 8;
const lineCharsMax = 600;

let watched: Set<Watched> | undefined;
/** Each function describes the incident of a process, unless a step has expected its exit in the meantime. */
let suspects: (() => string[])[] = [];

export function watchForIncidents(child: Watched): void {
  watched?.add(child);
}

/** Records the incidents of a process once. The caller may remove its log afterwards. */
export function recordIncidents(child: Watched): void {
  if (watched?.delete(child) !== true) return;
  const lines = child.errorLog.trimEnd().split('\n');
  const errors = lines.filter((line) => internalError.test(line));
  if (!child.hasExitedByItself && errors.length === 0) return;
  const text = (what: string, evidence: readonly string[]) =>
    [`${what}: ${child.process.spawnargs.join(' ')}`, ...evidence]
      .map((line) => line.slice(0, lineCharsMax))
      .join('\n');
  const exit = text(`unexpected exit (${child.exit})`, lines.slice(-logLinesMax));
  const others = errors.length === 0 ? [] : [text('internal error', errors.slice(0, logLinesMax))];
  suspects.push(() => (child.hasExitedByItself ? [exit] : others));
}

/**
 * Runs `work`, and returns the incidents of the processes of Quorate that it has started: each exit that no step has
 * caused or expected, and each internal error in a log. No other work may run at the same time.
 */
export async function incidentsDuring(work: () => Promise<unknown>): Promise<string[]> {
  watched = new Set();
  try {
    await work();
    for (const child of watched) recordIncidents(child);
    return suspects.flatMap((describe) => describe());
  } finally {
    watched = undefined;
    suspects = [];
  }
}
