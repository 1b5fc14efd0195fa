import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '@quorate/base';
import { scratchDir } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { type AuthCase, enabledCases, logins, setupCases } from './auth-cases.ts';
import { runDirectoryPart } from './auth-directory.ts';
import { AuthGenerator, authSetUp, LEASES, ROLES, USERS } from './auth-generator.ts';
import { canonicalMessage } from './canonical.ts';
import type { Connection } from './connection.ts';
import type { GeneratedCall } from './generator.ts';
import { runPart, type ServerPair, type ServerRole } from './pair.ts';
import { ALL_KEYS } from './requests.ts';

const STEPS = 1500;
const QUICK_STEPS = 400;
const WAIT_MS = 10_000;

interface Call extends GeneratedCall {
  /** Tells whether the reference must succeed. */
  readonly expectOk?: boolean | undefined;
}

/** Makes random changes of users and roles, and random requests with changing identities. */
class AuthClient extends AuthGenerator {
  private readonly pair: ServerPair;
  /** The tokens of both servers, by user name. */
  private readonly tokens = new Map<string, Record<ServerRole, string>>();
  private readonly seed: number;
  private readonly usesJwts: boolean;

  constructor(pair: ServerPair, seed: number, usesJwts = false) {
    super(new SeededRandom(seed + 5));
    this.pair = pair;
    this.seed = seed;
    this.usesJwts = usesJwts;
  }

  private async call(call: Call, identity: string, name = this.nameOf(`as ${identity}`)): Promise<void> {
    const { ok } = await this.pair.unary(name, call.method, call.request, {
      masked: call.masked ?? [],
      metadataOf: (serverRole) => this.metadataOf(identity, serverRole),
      expectOk: call.expectOk,
    });
    // Only etcd still accepts a JWT after a new password or the deletion of its user (docs/differences.md).
    if (ok && this.usesJwts && ['Auth.UserChangePassword', 'Auth.UserDelete'].includes(call.method))
      this.tokens.delete(String(call.request.name));
  }

  private nameOf(what: string): string {
    return `seed ${this.seed} step ${this.step} ${what}`;
  }

  private metadataOf(identity: string, serverRole: ServerRole): Record<string, string> {
    if (identity === 'anonymous') return {};
    if (identity === 'forged') return { token: 'abcdefghijklmnop.3' };
    const token = this.tokens.get(identity)?.[serverRole];
    return token === undefined ? {} : { token };
  }

  /** Compares the first message of a stream, or its end. */
  private async compareStream(call: Call, identity: string, name: string): Promise<void> {
    const results = await this.pair.both(async (connection, serverRole) => {
      const stream = connection.duplex(call.method, { metadata: this.metadataOf(identity, serverRole) });
      stream.send(call.request);
      // Go handles the request of a server stream only after the client has closed its side.
      if (/RangeStream|Snapshot/.test(call.method)) stream.halfClose();
      await stream.until(() => stream.received.length > 0 || stream.end !== undefined, WAIT_MS);
      stream.cancel();
      return {
        hasMessage: stream.received.length > 0,
        text: canonicalMessage(stream.received[0] ?? stream.end ?? 'none'),
      };
    });
    const { reference, underTest } = results;
    if (call.expectOk !== undefined && call.expectOk !== reference.hasMessage) {
      this.pair.require(name, false, `unexpected result of the reference: ${reference.text}`);
    } else this.pair.check(name, reference.text, underTest.text, canonicalMessage(call.request));
  }

  /** Sends the tokens of one server to both servers. */
  async useTokensOf(serverRole: ServerRole): Promise<void> {
    const own = new Map(this.tokens);
    for (const [name, tokens] of own) {
      this.tokens.set(name, { reference: tokens[serverRole], underTest: tokens[serverRole] });
      const call = { method: 'Cluster.MemberList', request: {}, masked: ['members'], expectOk: true };
      await this.call(call, name, `the token of ${name} by the ${serverRole}`);
    }
    for (const [name, tokens] of own) this.tokens.set(name, tokens);
  }

  async send(authCase: Omit<AuthCase, 'ok'> & { readonly ok?: boolean }): Promise<void> {
    const { as, name, method, request, ok, masked = [], isStream } = authCase;
    const call = { method, request, masked, expectOk: ok };
    if (isStream) await this.compareStream(call, as, `${as}: ${name}`);
    else await this.call(call, as, `${as}: ${name}`);
  }

  async authenticate(name: string, password: string): Promise<void> {
    const request = { name, password };
    const results = await this.pair.both((connection) => connection.unary('Auth.Authenticate', request));
    this.pair.checkResults(`seed ${this.seed} step ${this.step}: authenticate`, 'Auth.Authenticate', request, results, [
      'token',
    ]);
    const { reference, underTest } = results;
    if (reference.ok && underTest.ok) {
      this.tokens.set(name, {
        reference: String(reference.message.token),
        underTest: String(underTest.message.token),
      });
    }
  }

  /** Compares only the first response of a stream, or the error. */
  private async compareFirst(what: string, identity: string, { method, request }: Call, context: string) {
    const readFirst = async (connection: Connection, serverRole: ServerRole) => {
      const call = connection.duplex(method, { metadata: this.metadataOf(identity, serverRole) });
      call.send(request);
      await call.until(() => call.received.length > 0, WAIT_MS);
      call.cancel();
      return canonicalMessage(call.received[0] ?? call.end ?? 'no response');
    };
    await this.pair.compare(`seed ${this.seed} step ${this.step}: ${what} as ${identity}`, readFirst, context);
  }

  private watch(identity: string): Promise<void> {
    const request = { create_request: { ...this.interval(), prev_kv: true } };
    return this.compareFirst('watch', identity, { method: 'Watch.Watch', request }, canonicalMessage(request));
  }

  private keepAlive(identity: string): Promise<void> {
    const request = { ID: this.pick(LEASES) };
    return this.compareFirst(
      'keep-alive',
      identity,
      { method: 'Lease.LeaseKeepAlive', request },
      `lease ${request.ID}`,
    );
  }

  async setUp(): Promise<void> {
    for (const call of [...authSetUp, { method: 'Auth.AuthEnable', request: {} }]) await this.call(call, 'anonymous');
    await this.authenticate('root', 'rootpw');
    for (const name of USERS) await this.authenticate(name, 'pw');
  }

  async run(steps: number): Promise<void> {
    for (this.step = 0; this.step < steps; this.step++) {
      const form = this.below(100);
      const identity = this.pick(['anonymous', 'forged', 'root', 'root', ...USERS, ...USERS]);
      if (form < 14) {
        await this.call(this.drawAdministration(), this.chance(85) ? 'root' : identity);
      } else if (form < 20) {
        const name = this.pick([...USERS, 'root', 'unknown', '']);
        const wrong = this.chance(20);
        await this.authenticate(name, wrong ? 'wrong' : name === 'root' ? 'rootpw' : 'pw');
        // The root user needs a valid token; outdated tokens of the other users are part of the test.
      } else if (form < 24) {
        await this.watch(identity === 'forged' ? 'anonymous' : identity);
      } else if (form < 26) {
        await this.keepAlive(identity === 'forged' ? 'anonymous' : identity);
      } else {
        await this.call(this.drawRequest(), identity);
      }
      if (this.step % 25 === 0) await this.authenticate('root', 'rootpw');
    }
  }

  async compareAll(): Promise<void> {
    await this.authenticate('root', 'rootpw');
    for (const method of ['Auth.AuthStatus', 'Auth.UserList', 'Auth.RoleList']) {
      await this.call({ method, request: {} }, 'root');
    }
    for (const name of [...USERS, 'root']) await this.call({ method: 'Auth.UserGet', request: { name } }, 'root');
    for (const role of ROLES) await this.call({ method: 'Auth.RoleGet', request: { role } }, 'root');
    await this.call({ method: 'KV.Range', request: ALL_KEYS }, 'root');
  }
}

async function setUpRules(pair: ServerPair, seed: number, usesJwts = false): Promise<AuthClient> {
  const client = new AuthClient(pair, seed, usesJwts);
  for (const authCase of setupCases) await client.send(authCase);
  for (const [name, password] of logins) await client.authenticate(name, password);
  return client;
}

/** Runs all rules in order. */
async function authRules(pair: ServerPair, seed: number): Promise<void> {
  const client = await setUpRules(pair, seed);
  for (const authCase of enabledCases) await client.send(authCase);
}

async function randomAuth(pair: ServerPair, seed: number, steps: number): Promise<void> {
  const client = new AuthClient(pair, seed);
  await client.setUp();
  await client.run(steps);
  await client.compareAll();
  // Users and roles survive a restart. Simple tokens do not, unless the member replays their log entries, so a
  // defragmentation first commits the database.
  await client.send({ as: 'root', name: 'defragment', method: 'Maintenance.Defragment', request: {}, ok: true });
  await pair.restart('kill');
  await client.run(5);
  await client.compareAll();
}

/** JWTs contain the auth revision, so any change makes them outdated. */
async function jwtAuth(pair: ServerPair, seed: number): Promise<void> {
  const client = new AuthClient(pair, seed + 1, true);
  await client.setUp();
  await client.run(250);
  await client.compareAll();
}

/** Runs the rules with JWTs, and uses tokens of one server on the other. */
async function jwtRules(pair: ServerPair, seed: number): Promise<void> {
  const client = await setUpRules(pair, seed, true);
  await client.useTokensOf('reference');
  await client.useTokensOf('underTest');
  // The expected results are those with simple tokens.
  for (const { ok: _ok, ...authCase } of enabledCases) await client.send(authCase);
}

/** Runs the rules on servers that cannot issue tokens. */
async function noTokens(pair: ServerPair, seed: number): Promise<void> {
  const client = await setUpRules(pair, seed);
  for (const { ok: _ok, ...authCase } of enabledCases.filter(({ as }) => as !== 'root')) await client.send(authCase);
}

interface KeyFiles {
  readonly publicKey: string;
  readonly privateKey: string;
}

const signMethods = ['RS256', 'PS384', 'ES256', 'ES512', 'EdDSA', 'HS256'] as const;

function writeKeys(directory: string, method: (typeof signMethods)[number]): KeyFiles {
  const files = { publicKey: join(directory, `${method}.pub`), privateKey: join(directory, `${method}.key`) };
  const { publicKey, privateKey } = keyTexts(method);
  writeFileSync(files.publicKey, publicKey);
  writeFileSync(files.privateKey, privateKey);
  return files;
}

function keyTexts(method: (typeof signMethods)[number]): { publicKey: string; privateKey: string } {
  if (method === 'HS256') return { publicKey: '', privateKey: 'a secret that both servers know' };
  const { publicKey, privateKey } = keyPair(method);
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

function keyPair(method: (typeof signMethods)[number]): Record<'publicKey' | 'privateKey', KeyObject> {
  switch (method) {
    case 'ES256':
      return generateKeyPairSync('ec', { namedCurve: 'P-256' });
    case 'ES512':
      return generateKeyPairSync('ec', { namedCurve: 'P-521' });
    case 'EdDSA':
      return generateKeyPairSync('ed25519');
    default:
      return generateKeyPairSync('rsa', { modulusLength: 2048 });
  }
}

export async function runAuthSuite(options: Options, report: Report): Promise<void> {
  const directory = scratchDir('auth');
  const part = (name: string, flags: readonly string[], body: (pair: ServerPair, seed: number) => Promise<void>) =>
    runPart(name, options, report, directory, ['--bcrypt-cost=4', ...flags], (pair) => body(pair, options.seed));
  await part('auth rules', [], authRules);
  await part('auth simple', [], (pair, seed) => randomAuth(pair, seed, options.quick ? QUICK_STEPS : STEPS));
  const jwtFlag = (method: (typeof signMethods)[number]) => {
    const { publicKey, privateKey } = writeKeys(directory, method);
    const pub = method === 'HS256' ? '' : `pub-key=${publicKey},`;
    return `--auth-token=jwt,${pub}priv-key=${privateKey},sign-method=${method},ttl=10m`;
  };
  await part('auth jwt', [jwtFlag('RS256')], jwtAuth);
  for (const method of options.quick ? (['ES256'] as const) : signMethods)
    await part(`auth jwt ${method}`, [jwtFlag(method)], jwtRules);
  const verifying = `--auth-token=jwt,pub-key=${writeKeys(directory, 'RS256').publicKey},sign-method=RS256`;
  await part('auth verify only', [verifying], noTokens);
  await part('auth without tokens', ['--auth-token='], noTokens);
  for (const kind of ['etcd34', 'etcd37'] as const) await runDirectoryPart(kind, options, report, directory);
}
