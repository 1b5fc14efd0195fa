import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { commandOf, run, scratchDir, serverProgram, skipWithout } from '@quorate/harness';

/** The machine has an address beside loopback, which nobody else reaches. Its processes end with the script. */
const onOwnMachine = (script: string) => [
  ...['--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', '-ec'],
  `ip link set lo up; ip address add 10.0.0.1/32 dev lo; ${script}`,
];
const lacksMachine = spawnSync('unshare', onOwnMachine('true')).status !== 0 && 'needs ip, unshare and root';

const listensEverywhere = `"$SERVER" --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://localhost:2379 \
  --listen-peer-urls=http://0.0.0.0:2380 --initial-advertise-peer-urls=http://127.0.0.1:2380 \
  --initial-cluster=default=http://127.0.0.1:2380 2>log &`;
const fromFolder = (flag: string) => `"$QUORATE" cert create m1=10.0.0.1 --config-dir=$PWD/cluster/members/m1 \
  --data-dir=$PWD/data ${flag} >log; . cluster/users/root/ctl.env; "$SERVER" --config-file=cluster/members/m1/quorate.yaml 2>log &`;
const enable = '"$QUORATE" ctl user add root:secret >log; "$QUORATE" ctl auth enable >log';

/** Returns the findings about access of each `doctor` in the script. */
async function findings(server: string, start: string, script: string): Promise<string[][]> {
  const doctor = 'doctor() { "$QUORATE" ctl doctor --quick --command-timeout=1m -w json "$@" || true; }';
  const wait = '"$QUORATE" ctl get key --command-timeout=1m';
  const programs = `SERVER='${server}' QUORATE='${commandOf(serverProgram('quorate'))}'`;
  const args = onOwnMachine([programs, doctor, start, wait, script].join('\n'));
  const { exit, stdout, stderr } = await run('unshare', args, { cwd: scratchDir('open'), timeoutMs: 120_000 });
  assert.equal(exit, 0, stderr);
  const reports: { findings: { code: string }[] }[] = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return reports.map((report) => report.findings.map(({ code }) => code).filter((code) => /-open$|^auth-/.test(code)));
}

for (const kind of ['quorate', 'etcd37'] as const) {
  const skip = lacksMachine || skipWithout(serverProgram(kind));
  const examine = (start: string, script: string) => findings(commandOf(serverProgram(kind)), start, script);

  test(`the doctor reports the open ports of ${kind}, but no default member`, { skip }, async () => {
    assert.deepEqual(await examine('"$SERVER" 2>log &', 'doctor'), [[]]);
    assert.deepEqual(await examine(listensEverywhere, `doctor; ${enable}; doctor --user=root:secret`), [
      ['client-port-open', 'peer-port-open'],
      ['peer-port-open'],
    ]);
  });

  test(`a folder of quorate cert limits nobody in ${kind} until authentication is on`, { skip }, async () => {
    const addUser = '"$QUORATE" cert add-user app --anonymous >log 2>&1';
    const script = `doctor; if ${addUser}; then exit 1; fi; ${enable}; ${addUser}; doctor`;
    // etcd ignores the setting that the folder has by default.
    const flag = kind === 'quorate' ? '--initial-auth=false' : '';
    assert.deepEqual(await examine(fromFolder(flag), script), [['auth-off'], []]);
  });
}
