import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandOf, run, type ServerKind, toolProgram, waitUntil } from '@quorate/harness';
import {
  codesOf,
  type Finding,
  findingIn,
  moveAside,
  recoverAsPrinted,
  runPrinted,
  startAsAdded,
  stepOf,
} from './doctor-advice.ts';
import { damageValues } from './doctor-scenarios.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, idOf, killAll, type Site, startAll, type Three, timingFlags, tryTool } from './site.ts';

interface Report {
  readonly findings: readonly Finding[];
  readonly confirmed: readonly { readonly subject: string; readonly summary: string }[];
  readonly skipped: readonly { readonly check: string; readonly reason: string }[];
}

const root = '--user=root:secret';

/** Runs the doctor, and omits the findings that a busy machine or a small cluster always has. */
async function examine({ endpoint }: Machine, ...flags: readonly string[]): Promise<Report> {
  const { stdout, stderr } = await tryTool('etcdctl', `--endpoints=${endpoint}`, 'doctor', '-w', 'json', ...flags);
  assert.equal(stderr, '');
  const report: Report = JSON.parse(stdout);
  return {
    ...report,
    findings: report.findings.filter(({ code }) => !/-slow$|^no-failure|^even-|^version-/.test(code)),
  };
}

/** Runs a command line of bash in which `etcdctl` is that of etcd 3.4. */
async function shell(site: Site, line: string): Promise<string> {
  const script = `set -e; etcdctl() { '${commandOf(toolProgram('etcdctl', '3.4'))}' "$@"; }; ${line}`;
  const { exit, stdout, stderr } = await run('bash', ['-c', script], { cwd: site.directory });
  assert.equal(exit, 0, `${line}: ${stderr}`);
  return stdout;
}

async function startEtcd(site: Site, kind: ServerKind): Promise<Three> {
  const machines = await site.addThree([...timingFlags, '--bcrypt-cost=4']);
  for (const machine of machines) machine.kind = kind;
  await startAll(machines);
  await waitUntil('a cluster version', TIMEOUT_MS, async () => /^3\.[4-9]/.test(await machines[2].clusterVersion()));
  await machines[2].put('key', 'value');
  return machines;
}

async function swap(machine: Machine, machines: readonly Machine[]): Promise<void> {
  await machine.stop();
  machine.kind = 'quorate';
  await startAll(machines);
}

async function startSingle(site: Site, kind: ServerKind, ...flags: readonly string[]): Promise<Machine> {
  const machine = await site.add(...timingFlags, '--bcrypt-cost=4');
  machine.kind = kind;
  machine.flags = [...machine.flags, `--initial-cluster=${machine.name}=${machine.peerUrl}`];
  machine.start(...flags);
  await machine.put('key', 'value');
  return machine;
}

const storedData: Scenario = {
  name: 'the doctor checks the users and alarms of etcd34 before a move',
  needs: ['etcd34'],
  isQuick: true,
  async run(site) {
    const etcd = await startSingle(site, 'etcd34');
    await etcd.call('Maintenance.Alarm', { action: 'ACTIVATE', memberID: '7' });
    await etcd.call('Auth.UserAdd', { name: 'open' });
    const setup = [
      'user add root:secret',
      'user grant-role root root',
      'user add cert --no-password',
      "user add $'caf\\351:secret'",
      'role add app',
      'role grant-permission app read key9 key10',
      'auth enable',
    ];
    await shell(site, setup.map((words) => `etcdctl --endpoints=${etcd.endpoint} ${words}`).join('; '));
    assert.deepEqual((await examine(etcd, root)).findings, []);
    const { findings, skipped } = await examine(etcd, root, '--move');
    assert.deepEqual(codesOf(findings), [
      'alarm-during-move',
      'patch-outdated',
      'empty-password',
      'invalid-grant',
      'name-not-utf8',
      'stricter-permissions',
    ]);
    assert.deepEqual(
      skipped.map(({ check }) => check),
      ['v2-keys'],
    );
    const commandFor = (code: string) => findingIn(findings, code).steps[0]?.commands[0] ?? '';
    const withPassword = (command: string) => command.replace('--user=root', root);
    await runPrinted(site, withPassword(commandFor('alarm-during-move')));
    await runPrinted(
      site,
      `echo new | ${withPassword(commandFor('empty-password')).replace('passwd', 'passwd --interactive=false')}`,
    );
    await shell(site, commandFor('name-not-utf8').replace(/<.*>/, root));
    assert.deepEqual(codesOf((await examine(etcd, root, '--move')).findings), [
      'patch-outdated',
      'invalid-grant',
      'stricter-permissions',
    ]);
  },
};

const v2Keys = (kind: ServerKind): Scenario => ({
  name: `the advice of the doctor lets Quorate start on a directory of ${kind} that had v2 keys before a move`,
  needs: [kind, 'etcd34'],
  async run(site) {
    const etcd = await startSingle(site, kind, '--enable-v2', '--snapshot-count=1');
    const restart = async (...flags: readonly string[]) => {
      await etcd.stop();
      etcd.start(...flags);
      for (const value of ['1', '2']) await etcd.put('temporary', value);
    };
    await shell(site, `ETCDCTL_API=2 etcdctl --endpoints=http://${etcd.endpoint} set /app/old kept`);
    await restart('--snapshot-count=1');
    assert.match((await examine(etcd, '--move')).skipped[0]?.reason ?? '', /restart one etcd member with --enable-v2/);
    await restart('--enable-v2');
    const finding = findingIn((await examine(etcd, '--move')).findings, 'v2-keys');
    for (const command of finding.steps.flatMap(({ commands }) => commands))
      await shell(site, command.replace(/<.*>/, '/app'));
    assert.match(readFileSync(join(site.directory, 'v2-keys.json'), 'utf8'), /kept/);
    findingIn((await examine(etcd, '--move')).findings, 'v2-api');
    stepOf(finding, /--snapshot-count=1, write any v3 key twice/);
    await restart('--snapshot-count=1');
    await swap(etcd, [etcd]);
    assert.equal(await etcd.get('key'), 'value');
  },
});

const equalKeys = (kind: ServerKind): Scenario => ({
  name: `the doctor confirms equal keys during a move from ${kind}, while clients write and compact`,
  needs: [kind],
  isQuick: kind === 'etcd34',
  async run(site) {
    const machines = await startEtcd(site, kind);
    const [first, , third] = machines;
    await swap(third, machines);
    let isWriting = true;
    const write = async (machine: Machine) => {
      for (let i = 1; isWriting; i++) {
        await machine.put(`${machine.name}/${i % 100}`, String(i));
        if (i % 200 === 0)
          await machine.call('KV.Compact', { revision: ((await machine.status())?.revision ?? 0) - 100 });
      }
    };
    const writers = Promise.all([write(first), write(third)]);
    const { findings, confirmed } = await examine(first).finally(() => {
      isWriting = false;
    });
    await writers;
    assert.deepEqual(
      codesOf(findings).filter((code) => code !== 'patch-outdated'),
      [],
    );
    assert.match(
      confirmed.map(({ summary }) => summary).join(),
      /All 3 members have the same keys.*same auth revision/,
    );
  },
});

const otherValue: Scenario = {
  name: 'the doctor names the key that differs during a move from etcd34',
  needs: ['etcd34'],
  async run(site) {
    const machines = await startEtcd(site, 'etcd34');
    await swap(machines[2], machines);
    await damageValues(machines, [0, 0, 1]);
    const finding = findingIn((await examine(machines[0])).findings, 'key-mismatch');
    assert.match(finding.summary, /^The data of m3 differs from that of m1 and m2/);
    assert.deepEqual(finding.steps[0]?.details, ['"differs": different value']);
  },
};

const droppedWrites: Scenario = {
  name: 'the advice of the doctor keeps the writes that a majority of etcd34 has dropped during a move',
  needs: ['etcd34'],
  async run(site) {
    const machines = await startEtcd(site, 'etcd34');
    const [first, second, third] = machines;
    await swap(third, machines);
    const thirdId = await idOf(third);
    for (const words of ['user add root:secret', 'user grant-role root root', 'role add app'])
      await ctl(first, ...words.split(' '));
    // etcd before 3.4.25 accepts this range, and Quorate refuses the entry.
    await shell(site, `etcdctl --endpoints=${first.endpoint} role grant-permission app read key9 key10`);
    assert.equal(findingIn((await examine(first, '--quick')).findings, 'auth-revision-mismatch').severity, 'warning');
    await ctl(first, 'auth', 'enable');
    await ctl(third, root, 'put', 'acknowledged', 'value');
    const { findings } = await examine(first, root);
    assert.equal(findingIn(findings, 'auth-revision-mismatch').severity, 'critical');
    assert.match(findingIn(findings, 'divergent-entries').steps[0]?.details?.[0] ?? '', /^invalid-grant, 1 time: /);
    const finding = findingIn(findings, 'revision-mismatch');
    assert.deepEqual(finding.steps[0]?.details, ['"acknowledged": missing at m1 and m2']);
    for (const command of stepOf(finding, /the data of each side/).commands)
      await runPrinted(site, command.replace('--user=root', root));
    const file = join(site.directory, `member-${thirdId}.db`);
    await killAll(machines);
    await recoverAsPrinted(third, stepOf(finding, /saved file/), file);
    await ctl(third, root, 'get', 'acknowledged');
    const follow = stepOf(finding, /that run Quorate/);
    for (const machine of [first, second]) {
      machine.kind = third.kind;
      await recoverAsPrinted(machine, follow, third.peerUrl, root);
      assert.match(await ctl(machine, root, 'get', 'acknowledged'), /value/);
    }
    const repaired = await examine(first, root, '--move');
    assert.deepEqual(
      [repaired.findings, repaired.confirmed.map(({ subject }) => subject)],
      [[], ['keys', 'auth-revisions', 'users']],
    );
  },
};

const hiddenLearner: Scenario = {
  name: 'the doctor finds a learner that etcd34 lists as a voter before a move',
  needs: ['etcd34'],
  async run(site) {
    const [first] = await startEtcd(site, 'etcd34');
    const learner = await site.add(...timingFlags);
    learner.kind = 'etcd34';
    const peerUrls = `--peer-urls=${learner.peerUrl}`;
    const join = async (output: string) => {
      startAsAdded(learner, output);
      await waitUntil('a learner that serves', TIMEOUT_MS, () => learner.isHealthy());
    };
    await join(await ctl(first, 'member', 'add', learner.name, '--learner', peerUrls));
    await ctl(first, 'member', 'update', await idOf(learner), peerUrls);
    await waitUntil('a wrong status', TIMEOUT_MS, async () => (await learner.status())?.isLearner === false);
    const finding = findingIn((await examine(first, '--move', '--quick')).findings, 'learner-listed-as-voter');
    let output = '';
    for (const command of finding.steps[0]?.commands ?? []) output = await runPrinted(site, command);
    await learner.kill();
    moveAside(learner);
    await join(output);
    assert.deepEqual(
      codesOf((await examine(first, '--move', '--quick')).findings).filter((code) => code.startsWith('learner')),
      ['learner-not-promoted'],
    );
  },
};

export const moveScenarios: readonly Scenario[] = [
  storedData,
  ...(['etcd34', 'etcd35'] as const).flatMap((kind) => [v2Keys(kind), equalKeys(kind)]),
  otherValue,
  droppedWrites,
  hiddenLearner,
];
