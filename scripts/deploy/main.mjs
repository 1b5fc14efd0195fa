// Checks the files in `deploy` without a container engine: it runs their settings and steps in namespaces of this machine, and compares the
// manifests with the schemas of Kubernetes. It needs root, because it replaces /etc/hosts for its own processes. A check whose tools are missing
// is skipped.
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { withMembers } from './members.mjs';
import { deploy, environmentOf, imageSettings, manifests } from './settings.mjs';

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
  const script = 'mount --bind "$1" /etc/hosts && exec "$2" "$3"';
  const { status } = spawnSync(
    'unshare',
    ['--mount', 'sh', '-c', script, 'sh', names, process.execPath, fileURLToPath(import.meta.url)],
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
    ...{ name, address: addressOf(name) },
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
  const job = manifests('backup.yaml').find(({ kind }) => kind === 'CronJob');
  const [backup] = job.spec.jobTemplate.spec.template.spec.containers;
  const { environment, expand } = localEnvironmentOf(backup, 'pod');
  const [program, ...args] = backup.command.map((/** @type {string} */ word) =>
    expand(word).replace('/backup/', `${folder}/`),
  );
  await withMembers(command, folder, members, () => {
    run('etcdctl', ['endpoint', 'health', '--cluster'], { env: { ...process.env, ...environment, ETCDCTL_API: '3' } });
    run(program, args, { env: { ...process.env, ...environment, ETCDCTL_API: '3' } });
  });
  if (!existsSync(join(folder, 'pod.db'))) throw new Error('the backup is missing');
  return undefined;
}

function checkManifests() {
  const packages = join(folder, 'python');
  if (!works('python3', '-m', 'pip', 'install', '--quiet', '--target', packages, 'kubernetes-validate'))
    return 'pip cannot install kubernetes-validate';
  for (const name of ['quorate.yaml', 'backup.yaml']) {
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

/** Runs the command as the first process of a container does: as another user, as process 1, on a read-only root file system. */
async function checkImage() {
  if (!works('wget', '--version')) return 'there is no wget';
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
    "$@" & sleep 0.1; child=$!
    for i in $(seq 300); do ${healthCheck.join(' ')} && break; sleep 0.1; done
    ${healthCheck.join(' ')} || { kill -9 $child; exit 1; }
    kill -TERM "$(pgrep --parent $child)"; wait $child`;
  const settings = { ...environment, ETCD_DATA_DIR: join(data, 'member') };
  const args = ['-c', probe, 'sh', 'unshare', '--mount', '--pid', '--fork', '--mount-proc', 'sh', '-c', script];
  run('sh', args, { env: { PATH: process.env.PATH, ...settings }, timeout: 60_000 });
  return undefined;
}

function checkUnit() {
  if (!works('systemd-analyze', '--version')) return 'there is no systemd-analyze';
  const unit = join(folder, 'quorate.service');
  const text = readFileSync(join(deploy, 'quorate.service'), 'utf8');
  writeFileSync(unit, text.replace('/usr/local/bin/quorate', command));
  const output = run('sh', ['-c', `systemd-analyze verify --man=no ${unit} 2>&1`]);
  if (output.includes('quorate.service')) throw new Error(output);
  return undefined;
}

/** Each returns the reason if it cannot run here. @type {[string, () => string | undefined | Promise<string | undefined>][]} */
const checks = [
  ['the unit of systemd', checkUnit],
  ['the steps of the image', checkImage],
  ['the members of compose.yaml', checkCompose],
  ['the members and the backup of Kubernetes, with TLS', checkKubernetes],
  ['the schemas of the manifests', checkManifests],
];

if (process.getuid?.() !== 0 || !works('unshare', '--mount', 'true'))
  console.log('deploy: not checked, because that needs root and namespaces of Linux');
else if (process.env.QUORATE_DEPLOY_FOLDER === undefined) enterNamespace();
else {
  for (const [name, check] of checks) {
    const startMs = performance.now();
    const missing = await check();
    const took = ((performance.now() - startMs) / 1000).toFixed(1).padStart(5);
    console.log(missing === undefined ? `ok    ${took} s  ${name}` : `skipped        ${name}: ${missing}`);
  }
}
