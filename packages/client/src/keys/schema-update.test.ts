import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { updateValue } from '../testing/update-value.ts';
import { beginUpdate, json } from './codecs.ts';
import type { StandardSchema } from './schema.ts';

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

const update = (convert: Convert, stored: unknown, change: Convert) => updateValue(schemaOf(convert), stored, change);

const setting = (fields: object) => (value: Any) => ({ ...value, ...fields });
const refused = (part: string) => ({
  name: 'InvalidValueError',
  message: new RegExp(`because ${part} .*loose schema.*updateStored`),
});
const service = ({ name, timeout, retries = 3 }: Any) => ({ name: name.trim(), timeout: timeout * 1000, retries });
const services = (list: Any[]) => list.map(service);
const [a, b, c] = ['a', 'b', 'c'].map((name, index) => ({ name, timeout: index + 1, note: `of ${name}` }));

test('an update keeps transformed fields and unknown fields, and stores no default', async () => {
  assert.deepEqual(await update(service, a, setting({ name: 'z' })), { ...a, name: 'z' });
  assert.deepEqual(await update(service, a, setting({ retries: 4 })), { ...a, retries: 4 });
  assert.deepEqual(await update(service, { ...a, retries: 4 }, setting({ retries: undefined })), a);
  const nested = ({ inner }: Any) => ({ inner: service(inner) });
  const inPlace = (value: Any) => {
    value.inner.retries++;
    return value;
  };
  assert.deepEqual(await update(nested, { inner: a, more: 1 }, inPlace), { inner: { ...a, retries: 4 }, more: 1 });
});

test('an update keeps fields with the names of inherited properties', async () => {
  const stored = JSON.parse('{"name":"a","timeout":1,"__proto__":{"x":1},"constructor":2}');
  assert.deepEqual(await update(service, stored, setting({ retries: 4 })), { ...stored, retries: 4 });
});

test('an update refuses a change that the schema would convert again or ignore', async () => {
  await assert.rejects(update(service, a, setting({ timeout: 3000 })), refused('timeout'));
  await assert.rejects(
    update(services, [a], (list) => [...list, service(b)]),
    refused('1.timeout'),
  );
  await assert.rejects(
    update(
      (seconds) => seconds * 1000,
      0,
      (ms) => ms + 1,
    ),
    refused('the value'),
  );
  const renamed = ({ seconds }: Any) => ({ ms: seconds * 1000 });
  await assert.rejects(update(renamed, { seconds: 2 }, setting({ ms: 3000 })), refused('ms'));
  const migrated = ({ name, old }: Any) => ({ name: name ?? old });
  await assert.rejects(update(migrated, { old: 'a' }, setting({ name: undefined })), refused('name'));
  await assert.rejects(
    update(renamed, { seconds: 2 }, () => ({ seconds: 3 })),
    refused('seconds'),
  );
  const known = (list: Any[]) => list.filter((item) => item !== 'future');
  await assert.rejects(
    update(known, ['a', 'future'], (list) => [...list, 'b']),
    /hidden data/,
  );
});

test('an update keeps the text of a date or a bigint, and stores a default that differs each time', async () => {
  let ids = 0;
  const convert = ({ at, size, id = ++ids }: Any) => ({ at: new Date(at), size: BigInt(size), id });
  const stored = { at: '2030-01-01', size: '7' };
  let seen: Any;
  assert.deepEqual(await update(convert, stored, (value) => (seen = value)), { ...stored, id: seen.id });
  const renamed = ({ made_at }: Any) => ({ madeAt: made_at });
  assert.deepEqual(await update(renamed, { made_at: stored.at }, setting({})), { made_at: stored.at });
  const at = new Date(0);
  assert.deepEqual(await update(convert, { ...stored, id: 1 }, setting({ at })), { at: at.toJSON(), size: '7', id: 1 });
});

test('an update rejects a value that contains itself', async () => {
  const circular = (value: Any) => Object.assign(value, { self: value });
  await assert.rejects(update(service, a, circular), { name: 'InvalidValueError' });
});

test('an update uses the method encode of a codec that extends the JSON codec', async () => {
  const codec = { ...json(schemaOf(service)), encode: () => Uint8Array.of(1) };
  assert.deepEqual(beginUpdate(codec, utf8ToBytes(JSON.stringify(a))).encode(a), Uint8Array.of(1));
});

test('a moved object takes its unknown fields along', async () => {
  const all = (value: Any) => Object.fromEntries(Object.entries(value).map(([name, one]) => [name, service(one)]));
  assert.deepEqual(await update(all, { x: a, y: b }, ({ x, y }) => ({ x: y, y: x })), { x: b, y: a });
  assert.deepEqual(await update(all, { x: a }, ({ x }) => ({ y: x })), { y: a });
  const queues = ({ open, done }: Any) => ({ open: services(open), done: services(done) });
  assert.deepEqual(
    await update(queues, { open: [a, b], done: [] }, ({ open: [first, ...open] }) => ({ open, done: [first] })),
    { open: [b], done: [a] },
  );
});

test('items that differ only in unknown fields are never confused', async () => {
  const names = (list: Any[]) => list.map(({ name }) => ({ name }));
  const twins = [a, { ...a, note: 'of the twin' }];
  assert.deepEqual(await update(names, twins, (list) => list.slice(1)), twins.slice(1));
  assert.deepEqual(await update(names, twins, (list) => list.reverse()), twins.toReversed());
  assert.deepEqual(await update(names, twins, structuredClone), twins);
  await assert.rejects(
    update(names, twins, (list) => JSON.parse(JSON.stringify(list)).slice(1)),
    /which item is which/,
  );
});

test('an update removes one of several items that have only an equal boolean', async () => {
  const flags = (list: Any[]) => list.map(({ on }) => ({ on: Boolean(on) === on ? on : assert.fail() }));
  const twins = [1, 2].map((note) => ({ on: true, note }));
  assert.deepEqual(await update(flags, twins, (list) => list.slice(1)), twins.slice(1));
});

test('an update extends a list whose texts the schema normalizes', async () => {
  const lower = (list: string[]) => list.map((text) => text.toLowerCase());
  assert.deepEqual(await update(lower, ['Ann'], (list) => [...list, 'bob']), ['Ann', 'bob']);
});

test('an update refuses an instance that may have changed in private', async () => {
  class Counter {
    #count = 0;
    increase(): number {
      return ++this.#count;
    }
  }
  const convert = ({ count }: Any) => ({ count: Number.isInteger(count) ? new Counter() : assert.fail() });
  await assert.rejects(
    update(convert, { count: 0 }, (value) => value.count.increase() && value),
    /updateStored/,
  );
});

test('an update refuses an instance whose JSON hides its change', async () => {
  const secret = (value: string) => ({ value, toJSON: () => 'redacted' });
  const convert = ({ key }: Any) => ({ key: secret(key) });
  await assert.rejects(update(convert, { key: 'old' }, setting({ key: secret('new') })), refused('key'));
});

test('an update refuses a change that only the stored form shows', async () => {
  const keys = (list: Any[]) => list.map(({ id, api_key }) => ({ id, apiKey: api_key }));
  const stored = [
    { id: 1, api_key: null },
    { id: 2, api_key: 'secret' },
  ];
  await assert.rejects(
    update(keys, stored, (list) => list.map((one: Any) => Object.assign(one, { apiKey: undefined }))),
    refused('0.apiKey'),
  );
  const locale = ({ tag }: Any) => ({ tag: new Intl.Locale(tag) });
  await assert.rejects(update(locale, { tag: 'en' }, setting({ tag: new Intl.Locale('de') })), /the type Intl.Locale/);
  const primaryFirst = (list: Any[]) =>
    list.map(({ host, primary }) => ({ host, primary })).sort((x) => (x.primary ? -1 : 0));
  const servers = [
    { host: 'h', password: 'A' },
    { host: 'h', primary: true, password: 'B' },
  ];
  await assert.rejects(
    update(primaryFirst, servers, (list) => list.slice(0, 1)),
    refused('the value'),
  );
});

test('an update refuses a new spelling of a renamed field', async () => {
  const renamed = ({ display_name }: Any) => ({ name: display_name });
  await assert.rejects(update(renamed, { display_name: 'ann' }, setting({ name: 'Ann' })), refused('name'));
});

test('an object that takes the fields of two others gets no unknown field, and loses none', async () => {
  const pick =
    (...names: string[]) =>
    (one: Any) =>
      one && Object.fromEntries(names.map((name) => [name, one[name]]));
  const account = ({ user, invite }: Any) => ({ user: pick('name', 'team')(user), invite: pick('team')(invite) });
  const stored = { user: { name: 'eve' }, invite: { team: 'x', admin: true } };
  const accept = ({ user, invite }: Any) => ({ user: { ...user, ...invite } });
  await assert.rejects(update(account, stored, accept), refused('invite'));
  const jobs = ({ base, job }: Any) => ({ base, job: pick('id', 'tries')(job) });
  const rebuild = (value: Any) => ({ ...value, job: { ...value.base, id: value.job.id } });
  const { job } = await update(jobs, { base: { tries: 1 }, job: { id: 1, key: 'A' } }, rebuild);
  assert.deepEqual(job, { id: 1, key: 'A', tries: 1 });
});

test('an update can fill a list that is stored as null, and keeps the order of a record', async () => {
  const convert = ({ list, record }: Any) => ({ list: list ?? [], record });
  const change = (value: Any) => {
    value.list.push(1);
    return { ...value, record: { b: 2, a: 1 } };
  };
  const result = await update(convert, { list: null, record: { a: 1, b: 2 } }, change);
  assert.equal(JSON.stringify(result), '{"list":[1],"record":{"b":2,"a":1}}');
});

test('a promise or an error never replaces an object', async () => {
  for (const x of [Promise.resolve(), new Error()]) {
    for (const old of [a, {}, []])
      await assert.rejects(update(setting({}), { x: old }, setting({ x })), { name: 'InvalidValueError' });
  }
});

test('the items of a list keep their stored form when they are moved, edited in place or get neighbours', async () => {
  const changed = (change: Convert) => update(services, [a, b, c], change);
  const added = { name: 'd', timeout: 0, retries: 3 };
  assert.deepEqual(await changed((list) => list.reverse()), [c, b, a]);
  assert.deepEqual(await changed((list) => [...list, added]), [a, b, c, added]);
  assert.deepEqual(await changed(([x, , z]) => [Object.assign(z, { retries: 9 }), x]), [{ ...c, retries: 9 }, a]);
  await assert.rejects(
    changed(([x, y]) => [x, y, added]),
    refused('2'),
  );
});

test('an update refuses a copied item that would lose a value which the schema reads as a fallback', async () => {
  const users = (list: Any[]) => list.map(({ name, role }) => ({ name, role: role === 'editor' ? role : 'viewer' }));
  const rename = (list: Any[]) => list.map(setting({ name: 'b' }));
  await assert.rejects(update(users, [{ name: 'a', role: 'owner' }], rename), refused('0'));
  assert.deepEqual(await update(users, [{ name: 'a', role: 'viewer' }], rename), [{ name: 'b', role: 'viewer' }]);
  const roles = (list: Any[]) => list.map((role) => (role === 'editor' ? role : 'viewer'));
  assert.deepEqual(await update(roles, ['owner'], (list) => ['editor', ...list]), ['editor', 'owner']);
  await assert.rejects(
    update(roles, ['owner', 'viewer'], (list) => list.slice(1)),
    refused('the value'),
  );
});

test('an update refuses a list that the schema would read in another order', async () => {
  const sorted = (list: string[]) => list.toSorted();
  assert.deepEqual(await update(sorted, ['c', 'b'], (list) => list.slice(1)), ['c']);
  await assert.rejects(
    update(sorted, ['b'], (list) => [...list, 'a']),
    refused('0'),
  );
});

test('an update stores a field whose default depends on another changed field', async () => {
  const page = ({ kind, public: isPublic = kind === 'post' }: Any) => ({ kind, public: isPublic });
  for (const change of [() => ({ kind: 'post', public: false }), setting({ kind: 'post' })])
    assert.deepEqual(await update(page, { kind: 'draft' }, change), { kind: 'post', public: false });
  assert.deepEqual(await update(page, { kind: 'draft' }, () => ({ kind: 'post' })), { kind: 'post' });
});

test('an update refuses a change that makes a read show an unknown field', async () => {
  const account = ({ kind, admin }: Any) => (kind === 'staff' ? { kind, admin } : { kind });
  await assert.rejects(update(account, { kind: 'guest', admin: true }, setting({ kind: 'staff' })), refused('admin'));
});

test('an update refuses a copy that moves an item over another object', async () => {
  const named = ({ name }: Any) => ({ name });
  const jobs = ({ current, queue }: Any) => ({ current: named(current), queue: queue.map(named) });
  const stored = { current: a, queue: [b] };
  await assert.rejects(
    update(jobs, stored, ({ queue }) => ({ current: { ...queue[0] }, queue: [] })),
    refused('queue.0'),
  );
  assert.deepEqual(await update(jobs, stored, ({ queue }) => ({ current: queue[0], queue: [] })), {
    current: b,
    queue: [],
  });
});

test('an update stores a default that is a date, but no date that the schema computes', async () => {
  const day = '2030-01-01';
  assert.deepEqual(await update(({ since = day }) => ({ since }), {}, setting({})), { since: day });
  assert.deepEqual(await update(({ year }) => ({ since: `${year}-01-01` }), { year: 2030 }, setting({})), {
    year: 2030,
  });
});

test('the rule also holds for a missing key', async () => {
  const created = { name: 'a', timeout: 0 };
  assert.deepEqual(await update(service, undefined, () => created), created);
  await assert.rejects(
    update(service, undefined, () => ({ ...created, timeout: 2000 })),
    refused('timeout'),
  );
  await assert.rejects(
    update(service, undefined, () => ({ ...created, name: ' a' })),
    refused('name'),
  );
});

test('an update refuses to remove a field that comes back from a renamed object', async () => {
  const renamed = ({ old }: Any) => ({ inner: old });
  await assert.rejects(update(renamed, { old: { n: 1 } }, setting({ inner: {} })), refused('inner.n'));
  let ids = 0;
  const withIds = ({ old }: Any) => ({ inner: old && { n: { id: ++ids } } });
  await assert.rejects(update(withIds, { old: { n: {} } }, setting({ inner: {} })), refused('inner.n'));
});

test('a new item may leave out a random default beside an unknown field', async () => {
  let ids = 0;
  const convert = ({ list }: Any) => ({ list: list.map(({ id = ++ids }) => ({ id })) });
  assert.deepEqual(await update(convert, { list: [], note: 1 }, setting({ list: [{}] })), { list: [{}], note: 1 });
});

test('an edit in place does not change a default that the schema gives to all keys', async () => {
  const defaults = { mail: { topics: ['news'] } };
  const user = ({ settings }: Any) => ({ settings: settings ?? { ...defaults } });
  const subscribe = (value: Any) => {
    value.settings.mail.topics.push('secret');
    return value;
  };
  for (const stored of [{}, { settings: null }])
    assert.deepEqual(await update(user, stored, subscribe), { settings: { mail: { topics: ['news', 'secret'] } } });
  assert.deepEqual(defaults, { mail: { topics: ['news'] } });
});

test('the function gets the constants that the schema has looked up', async () => {
  const roles: Any = { admin: { level: 9 } };
  const user = ({ role, n }: Any) => ({ role: roles[role], n });
  const stored = await update(user, { role: 'admin', n: 0 }, (value) => ({ ...value, n: value.role === roles.admin }));
  assert.deepEqual(stored, { role: 'admin', n: true });
});
