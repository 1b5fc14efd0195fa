package main

import (
	"context"
	"errors"
	"log"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const patience = 3 * time.Minute

// isTransient returns whether the error only says that a member is slow or out of service.
func isTransient(err error) bool {
	var etcdError rpctypes.EtcdError
	if errors.As(err, &etcdError) {
		return etcdError.Code() == codes.Unavailable || err == rpctypes.ErrTooManyRequests
	}
	return status.Code(err) == codes.Unavailable
}

// attempt makes a call. With the flag -patient, it repeats the call after a transient error.
func attempt[Value any](call func(context.Context) (Value, error)) (value Value, isRepeated bool, err error) {
	if !*isPatient {
		value, err = call(ctx)
		return value, false, err
	}
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ; ; isRepeated = true {
		if value, err = call(limited); !isTransient(err) {
			return value, isRepeated, err
		}
		time.Sleep(time.Second)
	}
}

// retry ends the program if the attempts fail.
func retry[Value any](call func(context.Context) (Value, error)) Value {
	value, _, err := attempt(call)
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// unless drops the error with which the server says that an earlier attempt has succeeded.
func unless(err, done error) error {
	if err == done {
		return nil
	}
	return err
}
