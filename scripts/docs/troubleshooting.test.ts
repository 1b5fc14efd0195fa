import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { root } from '../checkout.ts';
import { productSources } from './sources.ts';

const read = (path: string) => readFileSync(`${root}/docs/${path}`, 'utf8');

/** The lines of the product, without comments: a comment may quote a message that no longer exists. */
const source = productSources(root)
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n')
  .replace(/^\s*(\/\/|\/?\*).*/gm, '');

const page = read('troubleshooting.md').replace(/^```.*?^```/gms, '');
const spans = [...page.matchAll(/`([^`]+)`/g)].map(([, span = '']) => span);

/** @param message in which `…` stands for a part that the program inserts */
const exists = (message: string) =>
  new RegExp(message.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.+')).test(source);

test('every message on the page is in the source', () => {
  const messages = spans.filter((span) => !/^(…$|--\S+$|quorate (ctl|recover)\b|ss |cp )/.test(span));
  assert.ok(messages.length > 50);
  assert.deepEqual(
    messages.filter((message) => !exists(message)),
    [],
  );
  assert.equal(exists('etcdserver: no … at all'), false);
});

test('every flag and command on the page is in the reference', () => {
  const reference = ['flags', 'ctl', 'utl', 'recover'].map((name) => read(`reference/${name}.md`)).join('');
  const flags = spans.flatMap((span) => span.match(/--[a-z-]+/g) ?? []);
  const commands = spans.flatMap(
    (span) => /^quorate ctl (?:--\S+ )?([a-z][a-z-]*(?: [a-z][a-z-]*)?)/.exec(span)?.[1] ?? [],
  );
  assert.ok(flags.length > 0 && commands.length > 0);
  assert.deepEqual(
    [...flags, ...commands].filter((name) => !new RegExp(`\`${name}[\` ]`).test(reference)),
    [],
  );
});
