import { type Method, services } from '@quorate/api';
import { badUsage } from '../../command-line/arguments.ts';
import type { Invocation } from '../../command-line/command.ts';
import { headerFields, type Response, responseRendering } from '../output/response.ts';
import { withSession } from '../session.ts';

const { AuthEnable, AuthDisable, AuthStatus, RoleAdd, UserGrantRole } = services.Auth.methods;

/** Changes a user or a role. The response has only a header, so a person gets `sentence`. */
export function changeAccess<Request extends object, Message extends Response>(
  invocation: Invocation,
  method: Method<Request, Message>,
  request: NoInfer<Request>,
  sentence: string,
): Promise<void> {
  return withSession(invocation, async (session) => {
    const response = await session.call(method, request, session.patient);
    session.print(
      responseRendering(method.response, response, {
        simple: (out) => out.line(sentence),
        fields: (out) => headerFields(out, response, session.isHex),
      }),
    );
  });
}

function rejectArguments({ args }: Invocation, command: string): void {
  if (args.length > 0) throw badUsage(`auth ${command} command does not accept any arguments`);
}

/** Turns authentication on. The user root gets the role root if it has no role yet. */
export async function enable(invocation: Invocation): Promise<void> {
  rejectArguments(invocation, 'enable');
  await withSession(invocation, async (session) => {
    try {
      await session.tryCall(session.client, AuthEnable, {});
    } catch (error) {
      if ((error as { symbol?: string }).symbol !== 'ErrGRPCRootRoleNotExist') throw session.failure(error);
      await session.call(RoleAdd, { name: 'root' });
      await session.call(UserGrantRole, { user: 'root', role: 'root' });
      await session.call(AuthEnable, {});
    }
    invocation.program.stdout.write('Authentication Enabled\n');
  });
}

export async function disable(invocation: Invocation): Promise<void> {
  rejectArguments(invocation, 'disable');
  await withSession(invocation, async (session) => {
    await session.call(AuthDisable, {});
    invocation.program.stdout.write('Authentication Disabled\n');
  });
}

export async function status(invocation: Invocation): Promise<void> {
  rejectArguments(invocation, 'status');
  await withSession(invocation, async (session) => {
    const response = await session.call(AuthStatus, {});
    const { enabled, authRevision } = response;
    session.print(
      responseRendering(AuthStatus.response, response, {
        simple: (out) => out.line(`Authentication Status: ${enabled}`).line(`AuthRevision: ${authRevision}`),
      }),
    );
  });
}
