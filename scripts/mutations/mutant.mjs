// This is the main module of the process that runs mutated code. run-mutant.mjs starts it.
import { register } from 'node:module';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { watchForBrokenText } from './broken-text.mjs';
import { progress, report, reportProgress, verdictOfError } from './report.mjs';

/** @type {import('./run-mutant.mjs').Run & { parentPid: number }} */
const { edits, tests, search, processorMsMax, parentPid } = JSON.parse(process.argv.splice(2)[0]);

new Worker(new URL('watchdog.mjs', import.meta.url), { workerData: { progress, processorMsMax, parentPid } }).unref();

/** @type {Map<string, string>} */
const sources = new Map();
process.on('mutated module', ({ url, files, source }) => {
  sources.set(url, source);
  for (const file of files) report({ kind: 'loaded', file });
});
if (edits.length > 0) {
  register('./hooks.mjs', import.meta.url, { data: { edits } });
  watchForBrokenText(edits, sources, (text) =>
    report({ kind: 'invalid', text: `its own text throws ${text}`, throws: true }),
  );
}

/** @param {string} path */
async function load(path) {
  try {
    return await import(pathToFileURL(path).href);
  } catch (error) {
    report({ kind: 'invalid', text: `a module does not load: ${error}` });
    process.exit(1);
  }
}

if (search === undefined) {
  const { beforeEach } = await import('node:test');
  /** @type {{ name: string, signal: AbortSignal }[]} */
  const started = [];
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
  const onSeed = (seed) => reportProgress({ kind: 'seed', seed });
  report(await module.search(search.options, onSeed).catch(verdictOfError));
}
