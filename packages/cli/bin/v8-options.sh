# The options of V8 for all launchers: the shell script `quorate` runs this file, and v8-options.cjs reads it.

# Long values need much memory for a short time. With these options the garbage collector frees it without searching the whole heap.
server_options='--max-semi-space-size=32 --initial-old-space-size=128'
# These commands get no options, because Node.js starts faster and needs less memory without them.
plain_commands='ctl etcdctl utl etcdutl backup cert help version --version --help'
