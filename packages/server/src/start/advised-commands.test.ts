import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { recoverAdvice } from '@quorate/recovery';
import { shellWord } from '@quorate/text-formats';
import { type ConfigExtra, makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { AdvisedCommands } from './advised-commands.ts';

const commandsOf = (flags: string[], extra: ConfigExtra = {}) =>
  new AdvisedCommands(makeConfig(parseArguments(flags), extra));
const pathOf = (path: string) => shellWord(resolve(path));

test('an advised client command gets the endpoint of the member, and what it needs to trust the member', () => {
  const flagsOf = (url: string, clientTls: ConfigExtra['clientTls'] = {}) =>
    commandsOf([`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`], { clientTls })
      .complete('Run `quorate ctl doctor`.')
      .replace(/^Run `npx --no -- quorate ctl (.*) doctor`\.$/, '$1');
  const secure = 'https://127.0.0.1:1';
  assert.equal(flagsOf('http://127.0.0.1:1', { certFile: 'a.crt' }), '--endpoints=http://127.0.0.1:1');
  assert.equal(flagsOf('http://127.0.0.1:0'), '--endpoints=CLIENT-URL');
  assert.equal(flagsOf(secure, { autoTls: true }), `--endpoints=${secure} --insecure-skip-tls-verify`);
  assert.equal(flagsOf(secure, { certFile: 'a.crt' }), `--endpoints=${secure} --cacert=${pathOf('a.crt')}`);
  const signed = { certFile: 'a.crt', trustedCaFile: 'ca.crt' };
  assert.equal(flagsOf(secure, signed), `--endpoints=${secure} --cacert=${pathOf('ca.crt')}`);
});

test('an advised recovery gets the flags of the member, unless it is meant for another member', () => {
  const advice = 'run `quorate recover` with its usual flags';
  const alone = commandsOf(['--name=a'], { withoutPeers: true });
  const command = `run \`npx --no -- quorate recover --name=a --data-dir=${pathOf('a.etcd')}`;
  assert.equal(alone.complete(advice), `${command}\``);
  const { addOthers, lostMajority } = recoverAdvice;
  assert.equal(alone.complete(`${addOthers} Or ${advice}`), `${addOthers} Or ${command}\``);
  assert.ok(alone.complete(lostMajority).endsWith(`${command}\``));
  const url = 'http://localhost:2380';
  const peers = `--listen-peer-urls=${url} --initial-advertise-peer-urls=${url} --initial-cluster=${shellWord(`a=${url}`)}`;
  const member = commandsOf(['--name=a', '--wal-dir=log', '--peer-auto-tls']);
  assert.equal(member.complete(advice), `${command} --wal-dir=${pathOf('log')} ${peers} --peer-auto-tls\``);
});

test('an error gets the complete command in its message and its stack, and other values stay as they are', () => {
  const { completeError } = commandsOf([]);
  const { message, stack } = completeError(new Error('Run `quorate ctl doctor`.')) as Error;
  for (const text of [message, stack]) assert.match(String(text), /quorate ctl --endpoints=/);
  for (const other of [Object.freeze(new Error('no advice')), 'a text', undefined])
    assert.equal(completeError(other), other);
});
