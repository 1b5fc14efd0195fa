// This is the main module of the process that runs mutated code. run-mutant.ts starts it.

import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { watchForBrokenText } from './broken-text.ts';
import { mutateModules } from './hooks.ts';
import { progress, report, reportProgress, verdictOfError } from './report.ts';
import type { Run } from './run-mutant.ts';

const { edits, tests, search, processorMsMax, parentPid }: Run & { parentPid: number } = JSON.parse(
  process.argv.splice(2)[0] ?? '',
);

new Worker(new URL('watchdog.ts', import.meta.url), { workerData: { progress, processorMsMax, parentPid } }).unref();

const sources: Map<string, string> = new Map();
process.on('mutated module', ({ url, files, source }) => {
  sources.set(url, source);
  for (const file of files) report({ kind: 'loaded', file });
});
if (edits.length > 0) {
  mutateModules(edits);
  watchForBrokenText(edits, sources, (text) =>
    report({ kind: 'invalid', text: `its own text throws ${text}`, throws: true }),
  );
}

async function load(path: string) {
  try {
    return await import(pathToFileURL(path).href);
  } catch (error) {
    report({ kind: 'invalid', text: `a module does not load: ${error}` });
    process.exit(1);
  }
}

if (search === undefined) {
  const { beforeEach } = await import('node:test');
  const started: { name: string; signal: AbortSignal }[] = [];
  // No timer or I/O is left that could end a waiting test. Node.js would let such a test wait forever.
  process.prependListener('beforeExit', () => {
    const waiting = started.findLast(({ signal }) => !signal.aborted);
    if (waiting !== undefined) report({ kind: 'detected', checker: 'unit test', text: waiting.name });
  });
  beforeEach((context) => void started.push(context));
  // The tests wait until all files have loaded, because a failure before that could hide a file that does not load.
  beforeEach(() => loading.then(() => reportProgress({ kind: 'progress' })));
  const loading = (async () => {
    for (const path of tests ?? []) await load(path);
  })();
} else {
  const module = await load(search.module);
  process.on('uncaughtException', (error) => report(verdictOfError(error)));
  const onSeed = (seed: number) => reportProgress({ kind: 'seed', seed });
  report(await module.search(search.options, onSeed).catch(verdictOfError));
}
