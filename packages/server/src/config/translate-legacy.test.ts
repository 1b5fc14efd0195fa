import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from './config.ts';
import { settingsFromFile } from './config-file.ts';
import { addEnvironment } from './environment.ts';
import { flags } from './flag-table.ts';
import { helpText } from './help.ts';
import { legacyFlags } from './legacy-flags.ts';
import { readLogConfig } from './log-config.ts';
import { emptySettings, parseArguments, type RawSettings } from './parse.ts';

const effectOf = (settings: RawSettings) => [readLogConfig(settings), makeConfig(settings)];
const flagsIn = (line: string) => line.split(' ').filter(Boolean);
const fromFlags = (line: string) => parseArguments(flagsIn(line).map((flag) => `--${flag}`));
const warningsOf = ({ warnings }: RawSettings) => warnings.filter(({ fields }) => fields?.setting !== undefined);

/** Returns `name=value` as a flag, as a variable and as a key of the file. */
function inAllForms(setting: string): [RawSettings, RawSettings, RawSettings] {
  const [name = '', value = ''] = setting.split(/=(.*)/);
  const variables = emptySettings();
  addEnvironment(variables, { [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`]: value });
  const file = { [name.replace('catchup', 'catch-up')]: name === 'log-output' ? [value] : value };
  return [fromFlags(setting), variables, settingsFromFile(file)];
}

test('an old flag, variable or key has the effect of its successor, and gets one warning', () => {
  for (const [old, current] of [
    ['experimental-initial-corrupt-check=true', 'feature-gates=InitialCorruptCheck=true'],
    ['experimental-compact-hash-check-enabled=true', 'feature-gates=CompactHashCheck=true'],
    ['experimental-stop-grpc-service-on-defrag=true', 'feature-gates=StopGRPCServiceOnDefrag=true'],
    ['experimental-txn-mode-write-with-shared-buffer=false', 'feature-gates=TxnModeWriteWithSharedBuffer=false'],
    ['experimental-watch-progress-notify-interval=5s', 'watch-progress-notify-interval=5s'],
    ['experimental-snapshot-catchup-entries=7', 'snapshot-catchup-entries=7'],
    ['experimental-peer-skip-client-san-verification=true', 'peer-skip-client-san-verification'],
    ['log-output=stdout', 'log-outputs=stdout'],
    ['debug=true', 'log-level=debug'],
    ['debug=false', ''],
    ['logger=capnslog', ''],
    ['log-package-levels=etcdserver=DEBUG', ''],
    ['enable-v2=false', ''],
    ['proxy=off', ''],
    ['proxy-dial-timeout=1000', ''],
  ] as const) {
    for (const settings of inAllForms(old)) {
      assert.deepEqual(effectOf(settings), effectOf(fromFlags(current)), old);
      assert.equal(warningsOf(settings).length, 1, old);
    }
  }
});

test('old flags combine with current ones, which take precedence', () => {
  for (const [old, current] of [
    ['corrupt-check-time=2s experimental-corrupt-check-time=1s', 'corrupt-check-time=2s'],
    ['feature-gates=InitialCorruptCheck=false experimental-initial-corrupt-check', ''],
    [
      'experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist feature-gates=AllBeta=false',
      'feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true,AllBeta=false',
    ],
    ['v2-deprecation=not-yet discovery-fallback=proxy discovery= experimental-enable-v2v3=', ''],
    ['auto-compaction-mode= auto-compaction-retention=1', 'auto-compaction-retention=0'],
  ] as const) {
    assert.deepEqual(effectOf(fromFlags(old)), effectOf(fromFlags(current)), old);
  }
});

test('a renamed flag accepts the values of its successor, and the help does not list it', () => {
  for (const { name, kind, effect } of legacyFlags) {
    if (effect.type === 'renamed') assert.equal(flags.find((flag) => flag.name === effect.name)?.kind, kind, name);
  }
  assert.doesNotMatch(helpText(), /--experimental-/);
});

test('a setting that asks for etcd v2 is refused or ignored with the reason', () => {
  for (const [flag, ...others] of ['proxy=on', 'proxy=readonly', 'discovery=http://127.0.0.1:1/token'].map(
    inAllForms,
  )) {
    assert.throws(() => makeConfig(flag), /is not supported: Quorate has no v2/);
    for (const settings of others) assert.match(makeConfig(settings).initialClusterProblem, /Quorate has no v2/);
  }
  for (const [flag, ...others] of ['enable-v2=true', 'experimental-enable-v2v3=/v2'].map(inAllForms)) {
    assert.throws(() => makeConfig(flag), /is not supported: Quorate has no v2 API/);
    for (const settings of others) {
      makeConfig(settings);
      assert.match(String(warningsOf(settings)[0]?.fields?.effect), /no v2 API/);
    }
  }
});

test('an old variable or key with an invalid value only gets a warning, because etcd 3.7 starts with it', () => {
  const variables = emptySettings();
  addEnvironment(variables, { ETCD_DEBUG: 'verbose', ETCD_PROXY: 'http://127.0.0.1:1' });
  for (const settings of [variables, settingsFromFile({ debug: 'verbose', proxy: 'maybe' })]) {
    assert.deepEqual(effectOf(settings), effectOf(emptySettings()));
    assert.deepEqual(
      settings.notes.map(({ level }) => level),
      ['warn', 'warn'],
    );
  }
});
