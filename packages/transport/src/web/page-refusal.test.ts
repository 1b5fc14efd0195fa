import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PageRules, pageRefusal } from './page-refusal.ts';

type Headers = Readonly<Record<string, string>>;
type Case = readonly [
  name: string,
  headers: Headers,
  more?: PageRules & { readonly secure?: boolean; readonly method?: string },
];

const language = { 'accept-language': 'en' };
const agent = { 'user-agent': 'Mozilla/5.0 (X11) AppleWebKit/537.36' };
const upgrade = { upgrade: 'WebSocket' };
const browser = (host: string, origin?: string): Headers => ({
  ...language,
  ...agent,
  host,
  ...(origin && { origin }),
});
const pageOf = (host: string) => browser(host, `http://${host}`);
const rebound = { host: 'evil.example:2379', origin: 'http://evil.example:2379' };

function refusalOf([, headers, { secure = false, method = 'GET', ...rules } = {}]: Case): string | undefined {
  const defaults = { origins: ['https://app.example', 'http://front.example'], names: ['Member.example'] };
  return pageRefusal({ method, headers: new Map(Object.entries(headers)), secure }, { ...defaults, ...rules });
}

const admitted: readonly Case[] = [
  ['a program under any name', { host: 'etcd:2379' }, { hasPrivateReads: true }],
  ['fetch of Node.js under any name', { host: 'etcd:2379', ...language }],
  ['PowerShell under any name', { host: 'etcd:2379', 'user-agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5' }],
  ['a POST without Origin, whatever its agent', browser('etcd:2379'), { method: 'POST' }],
  ['websocket-client under any name', { ...upgrade, host: 'etcd:2379', origin: 'http://etcd:2379' }],
  ['websocket-client behind a proxy that ends TLS', { ...upgrade, host: 'etcd', origin: 'https://etcd:8443' }],
  ['the own page at localhost', pageOf('localhost:2379')],
  ['the own page at a mapped port', pageOf('192.0.2.1:12379')],
  ['the own page at an IPv6 address', pageOf('[::1]:2379')],
  ['the own page at a known name', pageOf('member.example:2379')],
  ['the own page with TLS under any name', browser('any.example:443', 'https://any.example'), { secure: true }],
  ['the own page behind a proxy', { ...browser('etcd:2379', 'https://any.example'), 'sec-fetch-site': 'same-origin' }],
  ['a listed origin', browser('etcd:2379', 'https://app.example')],
  ['any page with *', browser('evil.example', 'null'), { origins: ['*'] }],
  ['a visit at an address', browser('127.0.0.1:2379')],
  ['a visit at a listed origin', browser('front.example')],
  ['a visit with TLS', browser('any.example'), { secure: true }],
  ['a visit through a proxy that ends TLS', { ...browser('any.example'), 'sec-fetch-site': 'none' }],
];

const refused: readonly Case[] = [
  ['another site', browser('127.0.0.1:2379', 'http://evil.example')],
  ['another site with TLS', browser('member.example', 'https://evil.example'), { secure: true }],
  ['another port', { ...browser('localhost:2379', 'http://localhost:3000'), 'sec-fetch-site': 'same-site' }],
  ['another scheme', browser('localhost', 'http://localhost'), { secure: true }],
  ['another port of a listed origin', browser('localhost:2379', 'https://app.example:8443')],
  ['a sandboxed frame', browser('localhost:2379', 'null')],
  ['an Origin without a Host', { ...upgrade, origin: 'null' }],
  ['a rebound name', rebound],
  ['a rebound name that looks like an address', pageOf('127.0.0.1.evil.example')],
  ['a rebound name that ends in localhost', pageOf('evil-localhost')],
  ['a form of an https page for its rebound name', browser('evil.example:2379', 'https://evil.example:2379')],
  ['a WebSocket of a rebound page with only a language', { ...rebound, ...upgrade, ...language }],
  ['a WebSocket of a rebound page with only an agent', { ...rebound, ...upgrade, ...agent }],
  ['a WebSocket of another site without signs of a browser', { ...rebound, ...upgrade, host: 'localhost:2379' }],
  ['a read of a rebound page', { host: 'evil.example', ...agent }],
  ['a HEAD of a rebound page', browser('evil.example'), { method: 'HEAD' }],
  ['a read of a rebound page in Firefox', { host: 'evil.example', 'user-agent': 'Mozilla/5.0 (X11) Gecko/20100101' }],
  [
    'a private read of a rebound page with a false agent',
    { host: 'evil.example', ...language },
    { hasPrivateReads: true },
  ],
];

test('programs, the own page and listed origins are admitted', () => {
  for (const one of admitted) assert.equal(refusalOf(one), undefined, one[0]);
});

test('foreign and rebound pages are refused with the name of the flag', () => {
  for (const one of refused) assert.match(refusalOf(one) ?? '', /--cors/, one[0]);
});

test('a refusal is short, and names no flag that the listener lacks', () => {
  const headers = new Map([['origin', `http://${'a'.repeat(1000)}`]]);
  assert.match(
    pageRefusal({ method: 'GET', headers, secure: false }, {}) ?? '',
    /^Web pages .*"http:\/\/a{193}" may not use this server\.$/,
  );
});
