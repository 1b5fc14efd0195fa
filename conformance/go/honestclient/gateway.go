// In these cases, a client uses the JSON gateway.

package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

type object = map[string]any

type jsonKeyValue struct{ Key, Value []byte }

func (kv jsonKeyValue) message() *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: kv.Key, Value: kv.Value}
}

// post returns a decoder for the body of the response.
func (t *trial) post(transport *http.Transport, method string, body object) *json.Decoder {
	text, err := json.Marshal(body)
	t.check(method, err)
	request, err := http.NewRequestWithContext(t.ctx, "POST", "http://"+*endpoint+"/v3/"+method, bytes.NewReader(text))
	t.check(method, err)
	response, err := transport.RoundTrip(request)
	t.check(method, err)
	if response.StatusCode != http.StatusOK {
		text, _ = io.ReadAll(io.LimitReader(response.Body, kb))
		t.require(false, "%s failed with status %d: %s", method, response.StatusCode, text)
	}
	return json.NewDecoder(response.Body)
}

func jsonRange(t *trial) {
	data := t.store("long/", size(300*mb, 16*mb), 50*kb)
	t.begin()
	var response struct{ Kvs []jsonKeyValue }
	request := object{"key": []byte(data.prefix), "range_end": []byte(data.end())}
	t.check("the range", t.post(&http.Transport{}, "kv/range", request).Decode(&response))
	var kvs []*mvccpb.KeyValue
	for _, kv := range response.Kvs {
		kvs = append(kvs, kv.message())
	}
	t.verify(data, kvs)
}

func jsonWatch(t *trial) {
	// etcd reads the previous values from the history when it sends the events.
	defer t.keepHistory()()
	data := t.store("watched/", size(200*mb, 24*mb), 50*kb)
	request := object{"key": []byte(data.prefix), "range_end": []byte(data.end()), "prev_kv": true}
	responses := t.post(&http.Transport{}, "watch", object{"create_request": request})
	var response struct {
		Error  any
		Result struct {
			Canceled bool
			Events   []struct {
				PrevKv jsonKeyValue `json:"prev_kv"`
			}
		}
	}
	t.check("the creation of the watch", responses.Decode(&response))
	t.begin()
	t.deletePrefix(t.connect(), data.prefix, data.count)
	t.check("the watch", responses.Decode(&response))
	t.require(response.Error == nil, "the watch failed: %v", response.Error)
	t.require(!response.Result.Canceled, "the server has canceled the watch")
	var previous []*mvccpb.KeyValue
	for _, event := range response.Result.Events {
		previous = append(previous, event.PrevKv.message())
	}
	t.verify(data, previous)
}

func jsonUploader(t *trial, link *slowLink, key string, value []byte) {
	t.putJSON(&http.Transport{DialContext: link.dial}, key, value)
}

func (t *trial) putJSON(transport *http.Transport, key string, value []byte) {
	response := t.post(transport, "kv/put", object{"key": []byte(key), "value": value})
	t.check("a put", response.Decode(&object{}))
}
