import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { commandOf, type Program, serverProgram, toolProgram } from '@quorate/harness';
import type { Scenario } from '../autopilot/scenario.ts';
import type { Page } from '../lab/page.ts';
import type { Report } from '../support/report.ts';
import { debianPackage, type Installation, npmPackage } from './installations.ts';
import { type Machines, names, password, urlsOf } from './machines.ts';
import { checkBackupFollows, checkKeySurvives, rebootAll, recoverMajority } from './outages.ts';

const commandsMax = 10;
const [urls, plainUrls] = [urlsOf('https'), urlsOf('http')];
/** An operator's own setting. With it, a busy machine causes no election, which would fail requests. */
const ownSetting = 'for file in cluster/members/*/quorate.yaml; do echo "election-timeout: 10000" >> $file; done';
const curl = `curl -sS --fail --http1.1 --noproxy '*' --cacert cluster/users/root/ca.crt --cert $ETCDCTL_CERT --key $ETCDCTL_KEY`;
/** The member has closed the connection. */
const closed = /curl: \((35|52|55|56)\)/;
const asUser = (name: string, line: string) => `(. cluster/users/${name}/ctl.env; ${line})`;
const provide = (machines: Machines, name: string, program: Program) =>
  cpSync(commandOf(program), machines.share('bin', name), { dereference: true });
const functionsOf = (page: Page) => (page.take('Renew certificates').match(/^\w+\(\) .*/gm) ?? []).join('\n');

type Check = (machines: Machines, page: Page, report: Report, installation: Installation) => Promise<void>;

export function productionScenarios(page: Page, report: Report): Scenario<Machines>[] {
  const scenario = (installation: Installation, promise: string, check: Check): Scenario<Machines> => ({
    name: `${installation.name}: ${promise}`,
    needs: ['etcd37'],
    run: async (machines) => {
      provide(machines, 'etcdctl37', toolProgram('etcdctl', '3.7'));
      await installation.install(machines);
      await machines.onMembers('[ ! -e /var/lib/quorate ]; [ $(systemctl is-enabled quorate) = disabled ]');
      await check(machines, page, report, installation);
    },
  });
  const debian = debianPackage(page);
  return [
    ...[debian, npmPackage(26)].flatMap((installation) => [
      scenario(
        installation,
        'a secure cluster survives new CAs, an upgrade, a reboot and a lost majority',
        checkLifecycle,
      ),
      scenario(installation, 'a cluster moves from http to https, and root gets a new password', checkMove),
    ]),
    scenario(debian, 'a cluster with its own CA adopts quorate cert', checkAdoption),
    scenario(npmPackage(26), 'etcd 3.7 works with the same folders, and Quorate replaces it', checkEtcd),
  ];
}

async function setUp(machines: Machines, page: Page, report: Report): Promise<void> {
  const blocks = ['Install', 'Certificates', 'Start', 'Users', 'Backup'].map((heading) => page.take(heading));
  const commands = blocks
    .flatMap((block) => block.split('\n'))
    .flatMap((line) => (line.startsWith('for ') ? line : line.split(/&&|;/)));
  assert.ok(commands.length <= commandsMax, `the page needs ${commands.length} commands`);
  report.note(`the page has ${commands.length} commands from empty machines to a cluster with a user and a backup`);
  const [, create, ...rest] = blocks;
  await machines.run([create, ownSetting, ...rest, page.inline('snapshot save')].join('\n'));
  await machines.ready();
  assert.doesNotMatch(await machines.machine('m1').run('journalctl --unit=quorate'), /no effect/);
  await checkKeySurvives(machines, 'first');
  await checkUsers(machines);
  await machines.run(page.inline('add-user prometheus'));
  assert.match(await machines.run(asUser('prometheus', `${curl} ${urls[0]}/metrics`)), /has_leader 1/);
}

async function checkLifecycle(
  machines: Machines,
  page: Page,
  report: Report,
  installation: Installation,
): Promise<void> {
  await setUp(machines, page, report);
  // This client has connected with the first CA, and must connect again when nobody trusts that CA.
  await machines.underLoad({ urls }, async () => {
    const count = await machines.underLoad({ urls, isPerMember: true }, (advance) =>
      changeCertificates(machines, page, advance),
    );
    report.note(`${count} requests during a renewal, a revocation and a replacement of the CAs, and none has failed`);
    const processes = () => machines.onMembers('systemctl show --property=MainPID quorate');
    const before = await processes();
    await installation.upgrade(machines);
    assert.deepEqual(await processes(), before, 'the installation has restarted a member');
    await machines.run(`${page.take('Change the join token')}\n${page.take('Rolling upgrade')}`);
  });
  await checkBackupFollows(machines, 'after-upgrade');
  await checkKeySurvives(machines, 'before-reboot', () => rebootAll(machines));
  await checkBackupFollows(machines, 'after-reboot');
  await checkKeySurvives(machines, 'before-loss', () => recoverMajority(machines));
  await machines.refuse(asUser('prometheus', 'quorate ctl get first'), /user name is empty|permission denied/);
  await installation.checkRemoval?.(machines);
  await installation.addMember(machines, 'm4');
  await machines.run(`${page.inline('cert add-member')} && copy\n${page.take('Start').replace('m1 m2 m3', 'm4')}`);
  await machines.machine('m4').waitFor('systemctl is-active quorate');
  assert.match(await machines.run('quorate cert check\nquorate ctl member list'), /started, m4, .*false/);
}

async function checkUsers(machines: Machines): Promise<void> {
  await machines.run(asUser('app', 'etcdctl37 put /app/a 1'));
  await machines.refuse(asUser('app', 'etcdctl37 put /other 1'), /permission denied/);
  const asMember = 'ETCDCTL_CERT=cluster/members/m1/server.crt ETCDCTL_KEY=cluster/members/m1/server.key';
  await machines.refuse(`${asMember} etcdctl37 get /app/a`, /user name is empty|permission denied/);
}

async function changeCertificates(machines: Machines, page: Page, advance: () => Promise<void>): Promise<void> {
  const daily = page.take('Renew certificates');
  await machines.run(`${daily}\nquorate cert renew --all`);
  await machines.refuse('quorate cert check', /m2 has another certificate than its folder on its peer port/);
  await machines.run(daily);
  await advance();
  await machines.run(`cp -r cluster/users/app cluster/users/.stolen\n${page.take('Revoke a certificate')}`);
  await machines.refuse(asUser('.stolen', `${curl} ${urls[0]}/version`), closed);
  await machines.run('cp -r cluster/users/root cluster/users/.old');
  for (const step of page.take('Replace the CAs').split('\n')) {
    await machines.run(step);
    await advance();
  }
  await machines.refuse(asUser('.old', `${curl} ${urls[0]}/version`), closed);
}

async function checkEtcd(machines: Machines, page: Page): Promise<void> {
  provide(machines, 'etcd', serverProgram('etcd37'));
  const dropIn = '/etc/systemd/system/quorate.service.d';
  await machines.onMembers(`mkdir ${dropIn}; printf '%s\\n' [Service] ExecStart= ExecStart=/share/bin/etcd >${dropIn}/etcd.conf
    systemctl daemon-reload`);
  // A member connects from the address family of the other member, and etcd looks for that address in the certificate.
  await machines.run('quorate cert create m1=10.0.0.1,fd00::1 m2=m2,10.0.0.2,fd00::2 m3=fd00::3,10.0.0.3');
  await machines.run('echo "listen-client-http-urls: https://127.0.0.1:2382" >>cluster/members/m2/quorate.yaml');
  const [asRoot = '', addUser = ''] = page.take('Users').split('\n');
  await machines.run(`${page.take('Start')}\n${asRoot}`);
  await machines.refuse(addUser, /authentication is off/);
  await machines.ready();
  await machines.run([page.inline('user add root'), page.inline('auth enable'), addUser, functionsOf(page)].join('\n'));
  await checkUsers(machines);
  const body = `'{"name":"root","password":"${password}"}'`;
  const asMember =
    '--cacert "$ETCDCTL_CACERT" --cert cluster/members/m1/server.crt --key cluster/members/m1/server.key';
  const login = `curl --silent --noproxy '*' ${asMember} ${urls[0]}/v3/auth/authenticate --data ${body}`;
  assert.match(await machines.run(login), /"token"/);
  await machines.run('quorate cert revoke app');
  await machines.refuse('quorate cert check', /m1 accepts a revoked certificate/);
  await machines.run(`copy\n${page.take('Renew certificates')}\nquorate cert replace-ca start && copy`);
  await machines.refuse('quorate cert replace-ca switch', /m3 does not trust the new CA/);
  await machines.run(page.take('Rolling upgrade'));
  await machines.run('quorate cert replace-ca switch && copy\nquorate cert replace-ca finish && copy');
  await machines.refuse('quorate cert check', /m1 still trusts the old CA/);
  // Quorate and etcd share the cluster during this upgrade.
  await machines.onMembers(`rm -r ${dropIn}; systemctl daemon-reload`);
  await machines.run(`${page.take('Rolling upgrade')}\nquorate cert check`);
  assert.equal(await machines.run('etcdctl37 get /app/a --print-value-only'), '1\n');
}

async function checkAdoption(machines: Machines, page: Page): Promise<void> {
  const peerUrl = (name: string) => `https://${machines.machine(name).address}:2380`;
  await machines.run('mkdir old\nquorate cert --dir=old sign root\nquorate cert --dir=old sign app');
  for (const [i, name] of names.entries()) {
    await machines.run(
      `quorate cert --dir=old sign ${name} ${machines.machine(name).address}\ncp old/ca.crt old/peer-ca.crt`,
    );
    await machines.run(`rsync -a --chown=quorate:quorate old/ root@${name}:/etc/etcd/`);
    const tlsOf = (start: string, ca: string) => [
      ...[`${start}CERT_FILE=/etc/etcd/${name}.crt`, `${start}KEY_FILE=/etc/etcd/${name}.key`],
      ...[`${start}TRUSTED_CA_FILE=/etc/etcd/${ca}`, `${start}CLIENT_CERT_AUTH=true`],
    ];
    await startWith(machines, name, [
      ...addressSettings(urls[i] as string, name, peerUrl),
      ...[...tlsOf('ETCD_', 'ca.crt'), ...tlsOf('ETCD_PEER_', 'peer-ca.crt')],
    ]);
  }
  await machines.ready();
  const oldClient = (name: string) =>
    `ETCDCTL_ENDPOINTS=${urls} ETCDCTL_CACERT=old/ca.crt ETCDCTL_CERT=old/${name}.crt ETCDCTL_KEY=old/${name}.key etcdctl37`;
  const setUpUsers = ['user add root:secret', 'user add app --no-password', 'role add app', 'user grant-role app app'];
  for (const words of [...setUpUsers, 'role grant-permission app readwrite /app/ --prefix', 'auth enable'])
    await machines.run(`${oldClient('root')} ${words}`);
  const heading = 'Adopt `quorate cert`';
  await machines.run(`${functionsOf(page)}\n${page.take(heading)}\n${ownSetting}\ncat $ETCDCTL_CACERT >>old/ca.crt`);
  await machines.onMembers(': >/etc/default/quorate');
  const [copy, trust, restart = ''] = page.take(heading, 1).split('\n');
  await machines.run(`${copy}\n${trust}`);
  for (const name of names) {
    await machines.run(restart.replace('m1 m2 m3', name));
    await machines.run(`${oldClient('app')} endpoint health\n${oldClient('app')} put /app/${name} 1`);
  }
  await machines.run(`${page.inline('add-user NAME').replace('NAME', 'app')}\n${page.take(heading, 2)}`);
  await checkUsers(machines);
  await machines.refuse(
    `ETCDCTL_COMMAND_TIMEOUT=5s ETCDCTL_DIAL_TIMEOUT=5s ${oldClient('app')} get /app/m1`,
    /deadline exceeded/,
  );
}

const addressSettings = (clientUrl: string, name: string, peerUrl: (name: string) => string): string[] => [
  ...[`ETCD_LISTEN_CLIENT_URLS=${clientUrl}`, `ETCD_ADVERTISE_CLIENT_URLS=${clientUrl}`],
  ...[`ETCD_LISTEN_PEER_URLS=${peerUrl(name)}`, `ETCD_INITIAL_ADVERTISE_PEER_URLS=${peerUrl(name)}`],
  `ETCD_INITIAL_CLUSTER=${names.map((each) => `${each}=${peerUrl(each)}`)}`,
];

const startWith = (machines: Machines, name: string, settings: readonly string[]) =>
  machines
    .machine(name)
    .run('cat >/etc/default/quorate; systemctl start --no-block quorate', { stdin: settings.join('\n') });

async function checkMove(machines: Machines, page: Page, report: Report): Promise<void> {
  const peerUrl = (name: string) => `http://${machines.machine(name).address}:2380`;
  for (const [i, name] of names.entries())
    await startWith(machines, name, addressSettings(plainUrls[i] as string, name, peerUrl));
  await machines.ready();
  const plain = `quorate ctl --endpoints=${plainUrls}`;
  await machines.run(`${plain} put old 1\n${plain} user add root:forgotten\n${plain} auth enable`);
  await machines.run(`${functionsOf(page)}\n${page.take('From http to https')}\n${ownSetting}`);
  await machines.run('copy\nssh root@m2 systemctl restart quorate');
  await machines.refuse('quorate cert to-https m2', /m1 cannot be reached with TLS/);
  await machines.run(page.take('A forgotten root password'));
  const before = await machines.underLoad({ urls: plainUrls, password }, () =>
    machines.run(page.take('From http to https', 1)),
  );
  const after = await machines.underLoad({ urls }, () => machines.run(page.take('From http to https', 2)));
  report.note(`${before + after} writes during the move to https, and none has failed`);
  assert.doesNotMatch(await machines.run('quorate ctl member list\nquorate cert check'), /http\b/);
  assert.equal(await machines.run('quorate ctl get old --print-value-only'), '1\n');
  await machines.refuse(`${curl} ${plainUrls[0]}/version`, closed);
  // The member that has moved first replaces itself, although the others have changed their URLs since.
  await machines.run("ssh root@m1 'systemctl stop quorate && rm -r /var/lib/quorate && systemctl start quorate'");
}
