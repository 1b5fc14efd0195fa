// Lists the files and functions that a member runs for each plain put.
//
//     node scripts/put-path.ts           prints the two numbers
//     node scripts/put-path.ts --list    also prints the functions of each file
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const puts = 500;
const { values } = parseArgs({ options: { list: { type: 'boolean' }, client: { type: 'string' } } });

/** The client has its own process, so that its code does not count. It sends one round of puts for each message. */
async function runClient(url: string) {
  const { connect } = await import('@quorate/client');
  const client = connect(url);
  process.on('disconnect', () => void client.close());
  process.on('message', async () => {
    for (let i = 0; i < puts; i++) await client.put(`key-${i}`, 'value');
    process.send?.('done');
  });
  process.send?.('ready');
}

async function measure() {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true });
  const { startQuorate } = await import('../packages/server/src/index.ts');
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-put-path-'));
  const member = await startQuorate({ dataDir });
  const client = fork(fileURLToPath(import.meta.url), ['--client', member.clientUrls[0] ?? '']);
  await once(client, 'message');
  const round = async () => {
    client.send('put');
    await once(client, 'message');
    return (await session.post('Profiler.takePreciseCoverage')).result;
  };
  await round();
  const scripts = await round();
  client.disconnect();
  await member.stop();
  rmSync(dataDir, { recursive: true });
  return scripts.flatMap(({ url, functions }) => {
    const file = /\/packages\/(.+)\.ts$/.exec(url)?.[1]?.replace('/src/', '/');
    // Timers and commits run less often than the puts.
    const names = functions.filter(({ ranges }) => (ranges[0]?.count ?? 0) >= puts).map((one) => one.functionName);
    return file === undefined || names.length === 0 ? [] : [{ file, names }];
  });
}

if (values.client !== undefined) await runClient(values.client);
else {
  const files = (await measure()).sort((a, b) => a.file.localeCompare(b.file));
  if (values.list)
    for (const { file, names } of files) console.log(`${file}: ${names.map((n) => n || '=>').join(' ')}`);
  console.log(`${files.length} files, ${files.flatMap(({ names }) => names).length} functions`);
}
