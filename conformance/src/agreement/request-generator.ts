import type { Random } from '@quorate/base';
import { AuthGenerator, ROLES, USERS } from '../grpc/auth-generator.ts';
import { type GeneratedCall, Generator } from '../grpc/generator.ts';
import { bytes, OPEN_END, opDelete, opRange, range } from '../grpc/requests.ts';
import type { Message } from '../grpc/services.ts';
import { RandomChoices } from '../support/random-choices.ts';
import type { ClusterSettings } from './checked-cluster.ts';
import { encodeRequest, encodings } from './encodings.ts';
import type { View } from './member-state.ts';
import { ADMIN, AlarmAction, AlarmType, DowngradeAction, nested, PASSWORD, type Request } from './request.ts';

/** The state in which the generator keeps a cluster for most of the time. */
export interface Condition extends Pick<ClusterSettings, 'isAuthEnabled' | 'smallQuota'> {
  readonly name: string;
  readonly hasNoSpace?: true;
}

interface Draft extends GeneratedCall {
  readonly user?: string;
  /** The unusual property of the request. */
  readonly trait?: string;
}

const ODD_TEXTS: Readonly<Record<string, Buffer>> = {
  empty: bytes(''),
  'not UTF-8': bytes('j\xfcrgen'),
  'with a surrogate': bytes('\xed\xa0\x80'),
  'with a zero byte': bytes('u1\0'),
  'with a byte order mark': Buffer.from('\ufeffu1'),
  'of 73 bytes': bytes('x'.repeat(73)),
  // A key of bbolt has at most 32,768 bytes.
  'of 40,000 bytes': bytes('x'.repeat(40_000)),
};
/** The bcrypt hash of `other` with the cost 4, in the form in which etcd's log has it. */
const HASHED_PASSWORD = btoa('$2a$04$abcdefghijklmnopqrstuu0HtfOlPbTiymk5tcV.3TsFPDd3SYZqu');
const DEPTHS = [10, 48, 49, 50, 51, 100, 127, 128, 129, 300];
const ODD_ENUMS = [3, 7, -1, 2 ** 31 - 1];
const ODD_URLS = ['', 'no url', 'http://127.0.0.1', 'ftp://127.0.0.1:1', 'http://127.0.0.1:1/path'];
const SORT_TARGET_MAX = 4;
const UNKNOWN_MEMBER = '4711';
/** etcd accepts requests of 1.5 MiB, and gRPC accepts 512 KiB more. */
const REQUEST_BYTES_MAX = 1.5 * 1024 * 1024;

/** The check for overlapping operations in a transaction ignores a delete with an open end. */
export const OPEN_DELETE = 'open delete';

/** Returns the traits of a message and of all messages in it. */
function traitsOf(message: Message): string[] {
  const { key, range_end: end } = message as { key?: Buffer; range_end?: Buffer };
  const isInverted = end?.some(Boolean) && (key?.compare(end) ?? -1) >= 0;
  const own = {
    nested: message.request_txn !== undefined,
    lease: message.request_put !== undefined && ((message.request_put as Message).lease ?? '0') !== '0',
    prev_kv: message.prev_kv === true,
    revision: message.request_range !== undefined && ((message.request_range as Message).revision ?? 0) !== 0,
    'empty range': message.permType !== undefined && (isInverted || key?.length === 0),
    [OPEN_DELETE]: (message.request_delete_range as { range_end?: Buffer } | undefined)?.range_end?.equals(OPEN_END),
    'odd sort': Number(message.sort_target) > SORT_TARGET_MAX,
    no_password: message.no_password === true,
  };
  const inner = Object.values(message)
    .flat()
    .filter((value): value is Message => typeof value === 'object' && !(value instanceof Uint8Array));
  return [...Object.keys(own).filter((name) => own[name as keyof typeof own]), ...inner.flatMap(traitsOf)];
}

/** Mixes the requests of the suites `grpc` and `auth` with requests that these suites do not send. */
export class RequestGenerator extends RandomChoices {
  private readonly keyValues: Generator;
  private readonly auth: AuthGenerator;
  private readonly condition: Condition;
  private readonly spareUrls: readonly string[];

  constructor(random: Random, condition: Condition, spareUrls: readonly string[]) {
    super(random);
    this.keyValues = new Generator(random);
    this.auth = new AuthGenerator(random);
    this.condition = condition;
    this.spareUrls = spareUrls;
  }

  next(view: View): Request {
    this.keyValues.view.revision = view.revision;
    this.keyValues.view.compactRevision = view.compactRevision;
    this.auth.step++;
    const { method, request: message, trait, user = this.user(85) } = this.restoreCondition(view) ?? this.draw(view);
    // Without its role, the user of the suite could not read the state after an AuthEnable.
    if (method === 'Auth.RoleDelete' && message.role === 'root' && !view.isAuthEnabled) return this.next(view);
    const encoding = this.chance(30) ? this.pick(encodings) : undefined;
    const plain = encodeRequest(method, message);
    const encoded = encoding === undefined ? plain : encodeRequest(method, message, { encoding, choices: this });
    const traits = [
      method,
      ...new Set([trait, ...traitsOf(message)]),
      view.isAuthEnabled && user !== ADMIN ? 'not as root' : undefined,
      ...new Set(view.alarms.map(({ alarm }) => (alarm === AlarmType.noSpace ? 'NOSPACE' : 'another alarm'))),
      encoded.equals(plain) ? undefined : encoding,
    ].filter((name) => name !== undefined);
    return { method, message, bytes: encoded, user, traits };
  }

  private user(adminPercent: number): string {
    return this.chance(adminPercent) ? ADMIN : this.pick(['anonymous', 'forged', ...USERS, ...USERS, ...USERS]);
  }

  private restoreCondition({ isAuthEnabled, alarms, members }: View): Draft | undefined {
    const { condition } = this;
    if (!this.chance(25)) return undefined;
    const alarmCall = (request: Message): Draft => ({ method: 'Maintenance.Alarm', request, user: ADMIN });
    const unwanted = alarms.find(({ alarm }) => !(condition.hasNoSpace && alarm === AlarmType.noSpace));
    if (unwanted !== undefined) return alarmCall({ ...unwanted, action: AlarmAction.deactivate });
    if (condition.hasNoSpace && alarms.length === 0) {
      return alarmCall({ action: AlarmAction.activate, memberID: UNKNOWN_MEMBER, alarm: AlarmType.noSpace });
    }
    // The version of an unstarted member is unknown. The server then refuses and reports more, which can hide faults.
    const unstarted = members.find(({ name }) => name === '');
    if (unstarted !== undefined && this.chance(15)) {
      return { method: 'Cluster.MemberRemove', request: { ID: unstarted.ID }, user: ADMIN };
    }
    if (isAuthEnabled !== condition.isAuthEnabled && this.chance(50)) {
      return { method: isAuthEnabled ? 'Auth.AuthDisable' : 'Auth.AuthEnable', request: {}, user: ADMIN };
    }
    if (condition.smallQuota === undefined) return undefined;
    return { method: 'KV.Put', request: { key: bytes('filler'), value: Buffer.alloc(8192, 'x') }, user: ADMIN };
  }

  private draw(view: View): Draft {
    const form = this.below(100);
    if (form < 42) return { ...this.keyValues.write(), user: this.user(70) };
    if (form < 45) return this.keyValues.read();
    if (form < 70) return { ...this.auth.drawRequest(), user: this.user(10) };
    if (form < 80) return this.auth.drawAdministration();
    if (form < 84) {
      const request = { name: this.pick(USERS), password: this.chance(85) ? PASSWORD : 'wrong' };
      return { method: 'Auth.Authenticate', request, user: 'anonymous' };
    }
    if (form < 90) return { ...this.oddTxn(view), user: this.user(70) };
    if (form < 94) return this.oddAuth();
    if (form < 97) return this.oddMaintenance(view);
    return this.membership(view);
  }

  private oddTxn({ revision, compactRevision }: View): Draft {
    const put = { request_put: { key: this.auth.interval().key, value: bytes(`w${this.auth.step}`) } };
    const txn = (trait: string, request: Message): Draft => ({ method: 'KV.Txn', request, trait });
    const form = this.below(100);
    if (form < 20) return txn('deep', nested(put, this.pick(DEPTHS)));
    if (form < 25)
      return txn('many operations', { success: [put], failure: Array(this.pick([128, 129])).fill(opRange('a')) });
    if (form < 27) {
      // The branch with the value does not run, so that the comparisons stay fast.
      const value = Buffer.alloc(REQUEST_BYTES_MAX + 20 - this.below(120));
      return txn('huge', { success: [put], failure: [{ request_put: { key: bytes('a'), value } }] });
    }
    const atRevision = this.pick([1, compactRevision - 1, compactRevision, revision, revision + 1, 2 ** 53, -1]);
    const [trait, other] = this.pick<[string, Message]>([
      ['old or future read', opRange('a', 'c', { revision: atRevision })],
      ['old or future read', opRange('a', '', { revision: atRevision, count_only: true })],
      ['odd sort', opRange('a', 'z', { [this.pick(['sort_order', 'sort_target'])]: this.pick(ODD_ENUMS) })],
      ['overlap', { request_delete_range: { ...range('a', '\0'), prev_kv: this.chance(50) } }],
      ['overlap', this.chance(50) ? put : opDelete('a', 'z')],
      ['ignore_value', { request_put: { key: bytes(this.pick(['missing', 'aa'])), ignore_value: true } }],
    ]);
    const second = this.chance(30) ? { request_txn: nested(other, 1) } : other;
    return txn(trait, { success: this.chance(50) ? [put, second] : [second, put] });
  }

  private oddAuth(): Draft {
    const [oddness, text] = this.pick(Object.entries(ODD_TEXTS));
    const name = this.pick(USERS);
    const withName = (method: string, request: Message): Draft => ({ method, request, trait: `name ${oddness}` });
    const passwordMethod = this.pick(['Auth.UserAdd', 'Auth.UserChangePassword', 'Auth.Authenticate']);
    const hashedPassword = this.pick([HASHED_PASSWORD, btoa('no hash'), 'no base64!']);
    const grant = (trait: string, perm: Message | undefined): Draft => ({
      method: 'Auth.RoleGrantPermission',
      request: { name: this.pick(ROLES), perm },
      trait,
    });
    return this.pick<Draft>([
      withName('Auth.UserAdd', { name: text, password: PASSWORD }),
      withName('Auth.RoleAdd', { name: text }),
      withName(this.pick(['Auth.UserGet', 'Auth.UserDelete', passwordMethod]), { name: text, password: PASSWORD }),
      withName(this.pick(['Auth.RoleGet', 'Auth.RoleDelete']), { role: text }),
      withName(this.pick(['Auth.UserGrantRole', 'Auth.UserRevokeRole']), { user: name, name, role: text }),
      { method: passwordMethod, request: { name, password: text }, trait: `password ${oddness}` },
      { method: passwordMethod, request: { name, hashedPassword }, trait: 'hashedPassword' },
      grant('odd permission type', { ...this.auth.interval(), permType: this.pick(ODD_ENUMS) }),
      grant('bad grant', this.pick([undefined, {}, range('', '\0', { permType: 2 }), range('', 'c', { permType: 2 })])),
      { method: this.chance(70) ? 'Auth.AuthEnable' : 'Auth.AuthDisable', request: {} },
    ]);
  }

  private oddMaintenance({ members, revision }: View): Draft {
    const memberID = this.pick(['0', UNKNOWN_MEMBER, ...members.map(({ ID }) => ID)]);
    const alarm = (action: number, type: number): GeneratedCall => ({
      method: 'Maintenance.Alarm',
      request: { action, memberID, alarm: type },
    });
    const action = this.pick(Object.values(AlarmAction));
    // No key gets one of these leases, so an expiry changes no key.
    const lease = { ID: this.pick(['0', '900', '-9223372036854775808']), TTL: this.pick([0, -1, 1, 9_000_000_000]) };
    // A valid downgrade would change the cluster version, so it has its own case.
    const downgrade = this.pick([
      { action: DowngradeAction.enable, version: this.pick(['', 'x', '3.0', '3.9', '4.0']) },
      { action: this.pick([DowngradeAction.validate, DowngradeAction.cancel, 7]), version: `3.${3 + this.below(4)}` },
    ]);
    return this.pick<Draft>([
      alarm(action, this.pick([0, ...Object.values(AlarmType)])),
      { ...alarm(action, this.pick(ODD_ENUMS)), trait: 'odd alarm type' },
      { ...alarm(this.pick(ODD_ENUMS), AlarmType.noSpace), trait: 'odd action' },
      { method: 'Lease.LeaseGrant', request: lease, trait: 'odd lease' },
      { method: 'Lease.LeaseRevoke', request: lease, trait: 'odd lease' },
      // After a compaction at revision 0, HashKV would return the old result of that compaction.
      { method: 'KV.Compact', request: { revision: this.pick([-1, revision, '9223372036854775807']) } },
      { method: 'Maintenance.Downgrade', request: downgrade },
    ]);
  }

  /** Draws a request that neither removes nor moves a running member. */
  private membership({ members }: View): Draft {
    const unstarted = members.filter(({ name }) => name === '').map(({ ID }) => ID);
    const running = this.pick(members.filter(({ name }) => name !== ''));
    const ID = this.pick(['0', UNKNOWN_MEMBER, ...unstarted, ...unstarted]);
    const spare = this.pick(this.spareUrls);
    const peerURLs = this.chance(60)
      ? [spare]
      : this.pick([[], [this.pick(ODD_URLS)], [spare, spare], running.peerURLs]);
    return this.pick<Draft>([
      { method: 'Cluster.MemberAdd', request: { peerURLs, isLearner: this.chance(80) } },
      { method: 'Cluster.MemberRemove', request: { ID } },
      { method: 'Cluster.MemberUpdate', request: this.chance(70) ? { ID, peerURLs } : running },
      { method: 'Cluster.MemberPromote', request: { ID: this.chance(50) ? ID : running.ID } },
    ]);
  }
}
