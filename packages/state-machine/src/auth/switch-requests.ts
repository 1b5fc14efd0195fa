import { type AuthHandlers, done } from './auth-handler.ts';
import { rootName } from './identity.ts';

/** These handlers enable and disable auth, report its status and create tokens. */
export const switchHandlers: AuthHandlers = {
  /** Enables auth. As in etcd, this does not change the auth revision. */
  authEnable({ records, logger }) {
    if (records.isEnabled) return done;
    const root = records.user(rootName);
    if (root === undefined) return 'ErrGRPCRootUserNotExist';
    if (!root.roles.includes(rootName)) return 'ErrGRPCRootRoleNotExist';
    records.setEnabled(true);
    logger.info('enabled authentication');
    return done;
  },

  authDisable({ records, tokens, logger }) {
    if (!records.isEnabled) return done;
    records.setEnabled(false);
    records.nextRevision();
    tokens.allInvalidated();
    logger.info('disabled authentication');
    return done;
  },

  authStatus({ records }) {
    return { kind: 'auth-status', isEnabled: records.isEnabled, authRevision: records.revision };
  },

  /**
   * Creates a token. The member that received the request has checked the password. It repeats the request if users
   * have changed meanwhile.
   */
  authenticate({ records, tokens }, { name, simpleToken }, { tokenNumber }) {
    if (!records.isEnabled) return 'ErrGRPCAuthNotEnabled';
    const user = records.user(name);
    if (user === undefined || user.options?.noPassword) return 'ErrGRPCAuthFailed';
    const token = `${simpleToken}.${tokenNumber()}`;
    tokens.granted(name, token);
    const authRevision = records.revision;
    return { kind: 'authenticated', username: name, authRevision, simpleToken: token, passwordHash: user.password };
  },
};
