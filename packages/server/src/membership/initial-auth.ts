import { type ErrorSymbol, encodeBase64, etcdserverpb } from '@quorate/api';
import { assert, CodedError, type Logger, utf8ToBytes } from '@quorate/base';
import { type AuthStore, type Cluster, rootName } from '@quorate/state-machine';
import type { Passwords } from '../auth/passwords.ts';
import { type Proposals, proposeRequest, RequestField } from '../replica/proposals.ts';
import type { EntryForm } from './versions/entry-form.ts';

const { AuthRoleAddRequest, AuthUserAddRequest, AuthUserGrantRoleRequest } = etcdserverpb;

export interface InitialAuthDeps {
  readonly logger: Logger;
  readonly auth: Pick<AuthStore, 'isEnabled' | 'records' | 'revision'>;
  readonly cluster: Pick<Cluster, 'members'>;
  readonly proposals: Proposals;
  readonly passwords: Pick<Passwords, 'hash' | 'isTooLong'>;
  /** Resolves when the member has applied all committed entries, or with an error. */
  readonly catchUp: () => Promise<ErrorSymbol | undefined>;
  readonly memberId: bigint;
  /** The flags of the members have given this member its id. So it was not added later. */
  readonly isFounder: boolean;
  /** Tells whether the data comes from a snapshot or another cluster. */
  readonly isRestored: () => boolean;
  readonly hasKeys: () => boolean;
  readonly rootPassword: () => Promise<string>;
}

/**
 * Enables authentication in a new cluster, with the entries of the usual commands (docs/spec/semantics.md).
 *
 * A member serves clients only after it has published its client URLs, and calls this function before it does. Each
 * step follows from the replicated state. Therefore all members can take the steps at once, and a restart continues
 * them.
 * @returns an error if the caller must try again
 * @throws CodedError config/start
 */
export async function enableInitialAuth(deps: InitialAuthDeps, form: EntryForm): Promise<ErrorSymbol | undefined> {
  const { logger, auth, cluster, proposals } = deps;
  const isNew = () => {
    const served = cluster.members.filter(({ clientUrls }) => clientUrls.length > 0).map(({ id }) => id);
    if (deps.isRestored()) return false;
    return served.length === 0 ? !deps.hasKeys() : deps.isFounder && !served.includes(deps.memberId);
  };
  for (let lastField = 0, failure: ErrorSymbol | undefined; !auth.isEnabled && isNew();) {
    // A member that joins an old cluster first applies the entries from the time when that cluster was new.
    const error = await deps.catchUp();
    if (error !== undefined) return error;
    if (auth.isEnabled || !isNew()) break;
    // Another founder lacks the flag, and its clients would be locked out.
    if (deps.hasKeys() || auth.revision > 1 + finishedSteps(auth))
      throw new CodedError(
        'config/start',
        'the other members have served clients without authentication, so this member cannot apply --initial-auth. Start it without that flag, and then run `quorate ctl user add root` and `quorate ctl auth enable`',
      );
    const [field, request] = await nextRequest(deps, form);
    // A step also fails if another member has taken it first.
    if (field === lastField && failure !== undefined) return failure;
    [lastField, failure] = [field, await proposeRequest(proposals, field, request)];
  }
  if (!auth.isEnabled && (await deps.catchUp()) === undefined && !auth.isEnabled) {
    logger.warn('authentication is off, because --initial-auth changes no cluster that has served before', {
      'started-members': cluster.members.flatMap(({ name, clientUrls }) => (clientUrls.length > 0 ? name : [])),
      advice: 'Run `quorate ctl user add root` and `quorate ctl auth enable`.',
    });
  }
  return undefined;
}

/** Each step raises the revision of users and roles by one. */
function finishedSteps({ records }: InitialAuthDeps['auth']): number {
  const user = records.user(rootName);
  return [user, records.role(rootName), user?.roles.includes(rootName)].filter(Boolean).length;
}

async function nextRequest(deps: InitialAuthDeps, form: EntryForm): Promise<[field: number, request: Uint8Array]> {
  const { records } = deps.auth;
  const [name, user] = [rootName, records.user(rootName)];
  if (user === undefined) {
    const fields = { name, options: { noPassword: false }, ...(await passwordFields(deps, form)) };
    return [RequestField.authUserAdd, AuthUserAddRequest.encode(AuthUserAddRequest.create(fields))];
  }
  if (records.role(name) === undefined) return [RequestField.authRoleAdd, AuthRoleAddRequest.encode({ name })];
  if (user.roles.includes(name)) return [RequestField.authEnable, new Uint8Array()];
  return [RequestField.authUserGrantRole, AuthUserGrantRoleRequest.encode({ user: name, role: name })];
}

/** @throws CodedError config/start */
export async function readValidRootPassword({
  rootPassword,
  passwords,
}: Pick<InitialAuthDeps, 'rootPassword' | 'passwords'>): Promise<string> {
  const password = await rootPassword();
  if (password === '' || passwords.isTooLong(password))
    throw new CodedError('config/start', 'the password in --initial-root-password-file must have 1 to 72 bytes');
  return password;
}

async function passwordFields(deps: InitialAuthDeps, form: EntryForm) {
  const password = await readValidRootPassword(deps);
  // The releases that need the old form do not know hashed passwords either.
  if (form === 'v2') return { password };
  const hashed = await deps.passwords.hash(password);
  assert(typeof hashed !== 'string', 'no other password waits before the member serves clients');
  return { hashedPassword: encodeBase64(utf8ToBytes(hashed.hash)) };
}
