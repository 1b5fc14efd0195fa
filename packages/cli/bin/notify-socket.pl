# Runs a command in this process, with an open socket to systemd in QUORATE_NOTIFY_FD.
my $socket;
eval {
  require Socket;
  my $path = $ENV{NOTIFY_SOCKET};
  $path =~ s/^@/\0/;
  $^F = 1023; # Keeps the socket open over exec.
  socket($socket, Socket::AF_UNIX(), Socket::SOCK_DGRAM(), 0) or die;
  connect($socket, Socket::pack_sockaddr_un($path)) or die;
  $ENV{QUORATE_NOTIFY_FD} = fileno($socket);
};
exec { $ARGV[0] } @ARGV;
die "quorate: cannot run $ARGV[0]: $!\n";
