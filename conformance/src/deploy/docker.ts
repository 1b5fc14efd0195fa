// Runs the manual's commands for containers under a real Docker.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { commandOf, serverProgram } from '@quorate/harness';
import { labNeeds } from '../lab/host.ts';
import { bootDocker } from '../lab/image.ts';
import { Lab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { Page } from '../lab/page.ts';
import type { Report } from '../support/report.ts';

const whenHealthy = (machine: Machine, count = 1) =>
  machine.waitFor(`[ $(docker ps -q --filter health=healthy | wc -l) = ${count} ]`);
const etcdctl = 'docker exec $(docker ps -q | head -1) etcdctl --command-timeout=60s --dial-timeout=60s';
const request = (call: string, body: string) => `curl -sS --fail http://127.0.0.1:2379/v3/kv/${call} --data '${body}'`;
const put = request('put', `{"key":"${btoa('key')}","value":"${btoa('kept')}"}`);
const checkKey = async (machine: Machine) => assert.equal(await machine.run(`${etcdctl} get key`), 'key\nkept\n');

/** Runs a command of the manual twice, each time in new containers. The second run must find the key of the first. */
async function checkCommand(machine: Machine, command: string, count: number): Promise<void> {
  for (const step of [() => machine.run(put), () => checkKey(machine)]) {
    const child = machine.spawn(`cd /share/clone; ${command}`);
    await whenHealthy(machine, count).catch((error) => assert.fail(`${error}\n${child.log.slice(-2000)}`));
    await step();
    assert.equal(await machine.run('docker wait $(docker stop --time 60 $(docker ps -q))'), '0\n'.repeat(count));
    await child.exited;
    await machine.run('docker container prune --force');
  }
}

async function checkConfigFile(machine: Machine, lab: Lab): Promise<void> {
  const start = (name: string, port: number, others = '') => {
    const [client, peer] = [port, port + 1].map((each) => `http://127.0.0.1:${each}`);
    const settings = {
      name,
      'data-dir': '/var/lib/quorate',
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `${name}=${peer}${others}`,
    };
    writeFileSync(lab.share(name), JSON.stringify(settings));
    const flags = `--name ${name} --read-only --network host --env http_proxy=http://127.0.0.1:3128`;
    return machine.run(
      `docker run --detach ${flags} --volume /share/${name}:/etcd.yaml quorate --config-file=/etcd.yaml`,
    );
  };
  await start('waiting', 3379, ',absent=http://127.0.0.1:4380');
  await start('serving', 2379);
  await whenHealthy(machine);
  const check = await machine.attempt('docker exec waiting timeout 20 /usr/lib/quorate/health-check.sh');
  assert.notEqual(check.exit, 0, 'a member without a majority passes with the health of its neighbour');
  assert.equal(await machine.run('docker inspect --format {{.State.Running}} waiting'), 'true\n');
}

/** Lets etcd write a volume as root, changes only the image, and then follows the advice in the log. */
async function checkComposeOfEtcd(machine: Machine, lab: Lab, dataDir: string, flags: string): Promise<void> {
  const compose = 'docker compose --file /share/etcd/compose.yaml';
  const write = (image: string, environment = {}) => {
    const command = `/usr/local/bin/etcd --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://etcd:2379 ${flags}`;
    const etcd = {
      image,
      command,
      environment,
      container_name: 'etcd',
      ports: ['2379:2379'],
      volumes: [`data:${dataDir}`],
    };
    writeFileSync(lab.share('etcd/compose.yaml'), JSON.stringify({ services: { etcd }, volumes: { data: {} } }));
  };
  mkdirSync(lab.share('etcd'), { recursive: true });
  cpSync(commandOf(serverProgram('etcd37')), lab.share('etcd/etcd'), { dereference: true });
  writeFileSync(lab.share('etcd/Dockerfile'), 'FROM node:26-alpine\nCOPY etcd /usr/local/bin/\n');
  write('etcd');
  await machine.run(`docker build --tag etcd /share/etcd; ${compose} up --detach`);
  await machine.waitFor(put);
  write('quorate');
  assert.equal(await machine.run(`${compose} up --detach >&2; docker wait etcd`, { timeoutMs: 120_000 }), '1\n');
  const log = await machine.run('docker logs etcd 2>&1');
  const [, mend = ''] = /`(docker run .*?)`/.exec(log) ?? assert.fail(log);
  await machine.run(mend.replace('CONTAINER', 'etcd').replace('IMAGE', 'quorate'));
  if (flags === '') write('quorate', { ETCD_DATA_DIR: /ETCD_DATA_DIR to (\S+)\. /.exec(log)?.[1] ?? assert.fail(log) });
  await machine.run(`${compose} up --detach`);
  await whenHealthy(machine);
  await checkKey(machine);
  // A new volume at the same place needs no change of its owner.
  await machine.run(`${compose} down --volumes; ${compose} up --detach`);
  await machine.waitFor(put);
}

/** The checks share one machine, because the build of the image takes minutes. */
export async function checkUnderDocker(isSelected: (name: string) => boolean, report: Report): Promise<void> {
  const page = new Page('deployment');
  const [build = '', start = ''] = page.take('A container').split('\n');
  const checks = Object.entries<(machine: Machine, lab: Lab) => Promise<unknown>>({
    'Docker runs the image': (machine) => checkCommand(machine, start, 1),
    'Docker runs compose.yaml': (machine) => checkCommand(machine, page.inline('docker compose'), 3),
    'Docker checks the health of a member with a configuration file': checkConfigFile,
    'Docker runs a Compose file for etcd with data in /default.etcd': (machine, lab) =>
      checkComposeOfEtcd(machine, lab, '/default.etcd', ''),
    'Docker runs a Compose file for etcd with data in --data-dir': (machine, lab) =>
      checkComposeOfEtcd(machine, lab, '/etcd-data', '--data-dir=/etcd-data'),
  }).filter(([name]) => isSelected(name));
  if (checks.length === 0 || report.lacks('Docker', ...labNeeds(), serverProgram('etcd37'))) return;
  const lab = new Lab();
  try {
    const machine = await bootDocker(lab);
    await machine.run(`cd /share/clone; ${build}`);
    for (const [name, check] of checks) {
      if (!(await report.check(name, () => check(machine, lab))))
        report.note(await machine.run('docker ps -aq | xargs -rn1 docker logs --tail 10 2>&1'));
      await machine.run('docker ps -aq | xargs -r docker rm --force; docker volume prune --all --force');
    }
  } finally {
    await lab.close();
  }
}
