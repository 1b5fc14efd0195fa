import { authpb, decodeBase64, encodeByteText, followsDifference } from '@quorate/api';
import { emptyBytes, utf8ToBytes } from '@quorate/base';
import { type AuthContext, type AuthHandlers, done } from './auth-handler.ts';
import { type AuthRecords, inByteOrder } from './auth-records.ts';
import { rootName } from './identity.ts';

/** bcrypt uses at most this many bytes of a password. */
const passwordBytesMax = 72;

export function isPasswordTooLong(password: string): boolean {
  return encodeByteText(password).length > passwordBytesMax;
}

/**
 * Returns the password hash to store. Requests of etcd 3.4 have the password in plain text, and later ones have its
 * hash. Returns undefined when the hash is malformed or the password is too long.
 */
function readPassword(context: AuthContext, password: string, hashedPassword: string): Uint8Array | undefined {
  if (hashedPassword !== '') {
    // A client of etcd can set this field. Unlike the JSON gateway, etcd requires the standard alphabet and padding.
    const text = hashedPassword.replace(/[\r\n]/g, '');
    return text.length % 4 !== 0 || /[-_]/.test(text) ? undefined : decodeBase64(text);
  }
  if (password === '' && !followsDifference(context.clusterVersion, 'empty-password')) return emptyBytes;
  return isPasswordTooLong(password) ? undefined : utf8ToBytes(context.hashPassword(password));
}

/**
 * Revokes a role from a user.
 * @returns false when the user does not have the role
 */
export function revokeRole(records: AuthRecords, name: string, user: authpb.User, role: string): boolean {
  const roles = user.roles.filter((one) => one !== role);
  if (roles.length === user.roles.length) return false;
  records.putUser(name, { ...user, roles });
  return true;
}

export const userHandlers: AuthHandlers = {
  authUserAdd(context, { name, password, hashedPassword, options }) {
    const { records, logger } = context;
    if (name === '') return 'ErrGRPCUserEmpty';
    if (records.user(name) !== undefined) return 'ErrGRPCUserAlreadyExist';
    const stored = options?.noPassword ? emptyBytes : readPassword(context, password, hashedPassword);
    if (stored === undefined) return 'PasswordForNoPasswordUser';
    // etcd always stores the options, even if the request has none.
    const user = { name: encodeByteText(name), password: stored, options: options ?? authpb.UserAddOptions.create() };
    records.putUserWithNewPassword(name, authpb.User.create(user));
    logger.info('added a user', { 'user-name': name });
    return done;
  },

  authUserDelete({ records, tokens, logger }, { name }) {
    if (records.isEnabled && name === rootName) return 'ErrGRPCInvalidAuthMgmt';
    if (records.user(name) === undefined) return 'ErrGRPCUserNotFound';
    records.deleteUser(name);
    records.nextRevision();
    tokens.userInvalidated(name);
    logger.info('deleted a user', { 'user-name': name });
    return done;
  },

  authUserChangePassword(context, { name, password, hashedPassword }) {
    const { records, tokens, logger } = context;
    const user = records.user(name);
    if (user === undefined) return 'ErrGRPCUserNotFound';
    const stored = user.options?.noPassword ? emptyBytes : readPassword(context, password, hashedPassword);
    if (stored === undefined) return 'PasswordForNoPasswordUser';
    records.putUserWithNewPassword(name, { ...user, password: stored });
    tokens.userInvalidated(name);
    logger.info('changed a password of a user', { 'user-name': name });
    return done;
  },

  authUserGrantRole({ records, logger }, { user: name, role }) {
    const user = records.user(name);
    if (user === undefined) return 'ErrGRPCUserNotFound';
    // The role root exists without a record.
    if (role !== rootName && records.role(role) === undefined) return 'ErrGRPCRoleNotFound';
    if (user.roles.includes(role)) return done;
    records.putUser(name, { ...user, roles: inByteOrder([...user.roles, role]) });
    records.nextRevision();
    logger.info('granted a role to a user', { 'user-name': name, 'added-role-name': role });
    return done;
  },

  authUserRevokeRole({ records, logger }, { name, role }) {
    if (records.isEnabled && name === rootName && role === rootName) return 'ErrGRPCInvalidAuthMgmt';
    const user = records.user(name);
    if (user === undefined) return 'ErrGRPCUserNotFound';
    if (!revokeRole(records, name, user, role)) return 'ErrGRPCRoleNotGranted';
    records.nextRevision();
    logger.info('revoked a role from a user', { 'user-name': name, 'revoked-role-name': role });
    return done;
  },

  /** Returns the roles of a user. Users may read their own roles. */
  authUserGet({ records, permissions }, { name }, { identity }) {
    const error = records.isEnabled ? permissions.checkAdmin(identity) : undefined;
    if (error !== undefined && name !== identity.username) return error;
    const user = records.user(name);
    return user === undefined ? 'ErrGRPCUserNotFound' : { kind: 'auth-names', names: user.roles };
  },

  authUserList({ records }) {
    return { kind: 'auth-names', names: records.userNames() };
  },
};
