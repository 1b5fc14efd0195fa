import assert from 'node:assert/strict';
import { test } from 'node:test';

/** These modules define the published error classes. */
const modules = [
  'api/src/decode-error',
  'api/src/errors',
  'api/src/json-parse',
  'base/src/assert',
  'base/src/errors',
  'client/src/errors',
  'raft/src/assert',
  'raft/src/errors',
  'replica/src/library/replica-error',
  'replica/src/node/simulate-machine',
  'server/src/config/parse',
  'transport/src/grpc/status',
];

for (const module of modules) {
  test(`instanceof treats the errors of a second copy of ${module} like its own`, async () => {
    const url = new URL(`../packages/${module}.ts`, import.meta.url);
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
