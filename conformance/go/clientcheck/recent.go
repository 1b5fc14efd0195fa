//go:build !client35

package main

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// recentChecks use calls that the client of etcd 3.5 lacks.
func recentChecks() []check {
	return []check{{"range stream", rangeStream}}
}

func rangeStream(ctx context.Context, client *clientv3.Client) error {
	value := strings.Repeat("v", 1000)
	for i := range 50 {
		if _, err := client.Put(ctx, fmt.Sprintf("s/%02d", i), value); err != nil {
			return err
		}
	}
	chunks, err := client.GetStream(ctx, "s/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	got, err := clientv3.GetStreamToGetResponse(chunks)
	if err != nil {
		return err
	}
	if err := same("count", got.Count, int64(50)); err != nil {
		return err
	}
	return same("keys", len(got.Kvs), 50)
}
