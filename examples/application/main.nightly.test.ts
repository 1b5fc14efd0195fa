import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, freePorts, scratchDir, waitUntil } from '@quorate/harness';

const kills = Number(process.env.QUORATE_ROUNDS ?? 1);
const outageMs = 6000 * kills;
const until = (what: string, condition: () => boolean | Promise<boolean>) =>
  waitUntil(what, outageMs + 90_000, condition);

test('the job never runs on two instances, and resumes after kills and an outage', { timeout: 900_000 }, async (t) => {
  const [DATA, ports] = [scratchDir('application'), await freePorts(6)];
  const env = { DATA, HTTP_PORTS: ports.slice(0, 3).join(), PEER_PORTS: ports.slice(3).join() };
  const main = new Child(process.execPath, [fileURLToPath(new URL('main.mjs', import.meta.url))], { env });
  t.after(() => main.stop());
  const names = ['a', 'b', 'c'];
  const starts = () => [...main.stdout.matchAll(/^(\w) is process (\d+)/gm)];
  const send = (name: string, signal: NodeJS.Signals) =>
    process.kill(Number(starts().findLast((start) => start[1] === name)?.[2]), signal);
  const reports = () =>
    (readFileSync(`${DATA}/reports.log`, { encoding: 'utf8', flag: 'a+' }).match(/.*\n/g) ?? []).map((line) =>
      JSON.parse(line),
    );
  const resumes = ({ token }: { token: number }) => until('the next leader', () => reports().at(-1).token > token);
  async function call(name: string, path = '', body?: string) {
    const url = `http://127.0.0.1:${ports[names.indexOf(name)]}/${path}`;
    const response = await fetch(url, body === undefined ? {} : { method: 'PUT', body });
    return (await response.json()) as { runsJob: boolean; instances: object };
  }

  await until('three instances', () => starts().length === 3);
  await call('a', 'intervalMs', '20');
  await call('b', 'greeting', '"hi"');
  await until('the new greeting', () => reports().at(-1)?.greeting === 'hi');
  for (let kill = 1; kill <= kills; kill++) {
    const last = reports().at(-1);
    send(last.from, 'SIGKILL');
    await resumes(last);
    await until('the restart', () => starts().length === 3 + kill);
  }

  const last = reports().at(-1);
  const others = names.filter((name) => name !== last.from);
  const endMs = performance.now() + outageMs;
  for (const name of others) send(name, 'SIGSTOP');
  try {
    await until('the job to stop', async () => !(await call(last.from)).runsJob);
    const { length } = reports();
    await until('the end of the outage', () => performance.now() > endMs);
    assert.equal(reports().length, length);
  } finally {
    for (const name of others) send(name, 'SIGCONT');
  }
  await resumes(last);
  await until('all registrations', async () => Object.keys((await call('c')).instances).length === 3);

  assert.equal(starts().length, 3 + kills, main.log);
  const overlaps = reports().filter(({ token }, i, all) => token < all[i - 1]?.token);
  assert.deepEqual(overlaps, []);
  t.diagnostic(`${reports().length} reports of ${new Set(reports().map(({ token }) => token)).size} leaderships`);
  main.process.kill();
  assert.equal(await main.exited, 0);
});
