import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, run, type ServerKind, serverProgram, spawnServer, waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Scenario } from './scenarios.ts';
import { countKeys, flagsOf, putKeys, runTool, TIMEOUT_MS } from './support.ts';

type Members = [ClusterMember, ClusterMember, ClusterMember];

function commandOf(kind: ServerKind): string[] {
  const program = serverProgram(kind);
  assert.ok(program.found);
  return [program.command, ...program.args];
}

function quorate(...args: readonly string[]) {
  const [command = '', ...own] = commandOf('quorate');
  return run(command, [...own, ...args], { timeoutMs: TIMEOUT_MS });
}

const ctl = (member: ClusterMember, ...args: readonly string[]) =>
  quorate('ctl', `--endpoints=${member.endpoint}`, ...args);

async function copyDatabase(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  member.flags = [];
  await member.stop();
  member.start();
  await putKeys(member, 'key', 20);
  // The member has a second for its checkpoint, and the disk gets as much.
  await sleep(2000);
  await member.kill();
  const file = `${member.dataDir}.db`;
  cpSync(join(member.dataDir, 'member/snap/db'), file);
  member.removeData();
  const flags = [`--name=${member.name}`, `--initial-advertise-peer-urls=${member.peerUrl}`, '--skip-hash-check'];
  const members = `--initial-cluster=${member.name}=${member.peerUrl}`;
  await runTool('etcdutl', 'snapshot', 'restore', file, `--data-dir=${member.dataDir}`, members, ...flags);
  member.start();
  assert.equal(await countKeys(member, 'key'), 20);
}

async function fillQuota(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  await member.stop();
  member.start('--quota-backend-bytes=4194304');
  await countKeys(member, 'job');
  let [sent, acknowledged] = [0, 0];
  const writeUntilRefused = async () => {
    for (; sent < 2000; acknowledged++) {
      const put = { key: Buffer.from(`job${sent++}`), value: Buffer.alloc(50_000) };
      const result = await member.call('KV.Put', put, TIMEOUT_MS);
      if (!result.ok) return result.code;
    }
    return 'no refusal';
  };
  const ends = await Promise.all(Array.from({ length: 16 }, writeUntilRefused));
  assert.deepEqual([...new Set(ends), await countKeys(member, 'job')], ['RESOURCE_EXHAUSTED', acknowledged]);
}

async function mistypeCommands(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  for (const key of ['kc', 'kb', 'ka']) await ctl(member, 'put', key, 'value');
  const oldest = await ctl(member, 'get', 'k', '--prefix', '--sort-by=CREATE', '--limit=1', '--keys-only');
  assert.equal(oldest.stdout.trim(), 'kc');
  for (const slip of ['del ka kc', 'del ka --prev-kv true', 'put kd hello world'])
    assert.notEqual((await ctl(member, ...slip.split(' '))).exit, 0, slip);
  assert.equal(await countKeys(member, 'k'), 3);
  assert.equal((await ctl(member, 'del', 'ka', 'kc', '--range')).stdout, '2\n');
  const start = await quorate('--auto-compaction-retention=-1h', `--data-dir=${member.dataDir}.other`);
  assert.match(`${start.exit} ${start.stderr}`, /^[12] .*-1h is negative/s);
  const inner = await quorate(`--data-dir=${join(member.dataDir, 'member')}`);
  assert.match(`${inner.exit} ${inner.stderr}`, /^1 .*refused to start empty/s);
}

async function suspendUnderLock(cluster: Cluster): Promise<void> {
  const [member] = cluster.members as Members;
  const work = `${member.dataDir}.work`;
  writeFileSync(work, '');
  const first = ctl(
    member,
    'lock',
    '--ttl=3',
    'job',
    '--',
    'sh',
    '-c',
    'while sleep 0.1; do echo 1; done >>"$0"',
    work,
  );
  await waitUntil('the first command', TIMEOUT_MS, () => readFileSync(work).length > 0);
  member.child.signal('SIGSTOP');
  const { exit } = await first.finally(() => member.child.signal('SIGCONT'));
  await ctl(member, 'lock', 'job', '--', 'sh', '-c', 'echo 2 >>"$0"; sleep 0.5', work);
  assert.match(`${exit} ${readFileSync(work, 'utf8')}`, /^1 (1\n)+2\n$/);
}

async function startOldDirectory(cluster: Cluster): Promise<void> {
  const [old, first, second] = cluster.members as Members;
  const id = (await old.status())?.memberId as string;
  await old.stop();
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const [dataDir, url] = [`${old.dataDir}.moved`, `http://127.0.0.1:${peerPort}`];
  cpSync(old.dataDir, dataDir, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  const update = () => first.call('Cluster.MemberUpdate', { ID: id, peerURLs: [url] });
  await waitUntil('the update of the member', TIMEOUT_MS, async () => (await update()).ok);
  const own = [`--name=${old.name}`, `--initial-advertise-peer-urls=${url}`, `--initial-cluster=${old.name}=${url}`];
  const startMoved = () =>
    spawnServer({ kind: old.kind, dataDir, clientPort, peerPort, bootstrapArgs: [...own, ...flagsOf(old.kind)] }).child;
  let moved = startMoved();
  try {
    await countKeys(first, 'order');
    await first.stop();
    await putKeys(second, 'order', 5);
    await Promise.all([second.kill(), moved.stop('SIGKILL')]);
    for (const member of [first, old]) member.start();
    await waitUntil('the warning', TIMEOUT_MS, () => old.child.stderr.includes('knows it at another address'));
    assert.equal((await first.call('KV.Range', { key: Buffer.from('order0') }, 5000)).ok, false);
    await old.kill();
    moved = startMoved();
    assert.equal(await countKeys(first, 'order'), 5);
  } finally {
    await moved.stop('SIGKILL');
  }
}

/** The probes begin after 30 s of silence, so the outage covers that moment. curl sends no probes of its own. */
const outageScript = `ip link set lo up; cd "$0"; url=http://127.0.0.1:2379
"$@" 2>log & trap 'kill $(jobs -p)' EXIT
until curl -sf $url/health >/dev/null; do sleep 0.2; done
curl -sN --no-keepalive $url/v3/watch -d '{"create_request":{"key":"a2V5"}}' >events &
sleep 28; ip link set lo down; sleep 16; ip link set lo up
curl -sf $url/v3/kv/put -d '{"key":"a2V5","value":"bmV3"}'
for _ in $(seq 100); do grep bmV3 events && exit; sleep 0.1; done; exit 1`;

async function cutNetwork(cluster: Cluster): Promise<void> {
  const [{ dataDir, kind }] = cluster.members as Members;
  const args = ['--map-root-user', '--net', 'bash', '-c', outageScript, join(dataDir, '..'), ...commandOf(kind)];
  const { exit, stderr } = await run('unshare', args, { timeoutMs: 90_000 });
  assert.equal(exit, 0, `the watch has got no event. ${stderr}`);
}

/** Returns incidents in which a command or a response must not give a wrong result. */
export function everydayIncidents(kind: ServerKind, hasEtcd: boolean, isQuick: boolean): Scenario[] {
  const single = (name: string, run: Scenario['run']) => ({ name, kinds: [kind], run });
  const moved = 'the old directory of a moved member forms no majority with etcd';
  return [
    single('the database of a member that was killed while idle has all writes', copyDatabase),
    single('a write that is refused for space is not stored', fillQuota),
    single('a slip in a command changes nothing, and a limit follows the sort', mistypeCommands),
    single('a command ends when its lock cannot be renewed', suspendUnderLock),
    ...(hasEtcd ? [{ name: moved, kinds: [kind, 'etcd37', 'etcd37'] as const, run: startOldDirectory }] : []),
    ...(isQuick ? [] : [single('a quiet watch outlasts an outage of the network', cutNetwork)]),
  ];
}
