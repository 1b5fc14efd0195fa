export type { AuthResult, TokenObserver } from './auth-handler.ts';
export { type CurrentPassword, isAuthEnabledIn } from './auth-records.ts';
export { changesAuth, namesIn } from './auth-requests.ts';
export { AuthStore, type AuthStoreDeps } from './auth-store.ts';
export { anonymous, type Identity, rootName, timelessAuthRevision } from './identity.ts';
export type { PutAccess, UserRights } from './permissions.ts';
export { isPasswordTooLong } from './user-requests.ts';
