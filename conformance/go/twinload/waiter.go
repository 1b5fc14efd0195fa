package main

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
)

// An acquirer waits in a service until the lease is first, and returns its key.
type acquirer func(ctx context.Context, connection *grpc.ClientConn, lease int64) ([]byte, error)

func callLock(ctx context.Context, connection *grpc.ClientConn, lease int64) ([]byte, error) {
	request := &v3lockpb.LockRequest{Name: []byte(lockPrefix + "-service"), Lease: lease}
	response, err := v3lockpb.NewLockClient(connection).Lock(ctx, request, grpc.WaitForReady(true))
	return response.GetKey(), err
}

func callCampaign(ctx context.Context, connection *grpc.ClientConn, lease int64) ([]byte, error) {
	request := &v3electionpb.CampaignRequest{Name: []byte(lockPrefix + "-election"), Lease: lease}
	response, err := v3electionpb.NewElectionClient(connection).Campaign(ctx, request, grpc.WaitForReady(true))
	return response.GetLeader().GetKey(), err
}

// waitForever takes turns with the other users. Like jetcd, it requires a leader, and repeats a failed call with the
// same lease.
func (u *user) waitForever(kind string, acquire acquirer) {
	for ; ; time.Sleep(retryPause) {
		session := u.currentSession()
		if session == nil {
			continue
		}
		key, err := acquire(clientv3.WithRequireLeader(session.Ctx()), u.client.ActiveConnection(), int64(session.Lease()))
		u.record.countWait(u.name, kind, err)
		if err != nil {
			continue
		}
		time.Sleep(lockPause)
		u.release(string(key))
	}
}

// release writes as the holder, and deletes the key. If it fails, the next call of the user gets the same key again.
func (u *user) release(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	read, err := u.client.Get(ctx, key)
	if err != nil || len(read.Kvs) == 0 {
		return
	}
	isSame := clientv3.Compare(clientv3.CreateRevision(key), "=", read.Kvs[0].CreateRevision)
	_, _ = u.client.Txn(ctx).If(isSame).Then(clientv3.OpPut(holderKey, key), clientv3.OpDelete(key)).Commit()
}
