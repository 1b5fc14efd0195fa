import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { CompactedError, connect } from '@quorate/client';
import {
  Child,
  launch,
  type MemberOptions,
  prepareCluster,
  type RunningServer,
  repositoryDir,
  run,
  scratchDir,
  serverProgram,
  skipWithout,
  waitUntil,
} from '@quorate/harness';
import { runProgram } from '../../command-line/testing/run-program.ts';
import { runCtl } from '../main.ts';

interface Finding {
  readonly code: string;
  readonly summary: string;
  readonly steps: { details?: string[]; commands: string[] }[];
}

const quorate = join(repositoryDir, 'bin', 'quorate');
const skip = skipWithout(serverProgram('etcd37'));
const patienceMs = 60_000;

const ctl = (line: string) => runProgram((program) => runCtl('ctl', line.split(' '), program));
const at = ({ endpoint }: RunningServer, line: string) => ctl(`--endpoints=${endpoint} --command-timeout=30s ${line}`);

async function succeed(server: RunningServer, line: string): Promise<string> {
  const { code, stdout, stderr } = await at(server, line);
  assert.equal(code, 0, stderr);
  return stdout;
}

const findingsAt = async (server: RunningServer): Promise<Finding[]> =>
  JSON.parse((await at(server, 'doctor --quick -w json')).stdout).findings;

const lacksFinding = async (server: RunningServer, code: string): Promise<boolean> =>
  (await findingsAt(server)).every((one) => one.code !== code);

async function whenFound(server: RunningServer, code: string, pattern = /./): Promise<Finding[]> {
  let findings: Finding[] = [];
  await waitUntil(code, patienceMs, async () => {
    findings = await findingsAt(server);
    return findings.some((one) => one.code === code && pattern.test(JSON.stringify(one)));
  });
  return findings;
}

/** Loses a cluster of etcd at revision 3, and restores revision 2 of its backup at the addresses of its last member. */
async function restoreBeside(members: readonly MemberOptions[]): Promise<RunningServer> {
  const servers = await Promise.all(members.map(launch));
  const [first, last] = [servers[0] as RunningServer, members[2] as MemberOptions];
  await succeed(first, 'put early x');
  const backup = join(scratchDir('backup'), 'backup');
  const job = new Child(quorate, ['backup', 'run', `--endpoints=${first.endpoint}`, `--to=${backup}`]);
  await job.waitForLog(/saved a snapshot/);
  await job.stop();
  await succeed(first, 'put lost x');
  await Promise.all(servers.map((server) => server.kill()));
  const { name, peerUrl } = last.membership;
  const dataDir = join(scratchDir('restored'), 'data');
  const flags = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const { exit, stderr } = await run(quorate, ['recover', '--yes', `--keep=${backup}`, ...flags]);
  assert.equal(exit, 0, stderr);
  return launch({ ...last, kind: 'quorate', dataDir });
}

async function firstEventAt({ endpoint }: RunningServer, fromRevision: number): Promise<string | undefined> {
  await using client = connect(endpoint);
  for await (const event of client.watch({ prefix: '' }, { fromRevision })) return event.type;
  return undefined;
}

test('the tools report former etcd members beside a restored member, and then its gap', { skip }, async (t) => {
  const members = await prepareCluster(['etcd37', 'etcd37', 'etcd37']);
  const restored = await restoreBeside(members);
  t.after(() => restored.kill());
  const former = await Promise.all(members.slice(0, 2).map(launch));
  t.after(() => Promise.all(former.map((server) => server.kill())));
  const first = former[0] as RunningServer;

  await t.test('endpoint health fails', async () => {
    const both = `--endpoints=${restored.endpoint} endpoint health`;
    for (const { code, stderr } of [await at(first, 'endpoint health --cluster'), await at(first, both)]) {
      assert.match(stderr, /have different histories/);
      assert.equal(code, 1);
    }
  });

  await t.test('the doctor reports both histories from each side', async () => {
    for (const server of [first, restored]) {
      const findings = await whenFound(server, 'history-mismatch', /by hand at \S+ and \S+\./);
      assert.match(findings[0]?.summary ?? '', /The history at member-3 was restored from revision 2\b/);
      const commands = findings.flatMap(({ steps }) => steps.flatMap((step) => step.commands));
      assert.doesNotMatch(commands.join('\n'), /member remove|--keep=http/);
    }
  });

  await t.test('the advised compaction ends a watch that has seen the lost write', async () => {
    await Promise.all(former.map((server) => server.kill()));
    await waitUntil('one history', patienceMs, () => lacksFinding(restored, 'history-mismatch'));
    const { membership, ...options } = members[0] as MemberOptions;
    await succeed(restored, 'put later x');
    await succeed(restored, `member add ${membership.name} --peer-urls=${membership.peerUrl}`);
    const initialCluster = `${membership.name}=${membership.peerUrl},member-3=${members[2]?.membership.peerUrl}`;
    const joined = await launch({
      ...options,
      dataDir: join(scratchDir('joined'), 'data'),
      membership: { ...membership, initialCluster, initialClusterState: 'existing' },
    });
    t.after(() => joined.kill());
    assert.ok(await lacksFinding(joined, 'never-compacted'));
    assert.equal(await firstEventAt(joined, 4), 'put');
    assert.equal((await at(restored, 'endpoint health --cluster')).stderr, '');
    const finding = (await whenFound(joined, 'gap-not-compacted')).find(({ code }) => code === 'gap-not-compacted');
    const { code, stderr } = await ctl(finding?.steps[0]?.commands[0]?.replace(/^ctl /, '') ?? '');
    assert.equal(code, 0, stderr);
    await succeed(joined, 'get early');
    await assert.rejects(firstEventAt(joined, 4), CompactedError);
    assert.ok(await lacksFinding(joined, 'gap-not-compacted'));
    assert.equal(await succeed(joined, 'get early --print-value-only'), 'x\n');
  });
});
