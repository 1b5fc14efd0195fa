package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const password = "password"

type clientConfig struct {
	clientv3.Config
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

type clientOption func(*clientConfig)

func asUser(name string) clientOption {
	return func(config *clientConfig) { config.Username, config.Password = name, password }
}

func over(link *slowLink) clientOption {
	return func(config *clientConfig) { config.dial = link.dial }
}

// withTLS accepts any certificate, because the suite creates a new CA for each server.
func withTLS(config *clientConfig) {
	config.Endpoints = []string{"https://" + *tlsEndpoint}
	config.TLS = &tls.Config{InsecureSkipVerify: true}
}

// connect returns a client with its own connection. The trial fails if the client has to connect again.
func (t *trial) connect(options ...clientOption) *clientv3.Client {
	config := clientConfig{dial: new(net.Dialer).DialContext, Config: clientv3.Config{
		Context:     t.ctx,
		Endpoints:   []string{*endpoint},
		DialTimeout: time.Minute,
		Logger:      zap.NewNop(),
		// The number includes the first attempt. A retry would hide a rejection.
		MaxUnaryRetries: 1,
	}}
	for _, option := range options {
		option(&config)
	}
	var hasDialed atomic.Bool
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		if hasDialed.Swap(true) {
			t.cancel(errors.New("a client was disconnected"))
		}
		return config.dial(ctx, "tcp", address)
	}
	config.DialOptions = append(config.DialOptions, grpc.WithContextDialer(dial))
	client, err := clientv3.New(config.Config)
	t.check("the connection or the login", err)
	return client
}

func (t *trial) connectMany(count int) []*clientv3.Client {
	clients := make([]*clientv3.Client, count)
	for index := range clients {
		clients[index] = t.connect()
	}
	return clients
}

func (t *trial) newSession(client *clientv3.Client) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(size(10, 5)*timeFactor()))
	t.check("the grant of a lease", err)
	return session
}

// requireAlive checks that neither the server nor the client regards the lease as expired.
func (t *trial) requireAlive(session *concurrency.Session) {
	_, err := session.Client().KeepAliveOnce(t.ctx, session.Lease())
	t.check("the renewal of a lease", err)
	t.require(session.Ctx().Err() == nil, "a session has lost its lease")
}

// put returns the revision of the write.
func (t *trial) put(client *clientv3.Client, key, value string, options ...clientv3.OpOption) int64 {
	response, err := client.Put(t.ctx, key, value, options...)
	t.check("a put", err)
	return response.Header.Revision
}

// deletePrefix returns the revision of the write.
func (t *trial) deletePrefix(client *clientv3.Client, prefix string, count int) int64 {
	response, err := client.Delete(t.ctx, prefix, clientv3.WithPrefix())
	t.check("a delete", err)
	t.require(response.Deleted == int64(count), "a delete removed %d of %d keys", response.Deleted, count)
	return response.Header.Revision
}

// watch returns when the server has created the watch.
func (t *trial) watch(client *clientv3.Client, prefix string, options ...clientv3.OpOption) clientv3.WatchChan {
	options = append([]clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithCreatedNotify()}, options...)
	watch := client.Watch(t.ctx, prefix, options...)
	t.nextEvents(watch)
	return watch
}

func (t *trial) nextEvents(watch clientv3.WatchChan) []*clientv3.Event {
	response, isOpen := <-watch
	t.check("a watch", response.Err())
	t.require(isOpen, "a watch has ended")
	return response.Events
}

// requireEvent checks that the next response of each watch has only the put of this revision.
func (t *trial) requireEvent(watches []clientv3.WatchChan, revision int64) {
	for _, watch := range watches {
		events := t.nextEvents(watch)
		t.require(len(events) == 1 && events[0].Kv.ModRevision == revision, "a watch has missed revision %d", revision)
	}
}
