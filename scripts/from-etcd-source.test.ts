// Checks that each name that docs/from-etcd-source.md links to a source file is declared in that file.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const page = new URL('../docs/from-etcd-source.md', import.meta.url);

/**
 * Tells whether a formatted source declares a name.
 * @param name a function, class or interface, or `Class.method`
 */
function declares(source: string, name: string) {
  const [outer, method] = name.split('.');
  const start = source.search(new RegExp(`^(?:export )?(?:async )?(?:function\\*?|class|interface) ${outer}\\b`, 'm'));
  if (start < 0 || method === undefined) return start >= 0;
  const body = source.slice(start, source.indexOf('\n}\n', start));
  return new RegExp(`^  (?:(?:private|static|async|get) )*\\*?${method}[(<]`, 'm').test(body);
}

test('a method counts only in its own class, and a call is no declaration', () => {
  const source = 'class A {\n  run() {\n    stop();\n  }\n}\nclass B {\n  stop() {}\n}\n';
  const names = ['A', 'A.run', 'A.stop', 'B.stop', 'stop', 'C'];
  assert.deepEqual(
    names.filter((name) => declares(source, name)),
    ['A', 'A.run', 'B.stop'],
  );
});

test("the page for readers of etcd's source names only what the linked files declare", () => {
  const links = [...readFileSync(page, 'utf8').matchAll(/\[(`[^\]]+`)\]\(([^)]+\.ts)\)/g)];
  assert.ok(links.length > 100);
  const missing = links.flatMap(([, text = '', path = '']) => {
    const source = readFileSync(new URL(path, page), 'utf8');
    const names = text.replaceAll('`', '').split(/,\s+/);
    return names.filter((name) => !declares(source, name)).map((name) => `${name} in ${path}`);
  });
  assert.deepEqual(missing, []);
});
