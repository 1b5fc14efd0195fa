import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from './config.ts';
import { settingsFromFile } from './config-file.ts';
import { ignoredRestriction } from './ignored-restrictions.ts';
import { parseArguments } from './parse.ts';

const clients = (urls: string) => `--listen-client-urls=${urls} --advertise-client-urls=${urls}`;
const [http, https] = ['http://127.0.0.1:1', 'https://127.0.0.1:1'];
const secure = `${clients(https)} --listen-peer-urls=https://127.0.0.1:2`;
const peerAuth = '--peer-client-cert-auth --peer-trusted-ca-file=ca';
const problemOf = (line: string) => ignoredRestriction(makeConfig(parseArguments(line.split(' '))));

test('a restriction needs an https URL and a CA, and the error names the setting and the remedy', () => {
  for (const [flag, port, caFlag] of [
    ['--client-cert-auth', 'client', '--trusted-ca-file'],
    ['--client-crl-file=crl', 'client', '--trusted-ca-file'],
    ['--client-cert-allowed-hostname=a', 'client', '--trusted-ca-file'],
    ['--peer-client-cert-auth', 'peer', '--peer-trusted-ca-file'],
    ['--peer-crl-file=crl', 'peer', '--peer-trusted-ca-file'],
    ['--peer-cert-allowed-cn=a', 'peer', '--peer-trusted-ca-file'],
    ['--peer-cert-allowed-hostname=a', 'peer', '--peer-trusted-ca-file'],
  ] as const) {
    const [name] = flag.split('=');
    const onlyHttp = `cannot restrict access, since no URL in --listen-${port}-urls begins with https: use an https URL`;
    assert.match(problemOf(flag) ?? '', new RegExp(`^${name} ${onlyHttp}`), flag);
    assert.match(problemOf(`${caFlag}=ca`) ?? '', new RegExp(`^${caFlag} ${onlyHttp}`), flag);
    assert.equal(
      problemOf(`${secure} ${flag}`),
      `${name} needs a CA that verifies the certificates: set ${caFlag}`,
      flag,
    );
    assert.equal(problemOf(`${secure} ${flag} ${caFlag}=ca`), undefined, flag);
  }
  const file = { 'listen-client-urls': https, 'client-transport-security': { 'allowed-cn': ['a'] } };
  assert.match(ignoredRestriction(makeConfig(settingsFromFile(file))) ?? '', /^allowed-cn below client-\S+ needs a CA/);
});

for (const [name, line, problem] of [
  ['http beside https for clients', `${clients(`${https},http://127.0.0.1:3`)} --trusted-ca-file=ca`],
  ['http beside https for peers', `--listen-peer-urls=${http},https://127.0.0.1:2 ${peerAuth}`],
  ['a CA for the metrics alone', `--listen-metrics-urls=${https} --trusted-ca-file=ca`],
  ['the first step of a move to TLS', `${clients(`${http},${https}`)} ${peerAuth}`],
  ['a CA for the connections to other members', `--initial-cluster=b=${https} --peer-trusted-ca-file=ca`],
  ['a CA behind a TLS proxy', `--initial-advertise-peer-urls=${https} --peer-trusted-ca-file=ca`],
  ['a CA beside --auto-tls', `${secure} --auto-tls --client-cert-auth --trusted-ca-file=ca`],
  ['a certificate that replaces --peer-auto-tls', `${secure} --peer-auto-tls --peer-cert-file=c ${peerAuth}`],
  ['a CA beside --peer-auto-tls', `${secure} --peer-auto-tls ${peerAuth}`, /self-signed certificates of --peer-auto/],
  [
    '--client-cert-auth with https only for the metrics',
    `--listen-metrics-urls=${https} --client-cert-auth --trusted-ca-file=ca`,
    /^--client-cert-auth cannot restrict/,
  ],
  [
    'http peers beside a separate http port for clients',
    `${clients(`${https},http://127.0.0.1:3`)} ${peerAuth}`,
    /^--peer-client-cert-auth cannot restrict/,
  ],
  [
    '--peer-client-cert-auth with https only on other members',
    `--initial-cluster=b=${https} ${peerAuth}`,
    /^--peer-client-cert-auth cannot restrict/,
  ],
] as const) {
  test(`a member ${problem === undefined ? 'accepts' : 'refuses'} ${name}`, () => {
    if (problem === undefined) assert.equal(problemOf(line), undefined);
    else assert.match(problemOf(line) ?? '', problem);
  });
}
