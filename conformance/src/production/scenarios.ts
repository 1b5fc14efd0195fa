import assert from 'node:assert/strict';
import { appendFileSync, rmSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { commandOf, freePort, serverProgram, toolProgram, waitUntil } from '@quorate/harness';
import type { Scenario } from '../autopilot/scenario.ts';
import type { Report } from '../support/report.ts';
import { filesOf, Load } from './load.ts';
import { type Machines, names, ready } from './machines.ts';
import type { Page } from './page.ts';

const allReady = (machines: Machines) => Promise.all(names.map((name) => ready(machines.member(name))));
/** An operator's own setting. With it, a busy machine causes no election, which would fail requests. */
const ownSetting = 'for file in cluster/members/*/quorate.yaml; do echo "election-timeout: 10000" >> $file; done';
const curl = `curl -sS --fail --http1.1 --noproxy '*' --cacert cluster/users/root/ca.crt --cert $ETCDCTL_CERT --key $ETCDCTL_KEY`;
/** The member has closed the connection. */
const closed = /curl: \((35|52|55|56)\)/;
const asUser = (name: string, line: string) => `(. cluster/users/${name}/ctl.env; ${line})`;

export function productionScenarios(page: Page, report: Report): Scenario<Machines>[] {
  return [
    {
      name: 'five commands set up a cluster, and a renewal and new CAs fail no request',
      needs: ['etcd37'],
      run: (machines) => checkLifecycle(machines, page, report),
    },
    { name: 'etcd 3.7 works with the same folders', needs: ['etcd37'], run: (machines) => checkEtcd(machines, page) },
    {
      name: 'a cluster moves from http to https, and root gets a new password',
      run: (machines) => checkMove(machines, page, report),
    },
  ];
}

async function checkLifecycle(machines: Machines, page: Page, report: Report): Promise<void> {
  for (const name of [...names, 'm4']) await machines.add(name);
  const [create, users, backup] = [page.take('Certificates'), page.take('Users'), page.take('Backup')];
  assert.ok([create, users, backup].join('\n').split('\n').length <= 5, 'the page needs more than five commands');
  await machines.run(`${create}\n${ownSetting}\n${page.take('Start')}`);
  await allReady(machines);
  assert.equal(machines.member('m1').log.match(/.*no effect.*/g), null);
  await machines.run(users);
  const job = machines.spawn('backup', backup);
  await machines.run(`${page.take('Backup', 1)}\n${page.take('Users', 1)}`);
  await checkUsers(machines);
  await machines.run('quorate cert add-user prometheus --anonymous');
  assert.match(await machines.run(asUser('prometheus', `${curl} ${machines.url('m1')}/metrics`)), /has_leader 1/);
  const root = machines.path('cluster/users/root');
  const tls = filesOf(root);
  const urls = names.map((name) => machines.url(name));
  const load = new Load();
  for (const url of urls) load.addWriter([url], { tls }).addHandshakes(url, root);
  // This client has connected with the first CA, and must connect again when nobody trusts that CA.
  const lasting = new Load().addWriter(urls, { tls });
  await lasting.during(async () => {
    const count = await load.during(() => changeCertificates(machines, page, load));
    report.note(`${count} requests during a renewal, a revocation and a replacement of the CAs, and none has failed`);
    await machines.run(page.take('Rolling upgrade'));
  });
  await machines.run('quorate cert add-member m4=10.0.0.4 && copy');
  await machines.run('rsync cluster/members/m4/ root@m4:/etc/quorate/\nssh root@m4 systemctl restart quorate');
  await machines.run('quorate cert check\nquorate ctl put last written');
  assert.match(await machines.run('quorate ctl member list'), /started, m4, .*false/);
  const isSaved = async () =>
    (await machines.attempt('quorate backup log last --from=/var/backups/etcd')).stdout.includes('last');
  await waitUntil('the backup job saves the last write', 120_000, isSaved);
  assert.equal(await job.stop(), 0);
  await machines.run('quorate backup verify --from=/var/backups/etcd');
}

async function checkUsers(machines: Machines): Promise<void> {
  const etcdctl = commandOf(toolProgram('etcdctl', '3.7'));
  await machines.run(asUser('app', `${etcdctl} put /app/a 1`));
  await machines.refuse(asUser('app', `${etcdctl} put /other 1`), /permission denied/);
  const asMember = 'ETCDCTL_CERT=cluster/members/m1/server.crt ETCDCTL_KEY=cluster/members/m1/server.key';
  await machines.refuse(`${asMember} ${etcdctl} get /app/a`, /user name is empty|permission denied/);
}

async function changeCertificates(machines: Machines, page: Page, load: Load): Promise<void> {
  const daily = page.take('Renew certificates');
  await machines.run(`${daily}\nquorate cert renew --all`);
  await machines.refuse('quorate cert check', /m2 has another certificate than its folder on its peer port/);
  await machines.run(daily);
  await load.advance();
  await machines.run(`cp -r cluster/users/app cluster/users/.stolen\n${page.take('Revoke a certificate')}`);
  await machines.refuse(asUser('.stolen', `${curl} ${machines.url('m1')}/version`), closed);
  await machines.run('cp -r cluster/users/root cluster/users/.old');
  for (const step of page.take('Replace the CAs').split('\n')) {
    await machines.run(step);
    await load.advance();
  }
  await machines.refuse(asUser('.old', `${curl} ${machines.url('m1')}/version`), closed);
}

async function checkEtcd(machines: Machines, page: Page): Promise<void> {
  const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === '::1'));
  await machines.add('m1');
  await machines.add('m2', 'localhost');
  await machines.add('m3', hasIpv6 ? '[::1]' : '127.0.0.1');
  machines.program = commandOf(serverProgram('etcd37'));
  const etcdctl = commandOf(toolProgram('etcdctl', '3.7'));
  await machines.run(page.take('Certificates'));
  const httpUrls = `listen-client-http-urls: https://127.0.0.1:${await freePort()}\n`;
  appendFileSync(machines.path('cluster/members/m2/quorate.yaml'), httpUrls);
  await machines.run(page.take('Start'));
  await allReady(machines);
  await machines.run(`${page.take('Users')}\n${page.take('Users', 1)}`);
  await checkUsers(machines);
  const body = `'{"name":"root","password":"${machines.password}"}'`;
  const asMember =
    '--cacert "$ETCDCTL_CACERT" --cert cluster/members/m1/server.crt --key cluster/members/m1/server.key';
  const login = `curl --silent --noproxy '*' ${asMember} ${machines.url('m1')}/v3/auth/authenticate --data ${body}`;
  assert.match(await machines.run(login), /"token"/);
  await machines.run('quorate cert revoke app');
  await machines.refuse('quorate cert check', /m1 accepts a revoked certificate/);
  await machines.run(`copy\n${page.take('Renew certificates')}\nquorate cert replace-ca start && copy`);
  await machines.refuse('quorate cert replace-ca switch', /m3 does not trust the new CA/);
  await machines.run(page.take('Rolling upgrade'));
  await machines.run('quorate cert replace-ca switch && copy\nquorate cert replace-ca finish && copy');
  await machines.refuse('quorate cert check', /m1 still trusts the old CA/);
  // Quorate and etcd share the cluster during this upgrade.
  machines.program = 'quorate';
  await machines.run(`${page.take('Rolling upgrade')}\nquorate cert check`);
  assert.equal(await machines.run(`${etcdctl} get /app/a --print-value-only`), '1\n');
}

async function checkMove(machines: Machines, page: Page, report: Report): Promise<void> {
  for (const name of names) await machines.add(name);
  const peerUrl = (name: string) => machines.url(name, 'http', 'peerPort');
  const plainUrls = names.map((name) => machines.url(name, 'http'));
  for (const [i, name] of names.entries()) {
    machines.start(name, [
      ...[`--name=${name}`, `--data-dir=${machines.path(name, 'data')}`, '--shutdown-delay=1s'],
      ...[`--listen-client-urls=${plainUrls[i]}`, `--advertise-client-urls=${plainUrls[i]}`],
      ...[`--listen-peer-urls=${peerUrl(name)}`, `--initial-advertise-peer-urls=${peerUrl(name)}`],
      `--initial-cluster=${names.map((each) => `${each}=${peerUrl(each)}`)}`,
    ]);
  }
  await allReady(machines);
  const plain = `quorate ctl --endpoints=${plainUrls}`;
  await machines.run(`${plain} put old 1\n${plain} user add root:forgotten\n${plain} auth enable`);
  const [copy = ''] = page.take('Start').split('\n');
  await machines.run(`${copy}\n${page.take('From http to https')}\n${ownSetting}`);
  await machines.run('copy\nssh root@m2 systemctl restart quorate');
  await machines.refuse('quorate cert to-https m2', /m1 cannot be reached with TLS/);
  await machines.run(page.take('A forgotten root password'));
  const credentials = { user: 'root', password: machines.password };
  const before = await new Load()
    .addWriter(plainUrls, { credentials })
    .during(() => machines.run(page.take('From http to https', 1)));
  const urls = names.map((name) => machines.url(name));
  const after = await new Load()
    .addWriter(urls, { tls: filesOf(machines.path('cluster/users/root')) })
    .during(() => machines.run(page.take('From http to https', 2)));
  report.note(`${before + after} writes during the move to https, and none has failed`);
  assert.doesNotMatch(await machines.run('quorate ctl member list\nquorate cert check'), /http\b/);
  assert.equal(await machines.run('quorate ctl get old --print-value-only'), '1\n');
  await machines.refuse(`${curl} ${plainUrls[0]}/version`, closed);
  // The member that has moved first replaces itself, although the others have changed their URLs since.
  await machines.member('m1').stop();
  rmSync(machines.path('m1', 'data'), { recursive: true });
  await machines.run('ssh root@m1 systemctl restart quorate');
}
