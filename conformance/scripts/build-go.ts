// Builds the reference programs (etcd, etcdctl, etcdutl, bbolt, filecheck, h2spec) into conformance/.bin/, in the
// versions of conformance/go/go.mod. Arguments choose programs by name. A binary is up to date when it is newer than
// go.mod, go.sum and its local sources; --force builds it again. A name such as etcd-3.5.21 builds that release.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

interface Program {
  readonly name: string;
  readonly package: string;
  readonly module?: string;
  readonly test?: boolean;
  readonly tags?: string;
  readonly versionsOf?: string;
  readonly release?: string;
}

const programs: readonly Program[] = [
  { name: 'etcd37', package: 'go.etcd.io/etcd/server/v3' },
  { name: 'etcdctl37', package: 'go.etcd.io/etcd/etcdctl/v3' },
  { name: 'etcdutl37', package: 'go.etcd.io/etcd/etcdutl/v3' },
  { name: 'etcd35', module: 'etcd35', package: 'go.etcd.io/etcd/server/v3' },
  { name: 'bbolt', package: 'go.etcd.io/bbolt/cmd/bbolt' },
  { name: 'filecheck', package: './filecheck' },
  { name: 'h2spec', package: 'github.com/summerwind/h2spec/cmd/h2spec' },
];

/**
 * These programs are built only by name: for the suites `clients`, `guards`, `upstream` and `robustness`, and for
 * benchmarks. With `test` the tests of a package are built. With `versionsOf` a package is built with the dependencies
 * of another module.
 */
const optionalPrograms: readonly Program[] = [
  { name: 'etcd36', module: 'etcd36', package: 'go.etcd.io/etcd/server/v3' },
  { name: 'etcd38', module: 'etcd38', package: 'go.etcd.io/etcd/server/v3' },
  { name: 'benchmark', module: 'benchmark', package: 'go.etcd.io/etcd/v3/tools/benchmark' },
  { name: 'e2e.test', module: 'upstream', package: 'go.etcd.io/etcd/tests/v3/e2e', test: true, tags: 'e2e' },
  { name: 'common.test', module: 'upstream', package: 'go.etcd.io/etcd/tests/v3/common', test: true, tags: 'e2e' },
  { name: 'robustness.test', module: 'upstream', package: 'go.etcd.io/etcd/tests/v3/robustness', test: true },
  { name: 'hashicorp', module: 'hashicorp', package: './' },
  { name: 'slowdisk', module: 'slowdisk', package: './' },
  { name: 'busyclient', package: './busyclient' },
  { name: 'clientcheck', package: './clientcheck' },
  { name: 'clientcheck35', package: './clientcheck', versionsOf: 'etcd35', tags: 'client35' },
  { name: 'watcher', package: './watcher' },
  { name: 'resolver', package: './resolver' },
  { name: 'clientload', package: './clientload' },
  { name: 'kubeload', package: './kubeload' },
  { name: 'faultload', package: './faultload' },
  { name: 'honestclient', package: './honestclient' },
  { name: 'twinload', package: './twinload' },
  { name: 'raftbench', package: './raftbench' },
  { name: 'raft.test', package: 'go.etcd.io/raft/v3', test: true },
  { name: 'quorum.test', package: 'go.etcd.io/raft/v3/quorum', test: true },
];

const root = fileURLToPath(new URL('..', import.meta.url));
const moduleDir = join(root, 'go');
const binDir = join(root, '.bin');

function modifiedAt(path: string) {
  return statSync(path).mtimeMs;
}

/** Returns the program for a name such as `etcd-3.5.21`. Releases before 3.5 are not in this Go module. */
function releaseOf(name: string): Program[] {
  const release = /^etcd-(3\..+)$/.exec(name)?.[1];
  return release === undefined ? [] : [{ name, release, package: 'go.etcd.io/etcd/server/v3' }];
}

function moduleDirOf(program: Program) {
  return join(moduleDir, program.module ?? '.');
}

function sourcesOf(program: Program) {
  if (program.release !== undefined) return [];
  const own = program.package.startsWith('./') ? join(moduleDirOf(program), program.package) : undefined;
  const files = own === undefined ? [] : readdirSync(own).map((name) => join(own, name));
  const versionsDir = join(moduleDirOf(program), program.versionsOf ?? '.');
  return [join(versionsDir, 'go.mod'), join(versionsDir, 'go.sum'), ...files];
}

function isUpToDate(program: Program) {
  const path = join(binDir, program.name);
  if (!existsSync(path)) return false;
  const built = modifiedAt(path);
  return sourcesOf(program).every((source) => built >= modifiedAt(source));
}

function build(program: Program, cwd = moduleDirOf(program), mode = 'readonly') {
  const target = join(binDir, program.name);
  // The build writes to a file of its own and renames it, so that an interrupted build never looks up to date.
  const partial = `${target}.${process.pid}.part`;
  const command = program.test ? ['test', '-c', '-vet=off'] : ['build'];
  if (program.tags !== undefined) command.push(`-tags=${program.tags}`);
  if (program.versionsOf !== undefined) command.push(`-modfile=${join(program.versionsOf, 'go.mod')}`);
  const run = spawnSync('go', [...command, '-trimpath', '-o', partial, program.package], {
    cwd,
    stdio: 'inherit',
    env: { ...process.env, CGO_ENABLED: '0', GOFLAGS: `-mod=${mode} -buildvcs=false` },
  });
  if (run.status !== 0) return false;
  renameSync(partial, target);
  return true;
}

/** Builds a release in a temporary module. Go's checksum database verifies the downloads, so no go.sum is needed. */
function buildRelease(program: Program) {
  const directory = mkdtempSync(join(tmpdir(), `${program.name}-`));
  writeFileSync(join(directory, 'go.mod'), `module release\nrequire ${program.package} v${program.release}\n`);
  const isBuilt = build(program, directory, 'mod');
  rmSync(directory, { recursive: true });
  return isBuilt;
}

function main() {
  const force = process.argv.includes('--force');
  const names = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
  const known = [...programs, ...optionalPrograms, ...names.flatMap(releaseOf)];
  const selected = names.length === 0 ? programs : known.filter(({ name }) => names.includes(name));
  const stale = selected.filter((program) => force || !isUpToDate(program));
  if (stale.length === 0) {
    console.log('conformance/.bin is up to date');
    return 0;
  }
  const version = spawnSync('go', ['version'], { encoding: 'utf8' });
  if (version.status !== 0) {
    console.error(
      `Go is missing: install Go 1.27 or later (https://go.dev/dl/) to build ${stale.map((p) => p.name).join(', ')}. ` +
        'Suites that need them are skipped until then.',
    );
    return 1;
  }
  mkdirSync(binDir, { recursive: true });
  let failed = 0;
  for (const program of stale) {
    const began = Date.now();
    const isBuilt = program.release === undefined ? build(program) : buildRelease(program);
    if (isBuilt) console.log(`built ${program.name} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
    else failed++;
  }
  return failed === 0 ? 0 : 1;
}

process.exitCode = main();
