import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { parseArgs } from 'node:util';
import { measureBackup } from './backup.ts';
import { type Case, cases } from './cases.ts';
import { clientLoads, compareClients } from './client/compare.ts';
import { clientCases } from './client-cases.ts';
import { coldDiskCase } from './cold-disk.ts';
import { measureCounting } from './counting.ts';
import { measureDefragment } from './defragment.ts';
import { hasEtcdLoad } from './etcd-load.ts';
import { everydayCases } from './everyday-cases.ts';
import { greedyCases } from './greedy-cases.ts';
import { heldCases } from './held-cases.ts';
import { kubeload, kubernetesCases } from './kubernetes-cases.ts';
import { compareLeaderFaults, leaderFaults } from './leader-faults.ts';
import { listersCase } from './listers.ts';
import { manyKeysCases } from './many-keys.ts';
import { compareQuietMembers, quietCases } from './quiet-member.ts';
import { refusalCases } from './refusal-cases.ts';
import { compareReplicas } from './replica/compare.ts';
import { resumeCases } from './resume-cases.ts';
import { formatRow, heading, type Row, rowsBelowGoal } from './rows.ts';
import { runCase } from './run-case.ts';
import { beforeCommand, etcdCommand, findProgram, type ServerKind } from './servers.ts';
import { compareSlowMembers, troubles } from './slow-member.ts';
import { sortCases } from './sort-cases.ts';
import { stalledCases } from './stalled-cases.ts';
import { allRows } from './sweep/all-rows.ts';
import { sweep } from './sweep/sweep.ts';
import { compareTools } from './tools.ts';
import { measureTransfer } from './transfer.ts';

const { values: options } = parseArgs({
  options: {
    case: { type: 'string', multiple: true },
    load: { type: 'string', multiple: true, default: [] },
    rounds: { type: 'string' },
    only: { type: 'string' },
    floor: { type: 'boolean', default: false },
    json: { type: 'string' },
    keys: { type: 'string' },
    'value-bytes': { type: 'string', default: '100' },
    defragment: { type: 'string' },
    'slow-member': { type: 'boolean', default: false },
    'quiet-member': { type: 'boolean', default: false },
    'quiet-seconds': { type: 'string', default: '60' },
    'quiet-rate': { type: 'string', default: '10' },
    directory: { type: 'string' },
    'leader-faults': { type: 'boolean', default: false },
    'mix-with': { type: 'string' },
    sweep: { type: 'boolean', default: false },
    seed: { type: 'string', default: '1' },
    profile: { type: 'boolean', default: false },
    via: { type: 'string', multiple: true },
    cold: { type: 'boolean', default: false },
    listers: { type: 'boolean', default: false },
    'listers-minutes': { type: 'string', default: '10' },
    transfer: { type: 'boolean', default: false },
    counting: { type: 'boolean', default: false },
    tools: { type: 'boolean', default: false },
    replica: { type: 'boolean', default: false },
    client: { type: 'boolean', default: false },
    backup: { type: 'boolean', default: false },
    'backup-megabytes': { type: 'string', default: '4000' },
    'backup-changes': { type: 'string', default: '1000000' },
    'backup-seconds': { type: 'string', default: '10' },
  },
});

const rounds = Number(options.rounds ?? (options.listers || options.sweep ? 1 : 3));

/** Returns the cases that `--case` selects. */
function choose<Named extends { readonly name: string }>(all: readonly Named[]): Named[] {
  const isChosen = ({ name }: Named) =>
    options.case?.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one)) ?? true;
  const chosen = all.filter(isChosen);
  if (chosen.length === 0) throw new Error(`unknown case; cases are: ${all.map(({ name }) => name).join(', ')}`);
  return chosen;
}

async function main(): Promise<void> {
  const etcd = findProgram(etcdCommand);
  if (etcd === undefined)
    console.log('bench: etcd is not on the PATH, so only Quorate runs (Debian: apt-get install etcd-server)');
  const both: ServerKind[] = etcd === undefined ? ['quorate'] : ['etcd', 'quorate'];
  const kinds = options.only === undefined ? both : both.filter((kind) => kind === options.only);
  const machine = `${etcd ?? 'no etcd'} · node ${process.version} · ${cpus().length} cores`;
  if (options.sweep) {
    console.log(machine);
    const seed = Number(options.seed);
    writeReport({
      etcd,
      seed,
      results: await sweep(choose(allRows), {
        seed,
        rounds,
        hasEtcd: kinds.includes('etcd'),
        via: options.via,
        hasProfiles: options.profile,
      }),
    });
    return;
  }
  if (options.defragment !== undefined) {
    for (const kind of kinds) await measureDefragment(kind, Number(options.defragment));
    return;
  }
  if (options.backup) {
    await measureBackup(kinds, {
      megabytes: Number(options['backup-megabytes']),
      changes: Number(options['backup-changes']),
      seconds: Number(options['backup-seconds']),
      parts: options.case,
    });
    return;
  }
  if (options['slow-member']) {
    console.log(machine);
    await compareSlowMembers(kinds, choose(troubles));
    return;
  }
  if (options['quiet-member']) {
    console.log(machine);
    const quiet = {
      seconds: Number(options['quiet-seconds']),
      putsPerSecond: Number(options['quiet-rate']),
      directory: options.directory,
    };
    await compareQuietMembers(options.floor ? [...kinds, 'floor'] : kinds, choose(quietCases), quiet);
    return;
  }
  if (options['leader-faults']) {
    console.log(machine);
    await compareLeaderFaults(kinds, choose(leaderFaults), rounds, options['mix-with']);
    return;
  }
  if (options.transfer) {
    await measureTransfer();
    return;
  }
  if (options.counting) {
    await measureCounting(rounds);
    return;
  }
  if (options.replica) {
    await compareReplicas(rounds);
    return;
  }
  if (options.tools) {
    await compareTools(rounds);
    return;
  }
  if (options.client) {
    await compareClients(rounds, kinds, choose(clientLoads));
    return;
  }
  if (options.listers)
    return compareServers([listersCase(Number(options['listers-minutes']), options.load)], kinds, etcd);
  if (options.cold) return compareServers([coldDiskCase], kinds, etcd);
  if (options.keys !== undefined) {
    await compareServers(choose(manyKeysCases(Number(options.keys), Number(options['value-bytes']))), kinds, etcd);
    return;
  }
  if (findProgram('h2load') === undefined) {
    console.error('bench: h2load is required to generate the load (Debian: apt-get install nghttp2-client)');
    process.exitCode = 1;
    return;
  }
  await compareServers(chooseLoads(), kinds, etcd);
}

/** Returns the chosen cases whose load generator is installed. */
function chooseLoads(): Case[] {
  const generators = [
    { name: 'kubeload', isBuilt: existsSync(kubeload), users: kubernetesCases(options.load) },
    { name: 'benchmark', isBuilt: hasEtcdLoad(), users: [...everydayCases, ...clientCases] },
  ];
  let chosen = choose([
    ...generators.flatMap(({ users }) => users),
    ...cases,
    ...greedyCases,
    ...heldCases,
    ...resumeCases,
    ...sortCases,
    ...refusalCases,
    ...stalledCases,
  ]);
  for (const { name, isBuilt, users } of generators) {
    if (isBuilt || !chosen.some((testCase) => users.includes(testCase))) continue;
    console.log(
      `bench: some cases are left out, because they need: npm run build-go -w @quorate/conformance -- ${name}`,
    );
    chosen = chosen.filter((testCase) => !users.includes(testCase));
  }
  return chosen;
}

/** @param etcd its version */
async function compareServers(
  chosen: readonly Case[],
  kinds: readonly ServerKind[],
  etcd: string | undefined,
): Promise<void> {
  console.log(
    `${etcd ?? 'no etcd'} · node ${process.version} · ${cpus().length} cores · medians of ${rounds} alternating rounds`,
  );
  console.log(heading());
  const rows: Row[] = [];
  const all = [...kinds];
  if (options.floor) all.push('floor');
  if (beforeCommand !== '') all.push('before');
  for (const testCase of chosen) {
    for (const row of await runCase(testCase, all, rounds)) {
      rows.push(row);
      console.log(formatRow(row));
    }
  }
  const below = rowsBelowGoal(rows);
  if (below.length > 0) console.log(`\nbelow their goal, the worst first:\n${below.map(formatRow).join('\n')}\n`);
  writeReport({ etcd, rounds, rows });
}

function writeReport(figures: object): void {
  const report = { date: new Date().toISOString(), node: process.version, cores: cpus().length, ...figures };
  const target = options.json ?? 'bench/results/latest.json';
  if (options.json === undefined) mkdirSync('bench/results', { recursive: true });
  writeFileSync(target, `${JSON.stringify(report, null, 2)}\n`);
  console.log(`written to ${target}`);
}

await main();
