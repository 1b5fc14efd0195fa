package main

import (
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// shortLivedKeys fills and empties queues under locks, until the deleted keys exceed the memory of the key index.
// The short form reaches that size with fewer and longer keys.
func shortLivedKeys(t *trial) {
	keys, padding := size(650_000, 28_000), strings.Repeat("k", size(64, 4*kb))
	t.begin()
	t.atOnce(writers, func(writer int) {
		client, queue := t.connect(), fmt.Sprintf("%squeue/%d/", t.prefix, writer)
		for first := 0; first < keys/writers; first += batchKeysMax {
			session := t.newSession(client)
			t.check("a lock", concurrency.NewMutex(session, t.prefix+"lock/"+queue).Lock(t.ctx))
			var puts []clientv3.Op
			for offset := range batchKeysMax {
				puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%07d%s", queue, first+offset, padding), "item"))
			}
			_, err := client.Txn(t.ctx).Then(puts...).Commit()
			t.check("the creation of keys", err)
			t.deletePrefix(client, queue, batchKeysMax)
			t.check("the revocation of a lease", session.Close())
		}
	})
}
