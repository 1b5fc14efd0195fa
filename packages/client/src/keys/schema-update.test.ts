import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { beginUpdate, json, type StandardSchema } from './codecs.ts';

// biome-ignore lint/suspicious/noExplicitAny: the schemas of these tests have many shapes.
type Any = any;
type Convert = (value: Any) => unknown;

function schemaOf(convert: Convert): StandardSchema<Any> {
  const validate = (value: unknown) => {
    try {
      return { value: convert(value) };
    } catch (error) {
      return { issues: [{ message: String(error) }] };
    }
  };
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

/** Returns the value that `update` stores. */
function update(convert: Convert, stored: unknown, change: Convert): unknown {
  const codec = json(schemaOf(convert));
  const bytes = stored === undefined ? undefined : utf8ToBytes(JSON.stringify(stored));
  const { given, encode } = beginUpdate(codec, bytes);
  return JSON.parse(utf8FromBytes(encode(change(given))));
}

const setting = (fields: object) => (value: Any) => ({ ...value, ...fields });
const refused = (part: string) => ({ name: 'InvalidValueError', message: new RegExp(`the change of ${part},`) });
const service = ({ name, timeout, retries = 3 }: Any) => ({ name: name.trim(), timeout: timeout * 1000, retries });
const services = (list: Any[]) => list.map(service);
const [a, b, c] = ['a', 'b', 'c'].map((name, index) => ({ name, timeout: index + 1, note: `of ${name}` }));

test('an update keeps transformed fields and unknown fields, and stores no default', () => {
  assert.deepEqual(update(service, a, setting({ name: 'z' })), { ...a, name: 'z' });
  assert.deepEqual(update(service, a, setting({ retries: 4 })), { ...a, retries: 4 });
  assert.deepEqual(update(service, { ...a, retries: 4 }, setting({ retries: undefined })), a);
  const nested = ({ inner }: Any) => ({ inner: service(inner) });
  const inPlace = (value: Any) => {
    value.inner.retries++;
    return value;
  };
  assert.deepEqual(update(nested, { inner: a, more: 1 }, inPlace), { inner: { ...a, retries: 4 }, more: 1 });
});

test('an update keeps fields with the names of inherited properties', () => {
  const stored = JSON.parse('{"name":"a","timeout":1,"__proto__":{"x":1},"constructor":2}');
  assert.deepEqual(update(service, stored, setting({ retries: 4 })), { ...stored, retries: 4 });
});

test('the items of an array keep their stored form when they are moved, edited or get other neighbours', () => {
  const changed = (change: Convert) => update(services, [a, b, c], change);
  const added = { name: 'd', timeout: 0, retries: 3 };
  assert.deepEqual(
    changed((list) => list.reverse()),
    [c, b, a],
  );
  assert.deepEqual(
    changed((list) => [...list, added]),
    [a, b, c, added],
  );
  assert.deepEqual(
    changed((list) => [{ ...list[2], retries: 9 }, list[0]]),
    [{ ...c, retries: 9 }, a],
  );
  const ports = (list: Any[]) => list.map(({ port }) => ({ port }));
  assert.throws(() => update(ports, [{ port: 1, note: 'x' }], () => [{ port: 2 }]), /takes its place/);
  assert.throws(() => changed(([x, y]) => [{ name: y.name, timeout: 0 }, x]), /takes its place/);
  assert.throws(() => changed((list) => [...list, { ...list[0], name: 'd' }]), /would reach another object/);
  assert.throws(() => changed(([x, y]) => [{ ...x, ...y }]), /would reach another object/);
});

test('an update never removes the wrong item of an array that the schema sorts', () => {
  const rest = (list: Any[]) => list.slice(1);
  assert.deepEqual(
    update((list) => list.toSorted(), ['b', 'a'], rest),
    ['b'],
  );
  const byName = (list: Any[]) => services(list).sort((x, y) => x.name.localeCompare(y.name));
  assert.deepEqual(update(byName, [a, b], rest), [b]);
  assert.throws(() => update(byName, [b, a], rest), refused('the value'));
  const add = (list: Any[]) => [...list, 'a'];
  assert.deepEqual(
    update((list) => list.toSorted(), ['b'], add),
    ['b', 'a'],
  );
  assert.throws(() => update((list) => list.toReversed(), ['0'], add), refused('0'));
});

test('an update refuses a change that the schema would convert again or ignore', () => {
  assert.throws(() => update(service, a, setting({ timeout: 3000 })), refused('timeout'));
  assert.throws(() => update(services, [a], (list) => [...list, service(b)]), refused('1.timeout'));
  assert.throws(
    () =>
      update(
        (seconds) => seconds * 1000,
        0,
        (ms) => ms + 1,
      ),
    refused('the value'),
  );
  const renamed = ({ seconds }: Any) => ({ ms: seconds * 1000 });
  assert.throws(() => update(renamed, { seconds: 2 }, setting({ ms: 3000 })), refused('ms'));
  const migrated = ({ name, old }: Any) => ({ name: name ?? old });
  assert.throws(() => update(migrated, { old: 'a' }, setting({ name: undefined })), refused('name'));
  assert.throws(() => update(migrated, {}, setting({ other: 1 })), refused('other'));
  assert.throws(
    () =>
      update(
        (cents) => cents / 100,
        undefined,
        () => 15,
      ),
    refused('the value'),
  );
  const known = (list: Any[]) => list.filter((item) => item !== 'future');
  assert.throws(() => update(known, ['a', 'future'], (list) => [...list, 'b']), /hides a part/);
});

test('an update accepts a change that the schema only normalizes', () => {
  assert.deepEqual(update(service, a, setting({ name: ' z ' })), { ...a, name: ' z ' });
  const tagged = (value: Any) => ({ ...service(value), tags: new Set(value.tags.split(',')) });
  const stored = { ...a, tags: 'x,y' };
  assert.deepEqual(update(tagged, stored, setting({ name: 'z' })), { ...stored, name: 'z' });
  assert.throws(() => update(tagged, stored, setting({ tags: 'z' })), refused('tags'));
  assert.throws(() => update(tagged, stored, setting({ tags: new Set('z') })), /has the type Set/);
});

test('an update keeps the text of a date or a bigint, and stores a default that differs each time', () => {
  let ids = 0;
  const convert = ({ at, size, id = ++ids }: Any) => ({ at: new Date(at), size: BigInt(size), id });
  const stored = { at: '2030-01-01', size: '7' };
  let seen: Any;
  assert.deepEqual(
    update(convert, stored, (value) => (seen = value)),
    { ...stored, id: seen.id },
  );
  const renamed = ({ made_at }: Any) => ({ madeAt: made_at });
  assert.deepEqual(update(renamed, { made_at: stored.at }, setting({})), { made_at: stored.at });
  const at = new Date(0);
  assert.deepEqual(update(convert, { ...stored, id: 1 }, setting({ at })), { at: at.toJSON(), size: '7', id: 1 });
});

test('an update rejects a value that contains itself', () => {
  const circular = (value: Any) => Object.assign(value, { self: value });
  assert.throws(() => update(service, a, circular), { name: 'InvalidValueError' });
});

test('an update uses the method encode of a codec that extends the JSON codec', () => {
  const codec = { ...json(schemaOf(service)), encode: () => Uint8Array.of(1) };
  assert.deepEqual(beginUpdate(codec, utf8ToBytes(JSON.stringify(a))).encode(a), Uint8Array.of(1));
});

test('a moved object takes its unknown fields along', () => {
  const all = (value: Any) => Object.fromEntries(Object.entries(value).map(([name, one]) => [name, service(one)]));
  assert.deepEqual(
    update(all, { x: a, y: b }, ({ x, y }) => ({ x: y, y: x })),
    { x: b, y: a },
  );
  assert.deepEqual(
    update(all, { x: a }, ({ x }) => ({ y: x })),
    { y: a },
  );
  const queues = ({ open, done }: Any) => ({ open: services(open), done: services(done) });
  assert.deepEqual(
    update(queues, { open: [a, b], done: [] }, ({ open: [first, ...open] }) => ({ open, done: [first] })),
    { open: [b], done: [a] },
  );
});

test('items that differ only in unknown fields are never confused', () => {
  const names = (list: Any[]) => list.map(({ name }) => ({ name }));
  const twins = [a, { ...a, note: 'of the twin' }];
  assert.deepEqual(
    update(names, twins, (list) => list.slice(1)),
    twins.slice(1),
  );
  assert.deepEqual(
    update(names, twins, (list) => list.reverse()),
    twins.toReversed(),
  );
  assert.throws(() => update(names, twins, (list) => structuredClone(list).slice(1)), /takes its place/);
});

test('an update removes one of several items that have only an equal boolean', () => {
  const flags = (list: Any[]) => list.map(({ on }) => ({ on: Boolean(on) === on ? on : assert.fail() }));
  const twins = [1, 2].map((note) => ({ on: true, note }));
  assert.deepEqual(
    update(flags, twins, (list) => list.slice(1)),
    twins.slice(1),
  );
});

test('an update removes none of several equal items if the schema reverses them', () => {
  const reversed = (list: Any[]) => list.map(({ name }) => ({ name })).reverse();
  assert.throws(() => update(reversed, [a, { ...a, note: 'twin' }], (list) => list.slice(1)), refused('the value'));
  assert.deepEqual(
    update(reversed, [a, { ...a, note: 'twin' }], () => []),
    [],
  );
});

test('an update extends a list whose texts the schema normalizes', () => {
  const lower = (list: string[]) => list.map((text) => text.toLowerCase());
  assert.deepEqual(
    update(lower, ['Ann'], (list) => [...list, 'bob']),
    ['ann', 'bob'],
  );
});

test('an object that moves to another schema never shows its unknown fields there', () => {
  const convert = ({ x, history }: Any) => ({ x: service(x), history });
  const archive = (value: Any) => ({ ...value, history: [value.x] });
  assert.throws(() => update(convert, { x: { ...a, timeout: 0 } }, archive), { name: 'InvalidValueError' });
  assert.deepEqual(update(convert, { x: { name: 'a', timeout: 0 } }, archive), {
    x: { name: 'a', timeout: 0, retries: 3 },
    history: [{ name: 'a', timeout: 0, retries: 3 }],
  });
});

test('a converted value stays with its object, and reaches no other', () => {
  const user = ({ name, role }: Any) => ({ name, role: role === 'editor' ? role : 'viewer' });
  const ann = { name: 'ann', role: 'superadmin' };
  const team = ({ owner, count, until }: Any) => ({ owner: user(owner), count, until: new Date(until) });
  const stored = { owner: ann, count: 1, until: 1_900_000_000_000 };
  assert.deepEqual(update(team, stored, setting({ count: 2 })), { ...stored, count: 2 });
  assert.throws(() => update(team, stored, setting({ owner: { name: 'eve', role: 'viewer' } })), refused('owner'));
  const roles = (list: Any[]) => list.map((role) => user({ role }).role);
  assert.throws(() => update(roles, ['superadmin'], (list) => [...list, 'editor']), refused('the value'));
});

test('a value without hidden data has no symbols, and a spread stores no default', () => {
  const peers = (list: Any[]) => list.map(({ host, port = 1 }) => ({ host, port }));
  const change = (list: Any[]) => {
    assert.deepEqual(list, [{ host: 'a', port: 1 }]);
    return list.map(setting({ host: 'b' }));
  };
  assert.deepEqual(update(peers, [{ host: 'a' }], change), [{ host: 'b' }]);
});

test('an update may remove an object with unknown fields, and add one of another kind', () => {
  const convert = ({ jobs, log }: Any) => ({ jobs: services(jobs), log });
  const change = (value: Any) => ({ jobs: value.jobs.slice(1), log: [{ text: 'done' }] });
  assert.deepEqual(update(convert, { jobs: [a, b], log: [] }, change), { jobs: [b], log: [{ text: 'done' }] });
});

test('an update may remove an item with unknown fields, and add another', () => {
  const names = (list: Any[]) => list.map(({ name }) => ({ name }));
  const eve = { name: 'eve' };
  const rotate = (list: Any[]) => {
    list.shift();
    list.push(eve);
    return list;
  };
  assert.throws(() => update(names, [a, b], ([, second]) => [eve, second]), refused('0'));
  assert.deepEqual(update(names, [a, b], rotate), [b, eve]);
  // The new last item may as well be a renamed copy.
  assert.throws(() => update(names, [a, b], ([first]) => [first, eve]), refused('1'));
});

test('an object keeps its unknown fields if the program merges it with some defaults', () => {
  const convert = ({ defaults, list }: Any) => ({ defaults, list: services(list) });
  const stored = { defaults: { retries: 5 }, list: [a, b] };
  const fill = (value: Any) => ({ ...value, list: value.list.map((one: Any) => ({ ...value.defaults, ...one })) });
  assert.deepEqual(update(convert, stored, fill), stored);
  const patch = (value: Any) => ({ ...value, list: [{ ...value.list[0], ...value.defaults }] });
  assert.deepEqual(update(convert, stored, patch), { ...stored, list: [{ ...a, retries: 5 }] });
  const defaults = { name: 'z', timeout: 0, retries: 5 };
  assert.throws(() => update(convert, { ...stored, defaults }, patch), /would reach another object/);
});

test('an update refuses an instance that may have changed in private', () => {
  class Counter {
    #count = 0;
    increase(): number {
      return ++this.#count;
    }
  }
  const convert = ({ count }: Any) => ({ count: Number.isInteger(count) ? new Counter() : assert.fail() });
  assert.throws(() => update(convert, { count: 0 }, (value) => value.count.increase() && value), /updateStored/);
});

test('an update refuses an instance whose JSON hides its change', () => {
  const secret = (value: string) => ({ value, toJSON: () => 'redacted' });
  const convert = ({ key }: Any) => ({ key: secret(key) });
  assert.throws(() => update(convert, { key: 'old' }, setting({ key: secret('new') })), refused('key'));
});

test('an update refuses a change that only the stored form shows', () => {
  const keys = (list: Any[]) => list.map(({ id, api_key }) => ({ id, apiKey: api_key }));
  const stored = [
    { id: 1, api_key: null },
    { id: 2, api_key: 'secret' },
  ];
  assert.throws(() => update(keys, stored, (list) => list.map(setting({ apiKey: undefined }))), refused('0.apiKey'));
  const locale = ({ tag }: Any) => ({ tag: new Intl.Locale(tag) });
  assert.throws(() => update(locale, { tag: 'en' }, setting({ tag: new Intl.Locale('de') })), /the type Intl.Locale/);
  const primaryFirst = (list: Any[]) =>
    list.map(({ host, primary }) => ({ host, primary })).sort((x) => (x.primary ? -1 : 0));
  const servers = [
    { host: 'h', password: 'A' },
    { host: 'h', primary: true, password: 'B' },
  ];
  assert.throws(() => update(primaryFirst, servers, (list) => list.slice(0, 1)), refused('the value'));
});

test('an update refuses a new spelling of a renamed field, and a list in the place of a hidden one', () => {
  const renamed = ({ display_name }: Any) => ({ name: display_name });
  assert.throws(() => update(renamed, { display_name: 'ann' }, setting({ name: 'Ann' })), refused('name'));
  const caught = ({ hooks }: Any) => ({ hooks: hooks.includes('new') ? undefined : hooks });
  assert.throws(() => update(caught, { hooks: ['new'] }, setting({ hooks: ['old'] })), refused('hooks'));
});

test('an object that takes the fields of two others gets no unknown field, and loses none', () => {
  const pick =
    (...names: string[]) =>
    (one: Any) =>
      one && Object.fromEntries(names.map((name) => [name, one[name]]));
  const account = ({ user, invite }: Any) => ({ user: pick('name', 'team')(user), invite: pick('team')(invite) });
  const stored = { user: { name: 'eve' }, invite: { team: 'x', admin: true } };
  const accept = ({ user, invite }: Any) => ({ user: { ...user, ...invite } });
  assert.throws(() => update(account, stored, accept), refused('invite'));
  const jobs = ({ base, job }: Any) => ({ base, job: pick('id', 'tries')(job) });
  const rebuild = (value: Any) => ({ ...value, job: { ...value.base, id: value.job.id } });
  assert.throws(() => update(jobs, { base: { tries: 1 }, job: { id: 1, key: 'A' } }, rebuild), refused('job'));
});

test('an update can fill a list that is stored as null, and keeps the order of a record', () => {
  const convert = ({ list, record }: Any) => ({ list: list ?? [], record });
  const change = (value: Any) => {
    value.list.push(1);
    return { ...value, record: { b: 2, a: 1 } };
  };
  const result = update(convert, { list: null, record: { a: 1, b: 2 } }, change);
  assert.equal(JSON.stringify(result), '{"list":[1],"record":{"b":2,"a":1}}');
});

test('equal objects in a renamed list cannot change their places', () => {
  const renamed = ({ old }: Any) => ({ list: old.map(({ name }: Any) => ({ name })) });
  const reverse = (value: Any) => ({ ...value, list: value.list.toReversed() });
  assert.throws(() => update(renamed, { old: [a, { name: 'a' }] }, reverse), refused('list'));
});

test('a promise or an error never replaces an object', () => {
  for (const x of [Promise.resolve(), new Error()]) {
    for (const old of [a, {}, []]) assert.throws(() => update(setting({}), { x: old }, setting({ x })), /has the type/);
  }
});
