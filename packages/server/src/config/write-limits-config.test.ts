import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from './config.ts';
import { parseArguments } from './parse.ts';
import { writeLimitsMax } from './write-limits-config.ts';

const limitsOf = (text: string) => makeConfig(parseArguments([`--write-limits=${text}`])).writeLimits;

test('--write-limits has limits for prefixes and users, which only warn by default', () => {
  assert.equal(limitsOf(''), undefined);
  assert.deepEqual(limitsOf('name=a prefix=é=%2c%FF bytes=1.5KiB,\n name=b  user=j%20o keys=0 mode=enforce,'), [
    {
      name: 'a',
      scope: { prefix: Uint8Array.of(0xc3, 0xa9, 0x3d, 0x2c, 0xff) },
      mode: 'warn',
      max: { bytes: 1536, keys: Infinity, 'writes-per-second': Infinity },
    },
    {
      name: 'b',
      scope: { user: 'j o' },
      mode: 'enforce',
      max: { bytes: Infinity, keys: 0, 'writes-per-second': Infinity },
    },
  ]);
});

test('a repeated flag adds its limits', () => {
  const args = ['a', 'b'].map((name) => `--write-limits=name=${name} prefix=${name} keys=1`);
  assert.deepEqual(
    makeConfig(parseArguments(args)).writeLimits?.map(({ name }) => name),
    ['a', 'b'],
  );
});

test('a member with a wrong limit does not start, and the message names the mistake', () => {
  const many = Array.from({ length: writeLimitsMax + 1 }, (_, i) => `name=n${i} prefix=a keys=1`);
  assert.equal(limitsOf(many.slice(1).join())?.length, writeLimitsMax);
  const cases: [string, RegExp][] = [
    ['prefix=a keys=1', /"prefix=a keys=1": name must have/],
    ['name=a"b prefix=a keys=1', /name must have/],
    ['name=a keys=1', /either user or prefix/],
    ['name=a user=u prefix=a keys=1', /either user or prefix/],
    ['name=a user= keys=1', /user must not be empty/],
    ['name=a prefix=a', /at least one of bytes, keys, writes-per-second/],
    ['name=a prefix=a key=1', /"key=1" is not FIELD=VALUE/],
    ['name=a prefix=a b keys=1', /"b" is not FIELD=VALUE/],
    ['name=a prefix=5% keys=1', /two hexadecimal digits/],
    ['name=a prefix="a" keys=1', /no quotation marks/],
    ['name=a prefix=a keys=-1', /keys must be a whole number/],
    ['name=a prefix=a writes-per-second=0.5', /writes-per-second must be a whole number/],
    ['name=a prefix=a bytes=lots', /bytes must be a size/],
    ['name=a prefix=a bytes=99999999TB', /bytes must be a size/],
    ['name=a prefix=a keys=1 mode=on', /mode must be warn or enforce/],
    ['name=a prefix=a keys=1 name=b prefix=b keys=1', /name occurs twice/],
    ['name=a prefix=a keys=1,name=a prefix=b keys=1', /two limits have the name a/],
    [many.join(), /more than 256 limits/],
  ];
  for (const [text, message] of cases) assert.throws(() => limitsOf(text), { message }, text);
});
