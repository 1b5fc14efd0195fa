// Ends the process of a test file that does not end by itself. The timeout of Node.js covers each test, but not a
// server that a failed test has left running. Without this limit, such a run hangs and never prints the failure.
import { testTimeoutMs, tierOf } from './test-files.ts';

const [, path = ''] = process.argv;
const limitMs = Number(process.env.QUORATE_TEST_FILE_MS ?? testTimeoutMs);
if (process.env.NODE_TEST_CONTEXT !== undefined && /\.test\.(?:ts|mjs)$/.test(path) && tierOf(path) !== 'nightly')
  setTimeout(() => {
    console.error(`The file has not ended after ${limitMs} ms. It still has: ${process.getActiveResourcesInfo()}`);
    process.exit(1);
  }, limitMs).unref();
