# The options of V8 for all launchers: the shell script `quorate` runs this file, and v8-options.cjs reads it.

# Long values need much memory for a short time. With this option the garbage collector frees it without searching the whole heap.
# Most other options slow down each start, because V8 then rejects the compiled code of the modules of Node.js.
server_options='--max-semi-space-size=32'
# These commands get no options, because Node.js starts faster and needs less memory without them.
plain_commands='ctl etcdctl utl etcdutl backup cert help version --version --help'
