import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubeload, startLoad } from '@quorate/bench/kubernetes-cases';
import { bytes, type Client } from '@quorate/client';
import { repositoryDir, scratchDir, sleep, waitUntil } from '@quorate/harness';
import { runScenarios } from '../../autopilot/run-scenarios.ts';
import { restoreFlags } from '../../autopilot/site.ts';
import type { Options } from '../../options.ts';
import type { Report } from '../../support/report.ts';
import { injectFault, roundsInCycle } from './faults.ts';
import { InstalledSite, type Service } from './installed-site.ts';
import { Levels } from './levels.ts';

type RoundResult = Readonly<Record<'writes' | 'p99' | 'slowestMs', number>>;

const { version } = JSON.parse(readFileSync(join(repositoryDir, 'package.json'), 'utf8'));
const tarball = join(repositoryDir, `.build/packages/quorate-${version}.tgz`);
/** Each quarter of the run has the same faults, so that the quarters can be compared. */
const rounds = 4 * roundsInCycle;
const sessions = 100;
const sessionTtlSeconds = 30;
const sampleMs = 5000;

/** Keeps keys registered during `work`, and fails if a key or a lease was lost. */
function withSessions(site: InstalledSite, prefix: string, work: () => Promise<void>): Promise<void> {
  return site.as('app', site.urls, async (client) => {
    const losses: string[] = [];
    const onChange = (state: string) => void (state === 'registered' || losses.push(state));
    const register = (i: number) => client.register(`${prefix}${i}`, 'up', { ttlSeconds: sessionTtlSeconds, onChange });
    await Promise.all(Array.from({ length: sessions }, (_, i) => register(i)));
    await work();
    assert.ok(losses.length === 0, `${losses.length} sessions of ${prefix} were interrupted: ${[...new Set(losses)]}`);
    assert.equal(await client.count({ prefix }), sessions);
  });
}

async function digestOf(client: Client): Promise<string> {
  const hash = createHash('sha256');
  let count = 0;
  for await (const { key, value, modRevision, version, lease } of client.withValues(bytes).range({ prefix: '' })) {
    hash.update(`${key} ${modRevision} ${version} ${lease} `).update(value);
    count++;
  }
  return `${count} keys with the hash ${hash.digest('hex').slice(0, 16)}`;
}

/** Starts a single member from the backup, and returns its client URL. It keeps the users and the certificates. */
async function restore(site: InstalledSite, backup: Service): Promise<string> {
  const member = await site.add();
  await site.quorate('backup', 'verify', `--from=${backup.dataDir}`);
  await site.quorate('backup', 'restore', `--from=${backup.dataDir}`, ...restoreFlags(member, [member]));
  const folder = join(site.directory, 'cluster/members/m1');
  member.start(
    ...[`--listen-client-urls=${member.url}`, `--advertise-client-urls=${member.url}`],
    ...[`--cert-file=${folder}/server.crt`, `--key-file=${folder}/server.key`],
    ...[`--trusted-ca-file=${folder}/ca.crt`, '--client-cert-auth'],
  );
  const { child, url } = member;
  await waitUntil('the restored member', 120_000, () => child.log.includes('ready to serve client requests'), 500);
  return url;
}

async function soak(site: InstalledSite, { minutes }: Options, report: Report): Promise<void> {
  const roundSeconds = Math.ceil((60 * (minutes || 120)) / rounds);
  await site.install(tarball);
  await site.found();
  await site.quorate('cert', 'add-user', 'apiserver', '--role=root');
  await site.quorate('cert', 'add-user', 'app', '--prefix=/app/');
  const backup = await site.startBackup((roundSeconds * roundsInCycle) / 2);
  const flags = ['--patient', '--roaming', `--seconds=${roundSeconds}`, `--user=${site.folderOfUser('apiserver')}`];
  const load = startLoad(site.members, flags);
  const levels = new Levels();
  const runRound = async (round: number) => {
    const endMs = performance.now() + 1000 * roundSeconds;
    const disturb = async () => {
      const startMs = performance.now();
      const fault = await injectFault(site, round);
      await site.whenWhole();
      const wholeSeconds = Math.round((performance.now() - startMs) / 1000);
      do for (const service of site.services) await levels.sample(service, Math.floor(round / roundsInCycle));
      while (await sleep(sampleMs, performance.now() + 2 * sampleMs < endMs));
      return `${fault}: whole after ${wholeSeconds} s`;
    };
    const [{ writes, p99, slowestMs }, fault] = await Promise.all([load.run<RoundResult>('soak'), disturb()]);
    report.note(
      `${round + 1} ${fault}; ${writes} writes, p99 ${Math.round(p99)} ms, slowest ${Math.round(slowestMs)} ms`,
    );
  };
  try {
    await load.run();
    await withSessions(site, '/app/lasting/', async () => {
      for (let round = 0; round < rounds; round++) await withSessions(site, `/app/${round}/`, () => runRound(round));
    });
  } finally {
    load.stop();
  }
  assert.equal(await backup.child.stop('SIGTERM', 60_000), 0, 'the backup job has failed');
  const digests = [];
  for (const url of [...site.urls, await restore(site, backup)]) digests.push(await site.as('root', [url], digestOf));
  assert.equal(new Set(digests).size, 1, `the members and the backup differ: ${digests.join('; ')}`);
  report.note(`each member and the backup have ${digests[0]}. The averages of the four quarters are:`);
  const summary = levels.summarize();
  for (const { line } of summary) report.note(line);
  assert.deepEqual(
    summary.filter(({ isLevel }) => !isLevel).map(({ line }) => line),
    [],
    'these figures grow',
  );
}

/** Runs the Kubernetes load on a secure cluster from the installed package, with a fault in each round. */
export async function runProductionSoak(options: Options, report: Report): Promise<void> {
  const name = 'production-soak: nothing is lost, the backup restores, and the use of resources is level';
  if (!existsSync(tarball)) return report.missing(name, 'run: npm run package');
  if (!existsSync(kubeload)) return report.missing(name, 'run: npm run build-go -w @quorate/conformance -- kubeload');
  const scenario = {
    name,
    isQuick: true,
    keepsFailure: true,
    run: (site: InstalledSite) => soak(site, options, report),
  };
  await runScenarios([scenario], {
    options,
    report,
    concurrency: 1,
    newSite: () => new InstalledSite(scratchDir('soak')),
  });
}
