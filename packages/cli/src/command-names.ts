/** The commands of `quorate`. Without a command, it starts a member. */
export const commandNames: readonly string[] = [
  'ctl',
  'utl',
  'cert',
  'recover',
  'backup',
  'dashboard',
  'playground',
  'gateway',
  'grpc-proxy',
  'help',
  'version',
];
