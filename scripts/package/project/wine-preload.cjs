// Wine 8 lacks the socket options of TCP keep-alive.
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0;
