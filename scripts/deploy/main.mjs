// Checks the files in `deploy` without a container engine: it runs their settings and steps in namespaces of this
// machine, and compares the manifests with the schemas of Kubernetes. It needs root, because it replaces /etc/hosts for
// its own processes. A check whose tools are missing is skipped.
//
//     node scripts/deploy/main.mjs [PARTS OF THE NAMES OF CHECKS]
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { waitUntil } from '@quorate/testing/network';
import { parse } from 'yaml';
import { checkBackupLifecycle, checkMetricsServices, checkPodSecurity, checkUpdateRules } from './manifest-rules.mjs';
import { withMembers } from './members.mjs';
import { deploy, environmentOf, imageSettings, manifestFiles, manifests, podTemplateOf } from './settings.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const command = join(root, 'dist', 'bin', 'quorate');
const folder = process.env.QUORATE_DEPLOY_FOLDER ?? mkdtempSync(join(tmpdir(), 'quorate-deploy-'));

/** The hosts of the deployments, with an address of their own for each. */
const hosts = ['m1', 'm2', 'm3', 'quorate-0.quorate-members', 'quorate-1.quorate-members', 'quorate-2.quorate-members'];
const addressOf = (/** @type {string} */ host) => `127.0.77.${hosts.indexOf(host) + 1}`;

/**
 * @param {string} program
 * @param {readonly string[]} args
 * @param {import('node:child_process').SpawnSyncOptions} [options]
 */
function run(program, args, options = {}) {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8', ...options });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')}: ${error?.message ?? ''}${stdout}${stderr}`);
  return String(stdout);
}

/** @param {string} program @param {string[]} args */
const works = (program, ...args) => spawnSync(program, args).status === 0;

/** Only this process and its children see the hosts. */
function enterNamespace() {
  const names = join(folder, 'hosts');
  const lines = hosts.map((host) => `${addressOf(host)} ${host}\n`);
  // The service `quorate` leads to any member.
  writeFileSync(names, `127.0.0.1 localhost\n${lines.join('')}${addressOf('quorate-0.quorate-members')} quorate\n`);
  const script = 'mount --bind "$1" /etc/hosts && shift && exec "$@"';
  const { status } = spawnSync(
    'unshare',
    ['--mount', 'sh', '-c', script, 'sh', names, process.execPath, ...process.argv.slice(1)],
    {
      stdio: 'inherit',
      env: { ...process.env, QUORATE_DEPLOY_FOLDER: folder },
    },
  );
  rmSync(folder, { recursive: true, force: true });
  process.exitCode = status ?? 1;
}

const noClient = 'there is no etcdctl';

async function checkCompose() {
  if (!works('etcdctl', 'version')) return noClient;
  const { services } = parse(readFileSync(join(deploy, 'compose.yaml'), 'utf8'), { merge: true });
  const members = Object.entries(services).map(([name, { environment }]) => ({
    name,
    address: addressOf(name),
    environment: { ...imageSettings().environment, ...environment },
  }));
  await withMembers(command, folder, members, () => {
    run('etcdctl', ['endpoint', 'health', '--cluster'], {
      env: { ...process.env, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: 'http://m1:2379' },
    });
  });
  return undefined;
}

/** Returns the environment of a container whose secret is in the folder of the check. @type {typeof environmentOf} */
function localEnvironmentOf(container, pod) {
  const { environment, expand } = environmentOf(container, pod);
  for (const [name, value] of Object.entries(environment))
    environment[name] = value.replace(/^\/tls\//, `${folder}/tls/`);
  return { environment, expand };
}

async function checkKubernetes() {
  if (!works('etcdctl', 'version')) return noClient;
  run('sh', [join(deploy, 'kubernetes', 'make-certificates.sh'), join(folder, 'tls')]);
  const set = manifests('quorate.yaml').find(({ kind }) => kind === 'StatefulSet');
  const [container] = set.spec.template.spec.containers;
  const members = Array.from({ length: set.spec.replicas }, (_, i) => {
    const name = `${set.metadata.name}-${i}`;
    return {
      name,
      address: addressOf(`${name}.${set.spec.serviceName}`),
      environment: localEnvironmentOf(container, name).environment,
    };
  });
  const { environment } = localEnvironmentOf(backupContainerOf('backup.yaml'), 'pod');
  await withMembers(command, folder, members, async () => {
    run('etcdctl', ['endpoint', 'health', '--cluster'], { env: { ...process.env, ...environment, ETCDCTL_API: '3' } });
    checkSnapshotJob();
    await checkContinuousBackup();
  });
  return undefined;
}

/** @param {string} file */
function backupContainerOf(file) {
  return podTemplateOf(manifests(file).find(({ kind }) => kind === 'CronJob' || kind === 'Deployment')).spec
    .containers[0];
}

function checkSnapshotJob() {
  const container = backupContainerOf('backup.yaml');
  const { environment, expand } = localEnvironmentOf(container, 'quorate-backup-new');
  const [volume, bin] = [join(folder, 'snapshots'), join(folder, 'bin')];
  for (const path of [volume, bin]) mkdirSync(path);
  symlinkSync(command, join(bin, 'etcdctl'));
  for (const [name, days] of Object.entries({
    'quorate-backup-old.db': 8,
    'quorate-backup-kept.db': 6,
    'other.db': 8,
  })) {
    const seconds = Date.now() / 1000 - days * 86_400;
    writeFileSync(join(volume, name), '');
    utimesSync(join(volume, name), seconds, seconds);
  }
  const [program, ...args] = container.command.map((/** @type {string} */ word) =>
    expand(word).replaceAll('/backup/', `${volume}/`),
  );
  run(program, args, { env: { ...environment, PATH: `${bin}:${process.env.PATH}` } });
  assert.deepEqual(readdirSync(volume), ['other.db', 'quorate-backup-kept.db', 'quorate-backup-new.db']);
}

async function checkContinuousBackup() {
  const container = backupContainerOf('continuous-backup.yaml');
  const [volume, address] = [join(folder, 'continuous'), addressOf('m1')];
  const args = container.args.map((/** @type {string} */ word) =>
    word.replace('=/backup', `=${volume}`).replace('=:', `=${address}:`),
  );
  const env = { ...localEnvironmentOf(container, 'pod').environment, PATH: process.env.PATH };
  const job = spawn(command, args, { env, stdio: 'ignore' });
  const ended = once(job, 'exit');
  const url = `http://${address}:${container.ports[0].containerPort}${container.readinessProbe.httpGet.path}`;
  const isReady = () =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    );
  await waitUntil('the backup to be ready', 60_000, isReady, 100).finally(() => job.kill());
  assert.deepEqual(await ended, [0, null]);
  run(command, ['backup', 'verify', `--from=${volume}`]);
}

function checkManifests() {
  const packages = join(folder, 'python');
  if (!works('python3', '-m', 'pip', 'install', '--quiet', '--target', packages, 'kubernetes-validate'))
    return 'pip cannot install kubernetes-validate';
  for (const name of manifestFiles) {
    const file = join(deploy, 'kubernetes', name);
    run('python3', ['-m', 'kubernetes_validate', '--strict', file], { env: { ...process.env, PYTHONPATH: packages } });
  }
  return undefined;
}

/**
 * Runs the steps of the first stage in a copy of the checkout.
 * @returns {string} the folder that the image gets
 */
function buildImage() {
  const source = join(folder, 'source');
  mkdirSync(source);
  run('sh', ['-c', `git ls-files -z --cached --others --exclude-standard | tar --null -T - -c | tar -x -C ${source}`], {
    cwd: root,
  });
  const [stage = ''] = readFileSync(join(deploy, 'Dockerfile'), 'utf8').split(/\nFROM (?=\S+\n)/);
  for (const [, step = ''] of stage.replaceAll('\\\n', '').matchAll(/^RUN (.*)$/gm))
    run(
      'sh',
      ['-e', '-c', step.replaceAll(/ (\/(?:tmp|quorate))\b/g, ` ${folder}$1`).replace('=/tmp', `=${folder}/tmp`)],
      {
        cwd: source,
      },
    );
  return join(folder, 'quorate');
}

/** Runs the commands of the image as Kubernetes does, and as Docker does: after the entry point. */
function checkImageCommands() {
  const image = join(folder, 'commands');
  mkdirSync(image);
  cpSync(join(deploy, 'entrypoint.sh'), join(image, 'entrypoint.sh'));
  symlinkSync(join(root, 'dist'), join(image, 'dist'));
  for (const name of imageSettings().commands) symlinkSync('entrypoint.sh', join(image, name));
  for (const [name, argument] of Object.entries({ etcd: '--version', etcdctl: 'version', etcdutl: 'version' })) {
    const version = new RegExp(`^${name} version`, 'im');
    assert.match(run(join(image, name), [argument]), version);
    for (const word of [name, `/usr/local/bin/${name}`])
      assert.match(run(join(image, 'quorate'), [word, argument]), version);
  }
  return undefined;
}

/**
 * Runs the command as the first process of a container does: as another user, as process 1, on a read-only root file
 * system. It has its own network, in which the proxy of the environment does not exist.
 */
async function checkImage() {
  if (!works('wget', '--version')) return 'there is no wget';
  if (!works('ip', '-Version')) return 'there is no ip';
  const { environment, user, healthCheck } = imageSettings();
  const [uid = '', gid = ''] = user.split(':');
  mkdirSync(join(folder, 'tmp'));
  const image = buildImage();
  const data = join(image, 'data');
  mkdirSync(data);
  symlinkSync(join(image, 'entrypoint.sh'), join(image, 'quorate'));
  for (const tool of ['ctl', 'utl']) run(join(image, 'quorate'), [tool, 'version']);
  for (const path of [folder, image]) chmodSync(path, 0o755);
  chownSync(data, Number(uid), Number(gid));
  const script = `mount --bind ${data} ${data} && mount -o remount,bind,ro / && exec setpriv --reuid=${uid} --regid=${gid} --clear-groups ${image}/quorate --name=default`;
  const probe = `
    ip link set lo up
    "$@" & sleep 0.1; child=$!
    for i in $(seq 300); do ${healthCheck.join(' ')} && break; sleep 0.1; done
    ${healthCheck.join(' ')} || { kill -9 $child; exit 1; }
    kill -TERM "$(pgrep --parent $child)"; wait $child`;
  const settings = { ...environment, ETCD_DATA_DIR: join(data, 'member'), http_proxy: 'http://127.0.0.1:3128' };
  const args = ['-c', probe, 'sh', 'unshare', '--mount', '--pid', '--fork', '--mount-proc', 'sh', '-c', script];
  run('unshare', ['--net', 'sh', ...args], { env: { PATH: process.env.PATH, ...settings }, timeout: 60_000 });
  return undefined;
}

function checkUnit() {
  if (!works('systemd-analyze', '--version')) return 'there is no systemd-analyze';
  for (const name of ['quorate.service', 'quorate-backup.service']) {
    const unit = join(deploy, name);
    const output = run('sh', ['-c', 'systemd-analyze verify --man=no "$1" 2>&1', 'sh', unit]);
    if (output.includes(name)) throw new Error(output);
    // The command is in another folder than usual, which only the PATH of the unit's settings names.
    const [program = '', ...args] =
      /^ExecStart=(.*?)(?: --|$)/m.exec(readFileSync(unit, 'utf8'))?.[1]?.split(' ') ?? [];
    const PATH = `${dirname(command)}:${dirname(process.execPath)}:/usr/bin:/bin`;
    assert.match(run(program, [...args, '--help'], { env: { PATH } }), /--listen-metrics/);
  }
  return undefined;
}

/** Each returns the reason if it cannot run here. @type {[string, () => unknown][]} */
const checks = [
  ['the security settings of the pods', checkPodSecurity],
  ['the rules for an update', checkUpdateRules],
  ['the services for metrics', checkMetricsServices],
  ['the probes and the end of the continuous backup', checkBackupLifecycle],
  ['the units of systemd', checkUnit],
  ['the commands of the image', checkImageCommands],
  ['the steps of the image', checkImage],
  ['the members of compose.yaml', checkCompose],
  ['the members and the backups of Kubernetes, with TLS', checkKubernetes],
  ['the schemas of the manifests', checkManifests],
];

if (process.getuid?.() !== 0 || !works('unshare', '--mount', 'true'))
  console.log('deploy: not checked, because that needs root and namespaces of Linux');
else if (process.env.QUORATE_DEPLOY_FOLDER === undefined) enterNamespace();
else {
  const wanted = process.argv.slice(2);
  for (const [name, check] of checks) {
    if (wanted.length > 0 && !wanted.some((part) => name.includes(part))) continue;
    const startMs = performance.now();
    const missing = await check();
    const took = ((performance.now() - startMs) / 1000).toFixed(1).padStart(5);
    console.log(missing === undefined ? `ok    ${took} s  ${name}` : `skipped        ${name}: ${missing}`);
  }
}
