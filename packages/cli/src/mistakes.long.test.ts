// Runs the table testdata/mistakes.txt in this process. QUORATE_REWRITE=1 updates its outputs.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts, scratchDir } from '@quorate/harness';
import { helpText, overviewText, usageText } from 'quorate/config';
// Node.js does not follow the link of a package if it first resolves it just after `fstat` of a pipe.
import 'quorate/parts';
import { adviceForCommand } from './command-advice.ts';
import type { Program } from './command-line/command.ts';
import { runProgram } from './command-line/testing/run-program.ts';
import { commandNames } from './command-names.ts';
import { readConfiguration } from './configuration.ts';
import { runQuorate } from './run.ts';
import { startInMemory } from './testing/servers.ts';

const tablePath = new URL('../testdata/mistakes.txt', import.meta.url);
const isRewriting = process.env.QUORATE_REWRITE === '1';

const files = {
  empty: '',
  'text.txt': 'hello\n',
  'good.yaml': 'name: m1\n',
  'syntax.yaml': 'name: m1\n  data-dir: a: b\n',
  'type.yaml': 'heartbeat-interval: fast\n',
  'url.yaml': 'listen-client-urls: 0.0.0.0:2379\n',
};

/** Returns the values of the placeholders in the table. */
async function prepare(t: TestContext) {
  const member = await startInMemory(t, { flags: { name: 'm1' } });
  const folder = scratchDir('mistakes');
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  mkdirSync(join(folder, 'backups/20261226T045127Z-cdf818194e3a8c32-0a1b2c3d'), { recursive: true });
  // A message of the table sorts URLs as text.
  const [closed, client, peer] = (await freePorts(3)).map(String).sort() as [string, string, string];
  return {
    DIR: folder,
    ID: member.memberId.toString(16),
    PORT: new URL(member.clientUrls[0] as string).port,
    CLOSED: closed,
    FREE: client,
    PEER: peer,
  };
}

type Places = Awaited<ReturnType<typeof prepare>>;

const filled = (text: string, places: Places): string =>
  text.replace(/%([A-Z]+)/g, (match, name: keyof Places) => places[name] ?? match);

function withPlaceholders(text: string, places: Places): string {
  return Object.entries(places).reduce((rest, [name, value]) => rest.replaceAll(value, `%${name}`), text);
}

/** Returns variables that keep a command away from the default addresses and directories. */
function environmentFor(args: readonly string[], { DIR, PORT, FREE, PEER }: Places): Record<string, string> {
  if (args.includes('--config-file')) return {};
  const [client, peer] = [`http://127.0.0.1:${FREE}`, `http://127.0.0.1:${PEER}`];
  const unless = (flag: string, variables: Record<string, string>) => (args.includes(flag) ? {} : variables);
  return {
    ...unless('--endpoints', { ETCDCTL_ENDPOINTS: `127.0.0.1:${PORT}` }),
    ...unless('--data-dir', { ETCD_DATA_DIR: join(DIR, 'data') }),
    ...unless('--listen-client-urls', { ETCD_LISTEN_CLIENT_URLS: client, ETCD_ADVERTISE_CLIENT_URLS: client }),
    ...unless('--listen-peer-urls', { ETCD_LISTEN_PEER_URLS: peer, ETCD_INITIAL_ADVERTISE_PEER_URLS: peer }),
  };
}

/** Reads the settings of a member, and starts none. */
async function readSettings(args: readonly string[], program: Program): Promise<number> {
  const outcome = await readConfiguration(args, program, adviceForCommand);
  return 'exitCode' in outcome ? outcome.exitCode : 0;
}

/** Runs a line of the table. @returns what a terminal shows, and the exit code */
async function runLine(line: string, places: Places): Promise<string> {
  const words = [...filled(line, places).matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const start = words.indexOf('quorate');
  const args = words.slice(start + 1);
  const variables = words.slice(1, start).map((word) => word.split('='));
  const env = { ...environmentFor(args, places), ...Object.fromEntries(variables) };
  const run = (program: Program) => (words[0] === '?' ? readSettings : runQuorate)(args, program);
  let shown = '';
  const onOutput = (text: string): void => {
    // On a busy machine, a short command may show its progress.
    if (!text.startsWith('\r')) shown += text;
  };
  const person = await runProgram(run, { env, isTerminal: true, isTyped: true, onOutput });
  // The other commands write their log to the stderr of this process.
  if (['ctl', 'utl', 'backup', 'dashboard', 'playground'].includes(args[0] ?? '')) {
    const script = await runProgram(run, { env });
    assert.equal(script.code, person.code, `the exit code of "${line}" depends on the terminal`);
  }
  shown = shown.replace(/in use by .*/, 'in use by …').replace(/(?<=took =? ?)[\d.]+[mµ]?s/g, '…');
  return `${shown.replace(/^(?=.)/gm, '  ').replace(/^\n/gm, '')}  [exit ${person.code}]\n`;
}

test('a terminal shows the problem and the remedy for each mistake of the table', async (t) => {
  const places = await prepare(t);
  let actual = '';
  // An entry is a line with the indented lines below it.
  for (const entry of readFileSync(tablePath, 'utf8').split(/(?<=\n)(?! {2})/)) {
    const [line = ''] = entry.split('\n');
    const result = /^[$?] /.test(line) ? `${line}\n${await runLine(line, places)}` : entry;
    if (!isRewriting) assert.equal(filled(result, places), filled(entry, places));
    actual += result;
  }
  if (isRewriting) writeFileSync(tablePath, withPlaceholders(actual, places));
  assert.doesNotMatch(actual, /strconv|"level":|panic:|unmarshal/);
});

const quorate = (line: string, isTerminal = true) =>
  runProgram((program) => runQuorate(line.split(' '), program), { isTerminal });

test('help and version work as commands, and the help of a command is that of its --help', async () => {
  assert.deepEqual(await quorate('help'), { code: 0, stdout: overviewText, stderr: '' });
  assert.equal((await quorate('help flags')).stdout, helpText());
  assert.match((await quorate('help tls')).stdout, /^TLS:\n\n {2}--cert-file/);
  assert.deepEqual(await quorate('version'), await quorate('--version'));
  for (const name of [...commandNames.filter((one) => one !== 'help' && one !== 'version'), 'ctl lease grant']) {
    const help = await quorate(`help ${name}`);
    assert.ok(help.stdout.includes(`quorate ${name}`) && overviewText.includes(name.split(' ')[0] as string), name);
    assert.deepEqual(help, await quorate(`${name} --help`));
  }
});

test('--help shows a terminal one screen, a pager everything on stdout, and a script the streams of etcd', async () => {
  assert.deepEqual(await quorate('--help'), { code: 0, stdout: overviewText, stderr: '' });
  assert.deepEqual(await quorate('--help', false), { code: 0, stdout: helpText(), stderr: usageText });
  const paged = await runProgram(
    (program) => runQuorate(['-h'], { ...program, stdout: Object.assign(program.stdout, { isTTY: false }) }),
    { isTerminal: true },
  );
  assert.deepEqual(paged, { code: 0, stdout: `${overviewText}\n${helpText()}`, stderr: '' });
});
