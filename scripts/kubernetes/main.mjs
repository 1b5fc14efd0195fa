// Runs the manifests of `deploy/kubernetes` without a container engine, under a real kube-apiserver: see
// controllers.mjs and scenario.mjs. Each has its own network, mounts and process ids, so the kernel removes all of them
// when it ends.
//
//     npm run kubernetes -- [--only controllers|scenario] [--dns-seconds 6] [--keep]
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { onPath, serverProgram, toolProgram } from '@quorate/harness';

const { values } = parseArgs({
  options: { only: { type: 'string' }, 'dns-seconds': { type: 'string', default: '6' }, keep: { type: 'boolean' } },
});
const parts = ['controllers', 'scenario'].filter((name) => name === (values.only ?? name));
const dnsDelayMs = 1000 * Number(values['dns-seconds']);
const apiServer = process.env.KUBE_APISERVER ?? onPath('kube-apiserver') ?? '';
const unshare = ['--pdeathsig=KILL', 'unshare', '--net', '--mount', '--pid', '--mount-proc', '--kill-child'];

function findProblem() {
  if (parts.length === 0) return '--only takes controllers or scenario';
  if (!(dnsDelayMs >= 0)) return '--dns-seconds takes a number';
  if (spawnSync('setpriv', [...unshare, 'ip', 'link', 'add', 'name', 'pods', 'type', 'bridge']).status !== 0)
    return 'this needs root on Linux, util-linux and iproute2';
  if (!existsSync(apiServer))
    return 'kube-apiserver is missing. Run `micromamba create -p FOLDER -c conda-forge kubernetes-server`, and set KUBE_APISERVER=FOLDER/bin/kube-apiserver';
  if (parts.includes('controllers')) {
    if (!existsSync(join(dirname(apiServer), 'kube-controller-manager')))
      return 'kube-controller-manager is missing in the folder of kube-apiserver';
    if (onPath('kubectl') === undefined) return 'kubectl is not on the PATH';
  }
  for (const program of [serverProgram('etcd37'), toolProgram('etcdctl', '3.7')])
    if (!program.found) return program.reason;
  return undefined;
}

const problem = findProblem();
if (problem !== undefined) {
  console.error(`kubernetes: ${problem}`);
  process.exit(1);
}

const folder = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-'));
let [status, isInterrupted] = [0, false];
for (const part of parts) {
  const file = fileURLToPath(new URL(`${part}.mjs`, import.meta.url));
  const args = [...unshare, process.execPath, file, folder, resolve(apiServer), String(dnsDelayMs)];
  const child = spawn('setpriv', args, { stdio: 'inherit', detached: true });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
  status = (await once(child, 'exit'))[0] ?? 1;
  isInterrupted = child.killed;
  if (status !== 0) break;
}
if (values.keep || (status !== 0 && !isInterrupted)) console.error(`The logs and volumes are in ${folder}`);
else rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
process.exitCode = status;
