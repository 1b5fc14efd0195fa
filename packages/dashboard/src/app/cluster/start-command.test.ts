import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientUrlFor, startCommand } from './start-command.ts';

const others = [
  { ID: '1', name: 'a', peerURLs: ['https://10.0.0.1:2380'], clientURLs: ['https://10.0.0.1:4001'] },
  { ID: '255', peerURLs: ['https://10.0.0.2:2380'] },
];

test('a new member gets the client port of the others, unless it shares their host', () => {
  assert.equal(clientUrlFor('https://10.0.0.3:2380', others), 'https://10.0.0.3:4001');
  assert.equal(clientUrlFor('https://10.0.0.1:12380', others), 'https://10.0.0.1:12379');
});

test('the command of a member with a host name listens on all addresses', () => {
  const member = { name: 'c', peerUrls: ['https://c.example:2380'], clientUrl: 'https://c.example:2379' };
  const command = startCommand('quorate', member, others);
  assert.match(command, /--listen-peer-urls='?https:\/\/0\.0\.0\.0:2380/);
  assert.match(command, /a=https:\/\/10.0.0.1:2380,ff=https:\/\/10.0.0.2:2380,c=https:\/\/c.example:2380/);
});
