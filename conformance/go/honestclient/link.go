package main

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	chunkBytes = 32 * 1024
	// A larger buffer in the kernel would hide from the server that a client is slow.
	receiveBufferBytes = 128 * 1024
	// A client that has read this much is within a long response.
	receivingBytes = 100 * kb
)

// A slowLink throttles one connection in both directions.
type slowLink struct {
	// The rate 0 stops the connection forever.
	bytesPerSecond atomic.Int64
	// The channel closes when the client has read receivingBytes.
	receiving chan struct{}
	once      sync.Once
}

func newSlowLink(bytesPerSecond int) *slowLink {
	link := &slowLink{receiving: make(chan struct{})}
	link.setRate(bytesPerSecond)
	return link
}

func (link *slowLink) setRate(bytesPerSecond int) {
	link.bytesPerSecond.Store(int64(bytesPerSecond))
}

func (link *slowLink) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &slowConn{Conn: conn, link: link}, conn.(*net.TCPConn).SetReadBuffer(receiveBufferBytes)
}

func (link *slowLink) delay(bytes int) {
	rate := link.bytesPerSecond.Load()
	if rate == 0 {
		select {}
	}
	time.Sleep(time.Duration(bytes) * time.Second / time.Duration(rate))
}

type slowConn struct {
	net.Conn
	link      *slowLink
	readBytes int
}

func (conn *slowConn) Read(buffer []byte) (int, error) {
	count, err := conn.Conn.Read(buffer[:min(len(buffer), chunkBytes)])
	if conn.readBytes += count; conn.readBytes >= receivingBytes {
		conn.link.once.Do(func() { close(conn.link.receiving) })
	}
	conn.link.delay(count)
	return count, err
}

func (conn *slowConn) Write(buffer []byte) (written int, err error) {
	for written < len(buffer) && err == nil {
		var count int
		count, err = conn.Conn.Write(buffer[written:min(len(buffer), written+chunkBytes)])
		written += count
		conn.link.delay(count)
	}
	return written, err
}
