import { services } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import type { GrpcServer } from '@quorate/transport';
import { forwardUnary, optionsOf } from './forwarding.ts';
import type { KeyValueContext } from './kv-service.ts';

const { methods } = services.Auth;
const { Authenticate, AuthStatus, UserGet, UserList, RoleGet, RoleList } = methods;
const readingPaths = new Set([Authenticate, AuthStatus, UserGet, UserList, RoleGet, RoleList].map(({ path }) => path));

/** Forwards etcdserverpb.Auth. A change of users or roles may end a permission to read, so it clears the cache. */
export function registerAuth(server: GrpcServer, context: KeyValueContext): void {
  for (const { path } of Object.values(methods)) {
    if (readingPaths.has(path)) forwardUnary(server, context, path);
    else forwardChange(server, context, path);
  }
}

/** Also clears the cache after an error, because the servers may have applied the change. */
function forwardChange(server: GrpcServer, context: KeyValueContext, path: string): void {
  server.registerUnary(path, (call, bytes) => {
    const options = optionsOf(call, context);
    const upstreamCall = context.upstream.unary(
      path,
      copyBytes(bytes),
      options,
      (code, message, response, unprocessed) => {
        context.cache.clear();
        if (response === null) call.fail(code, message, unprocessed);
        else call.replyChunks([response]);
      },
    );
    call.onCancel(() => upstreamCall.cancel());
  });
}
