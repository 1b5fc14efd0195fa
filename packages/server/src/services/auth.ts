import {
  canonicalEncoding,
  type ErrorSymbol,
  emptyBytes,
  encodeBase64,
  encodeUsersDigestField,
  errors,
  etcdserverpb,
  isUtf8Text,
  type MessageCodec,
  services,
} from '@quorate/api';
import { concatBytes, equalBytes, type Logger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { ApplyResult, AuthStore } from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { digestUsers } from '../auth/digest-users.ts';
import type { HashResult, Passwords } from '../auth/passwords.ts';
import type { AuthenticatedUser, TokenProvider } from '../auth/token-provider.ts';
import { failCall, failUnexpectedly, replyMessage } from '../calls/responses.ts';
import type { Digest } from '../contracts/member-deps.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import { type PasswordForm, passwordFormFor } from '../membership/versions/password-form.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import { type Proposals, RequestField } from '../replica/proposals.ts';
import { CallOutcome } from './call-outcome.ts';
import type { MemberContext } from './member-context.ts';
import { serveMethod } from './preconditions.ts';
import { makeHeader } from './response-header.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the auth service, besides the member. */
export interface AuthSource {
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly passwords: Passwords;
  readonly reads: LinearizableReads;
  readonly proposals: Proposals;
  readonly releases: Pick<MemberReleases, 'readVersions'>;
  readonly logger: Logger;
  /** Returns the format of passwords in the log. */
  passwordForm(): PasswordForm;
  sha256(): Digest;
}

const { methods } = services.Auth;
const digestRequest = encodeUsersDigestField();
type Header = etcdserverpb.ResponseHeader;
type Login = etcdserverpb.AuthenticateRequest;

/** Serves etcdserverpb.Auth. */
export function registerAuth(server: GrpcServer, member: MemberContext, source: AuthSource): void {
  for (const route of routes) {
    serveMethod(server, member, route, (call, request, bytes) => {
      propose(call, member, route, canonicalEncoding(route.request, request, bytes));
    });
  }
  serveMethod(server, member, status, (call, _, bytes) =>
    (equalBytes(bytes, digestRequest) ? serveDigest : serveStatus)(call, member, source),
  );
  serveMethod(server, member, methods.UserAdd, (call, { name, password, options: given }) => {
    // The first patches of 3.4 store no password without the options.
    const options = { noPassword: given?.noPassword ?? false };
    const proposeWith = (fields: PasswordFields) =>
      propose(call, member, addUser, etcdserverpb.AuthUserAddRequest.encode({ name, options, ...fields }));
    if (options.noPassword) proposeWith(noPassword);
    else preparePassword(call, password, member, source, proposeWith);
  });
  serveMethod(server, member, methods.UserChangePassword, (call, { name, password }) => {
    const proposeWith = (fields: PasswordFields) =>
      propose(call, member, changePassword, etcdserverpb.AuthUserChangePasswordRequest.encode({ name, ...fields }));
    // Since 3.5, a user cannot authenticate after a change to an empty password.
    if (password === '') proposeWith(noPassword);
    else preparePassword(call, password, member, source, proposeWith);
  });
  serveMethod(server, member, methods.Authenticate, (call, request) =>
    serveAuthenticate(call, request, member, source),
  );
}

type Reply = (call: UnaryCall, header: Header, result: ApplyResult) => void;

/** Describes how a request is proposed, and how its response is built. */
interface Route {
  readonly path: string;
  readonly field: number;
  readonly request: MessageCodec<object>;
  readonly reply: Reply;
}

function route<Request extends object, Response>(
  method: { readonly path: string; readonly request: MessageCodec<Request>; readonly response: MessageCodec<Response> },
  field: number,
  fields: (result: ApplyResult) => Partial<Response> = () => ({}),
): Route {
  const { path, request, response } = method;
  const reply: Reply = (call, header, result) => {
    replyMessage(call, response, { header, ...fields(result) });
  };
  return { path, field, request: request as MessageCodec<object>, reply };
}

function namesOf(result: ApplyResult): string[] {
  return result.kind === 'auth-names' ? [...result.names] : [];
}

const addUser = route(methods.UserAdd, RequestField.authUserAdd);
const changePassword = route(methods.UserChangePassword, RequestField.authUserChangePassword);
const status = route(methods.AuthStatus, RequestField.authStatus, (result) =>
  result.kind === 'auth-status' ? { enabled: result.isEnabled, authRevision: result.authRevision } : {},
);
const routes: readonly Route[] = [
  route(methods.AuthEnable, RequestField.authEnable),
  route(methods.AuthDisable, RequestField.authDisable),
  route(methods.UserDelete, RequestField.authUserDelete),
  route(methods.UserGet, RequestField.authUserGet, (result) => ({ roles: namesOf(result) })),
  route(methods.UserList, RequestField.authUserList, (result) => ({ users: namesOf(result) })),
  route(methods.UserGrantRole, RequestField.authUserGrantRole),
  route(methods.UserRevokeRole, RequestField.authUserRevokeRole),
  route(methods.RoleAdd, RequestField.authRoleAdd),
  route(methods.RoleDelete, RequestField.authRoleDelete),
  route(methods.RoleGet, RequestField.authRoleGet, (result) =>
    result.kind === 'auth-permissions' ? { perm: [...result.permissions] } : {},
  ),
  route(methods.RoleList, RequestField.authRoleList, (result) => ({ roles: namesOf(result) })),
  route(methods.RoleGrantPermission, RequestField.authRoleGrantPermission),
  route(methods.RoleRevokePermission, RequestField.authRoleRevokePermission),
];

/**
 * Only an administrator may send a longer request. Another user can only ask for its own name or roles, and no name is
 * this long. Such a request would be denied when it is applied, but would delay other writes until then.
 */
const userRequestBytesMax = 64 * 1024;

function propose(call: UnaryCall, member: MemberContext, { field, reply }: Route, request: Uint8Array): void {
  const permission = request.length > userRequestBytesMax ? member.access.checkAdmin : undefined;
  member.writes.admit({ call, field, request, outcome: new AuthOutcome(call, { member, reply }), permission });
}

class AuthOutcome extends CallOutcome<UnaryCall, { readonly member: MemberContext; readonly reply: Reply }> {
  protected respond(result: ApplyResult): void {
    const { member, reply } = this.context;
    reply(this.call, makeHeader(member, result.revision), result);
  }
}

/**
 * Members before 3.5 fail on an AuthStatus entry. While the cluster may have such members, each member responds from
 * its own state.
 */
function serveStatus(call: UnaryCall, member: MemberContext, source: AuthSource): void {
  if (source.passwordForm() === 'hashed') {
    propose(call, member, status, emptyBytes);
    return;
  }
  const allowAny = () => undefined;
  serveLinearizableRead(source.reads, call, () => {
    member.access.admit(call, allowAny, () => {
      const { isEnabled, revision: authRevision } = source.auth;
      const revision = member.revision();
      status.reply(call, makeHeader(member), { kind: 'auth-status', isEnabled, authRevision, revision });
    });
  });
}

/** Only an administrator gets the digest, because it confirms a guess of the users and roles. */
function serveDigest(call: UnaryCall, member: MemberContext, { auth, reads, sha256 }: AuthSource): void {
  serveLinearizableRead(reads, call, () => {
    member.access.asAdmin(call, () => {
      const fields = { header: makeHeader(member), enabled: auth.isEnabled, authRevision: auth.revision };
      const field = encodeUsersDigestField(digestUsers(auth, sha256()));
      const bytes = concatBytes([etcdserverpb.AuthStatusResponse.encode(fields), field]);
      call.reply(bytes, 0, bytes.length);
    });
  });
}

/** The password fields of a request. They replace what the client sent in them. */
interface PasswordFields {
  readonly password: string;
  readonly hashedPassword: string;
}

const noPassword: PasswordFields = { password: '', hashedPassword: '' };

/**
 * Prepares a password for the log, which contains only its hash as soon as all members support that. It hashes only for
 * authenticated users, because hashing is expensive and the entry of another caller would be rejected.
 */
function preparePassword(
  call: UnaryCall,
  password: string,
  member: MemberContext,
  source: AuthSource,
  proposeWith: (password: PasswordFields) => void,
  form = source.passwordForm(),
): void {
  const { access, compatibility } = member;
  const { passwords, releases } = source;
  if (passwords.isTooLong(password)) {
    failCall(call, 'PasswordTooLong');
    return;
  }
  if (form === 'unknown') {
    releases.readVersions().then((versions) => {
      const found = passwordFormFor(versions);
      const { sentCode, message } = errors.NotSafeForMember;
      if (typeof found !== 'string')
        call.fail(sentCode, `${message}: ${found.missingName} does not tell its version; start it`);
      else if (!call.cancelled) preparePassword(call, password, member, source, proposeWith, found);
    }, failUnexpectedly(call));
    return;
  }
  if (form === 'plain') {
    proposeWith({ password, hashedPassword: '' });
    return;
  }
  const proposeHash = (hashed: HashResult) => {
    if (call.cancelled) return;
    if (typeof hashed === 'string') failCall(call, hashed, 'passwords');
    else proposeWith({ password: '', hashedPassword: encodeBase64(utf8ToBytes(hashed.hash)) });
  };
  const hash = () => void passwords.hash(password).then(proposeHash, failUnexpectedly(call));
  // The check of the proposal sees only the hash. The user could not authenticate at a member that rejects the
  // password's bytes.
  access.admit(call, access.checkUser, () =>
    compatibility.unlessAffected(call, isUtf8Text(password) ? [] : ['invalid-text'], hash),
  );
}

function serveAuthenticate(call: UnaryCall, request: Login, member: MemberContext, source: AuthSource): void {
  const { name, password } = request;
  const respond = () => {
    authenticate(call, name, password, source).then((authenticated) => {
      if (authenticated === 'passwords') failCall(call, 'ErrGRPCRequestTooManyRequests', 'passwords');
      else if (typeof authenticated === 'string') failCall(call, authenticated);
      else replyToken(call, member, authenticated, source.tokens);
    }, failUnexpectedly(call));
  };
  serveLinearizableRead(source.reads, call, () => {
    member.compatibility.unlessAffected(call, isUtf8Text(name) ? [] : ['invalid-text'], respond);
  });
}

type Authenticated = AuthenticatedUser & { readonly revision: number };

function replyToken(call: UnaryCall, member: MemberContext, authenticated: Authenticated, tokens: TokenProvider): void {
  const issued = tokens.issue(authenticated);
  if ('refused' in issued) {
    failCall(call, issued.refused);
    return;
  }
  const header = makeHeader(member, authenticated.revision);
  replyMessage(call, etcdserverpb.AuthenticateResponse, { header, token: issued.token });
}

/**
 * Checks the password on this member and then creates the token through the log. Repeats both if users or roles have
 * changed between the two.
 */
async function authenticate(
  call: UnaryCall,
  name: string,
  password: string,
  source: AuthSource,
): Promise<Authenticated | ErrorSymbol | 'passwords'> {
  for (;;) {
    const { revision } = source.auth;
    const error = await refusePassword(name, password, source);
    // The queue of proposals has the same error, but another remedy.
    if (error === 'ErrGRPCRequestTooManyRequests') return 'passwords';
    if (error !== undefined) {
      if (error !== 'ErrGRPCAuthNotEnabled') {
        source.logger.warn('invalid authentication was requested', { user: name });
      }
      return error;
    }
    if (call.cancelled) return 'ErrGRPCCanceled';
    const authenticated = await proposeAuthentication(name, source);
    if (typeof authenticated === 'string' || authenticated.authRevision === revision) return authenticated;
    source.logger.info('revision when password checked became stale; retrying', { user: name });
  }
}

async function refusePassword(name: string, password: string, source: AuthSource): Promise<ErrorSymbol | undefined> {
  const { auth, passwords } = source;
  if (!auth.isEnabled) return 'ErrGRPCAuthNotEnabled';
  const user = auth.records.user(name);
  if (user === undefined) return 'ErrGRPCAuthFailed';
  if (user.options?.noPassword) return 'PasswordForNoPasswordUser';
  const isCorrect = await passwords.verify(name, password, utf8FromBytes(user.password));
  if (isCorrect === true) return undefined;
  return isCorrect === false ? 'ErrGRPCAuthFailed' : isCorrect;
}

function proposeAuthentication(name: string, source: AuthSource): Promise<Authenticated | ErrorSymbol> {
  const { InternalAuthenticateRequest } = etcdserverpb;
  const simpleToken = source.tokens.generatePrefix();
  const request = InternalAuthenticateRequest.encode(InternalAuthenticateRequest.create({ name, simpleToken }));
  return new Promise((resolve) => {
    source.proposals.propose(RequestField.authenticate, request, {
      applied: (result) => {
        if (result.kind === 'authenticated') resolve(result);
        else if (result.kind === 'error') resolve(result.symbol);
      },
      failed: resolve,
    });
  });
}
