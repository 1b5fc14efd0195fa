import assert from 'node:assert/strict';
import { test } from 'node:test';

/** These built modules define the published error classes. */
const modules = [
  'api/dist/decode-error',
  'api/dist/errors',
  'api/dist/json-parse',
  'base/dist/assert',
  'base/dist/errors',
  'client/dist/errors',
  'raft/dist/assert',
  'raft/dist/errors',
  'replica/dist/library/replica-error',
  'replica/dist/node/simulate-machine',
  'server/dist/config/parse',
  'transport/dist/grpc/status',
];

for (const module of modules) {
  test(`instanceof treats the errors of a second copy of ${module} like its own`, async () => {
    const url = new URL(`../packages/${module}.js`, import.meta.url);
    const [first, second] = [await import(url.href), await import(`${url}?second`)];
    const names = Object.keys(first).filter((name) => first[name]?.prototype instanceof Error);
    assert.notDeepEqual(names, []);
    for (const name of names) {
      assert.notEqual(first[name], second[name]);
      const [own, foreign] = [Object.create(first[name].prototype), Object.create(second[name].prototype)];
      for (const other of names) {
        const expected = Object.prototype.isPrototypeOf.call(first[other].prototype, own);
        assert.equal(foreign instanceof first[other], expected, `${name} instanceof ${other}`);
      }
      class Subclass extends first[name] {}
      assert.equal(own instanceof Subclass, false);
      assert.ok(Object.create(Subclass.prototype) instanceof Subclass);
      for (const value of [new Error(name), null, name]) assert.equal(value instanceof first[name], false);
    }
  });
}
