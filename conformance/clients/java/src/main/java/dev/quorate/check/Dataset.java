package dev.quorate.check;

import static dev.quorate.check.ClientCheck.TIMEOUT_S;
import static dev.quorate.check.ClientCheck.bytes;
import static dev.quorate.check.ClientCheck.get;
import static dev.quorate.check.ClientCheck.same;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.WatchOption;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Checks long messages with numbered keys below a prefix. */
final class Dataset {
  private final Client client;
  private final String prefix;
  private final int count;
  private final int valueBytes;
  private final CompletableFuture<Void> created = new CompletableFuture<>();
  private final BlockingQueue<KeyValue> events = new LinkedBlockingQueue<>();

  Dataset(Client client, String prefix, int count, int valueBytes) {
    this.client = client;
    this.prefix = prefix;
    this.count = count;
    this.valueBytes = valueBytes;
  }

  void list() throws Exception {
    store();
    var found = get(client.getKVClient().get(bytes(prefix), GetOption.builder().isPrefix(true).build())).getKvs();
    same("keys", found.size(), count);
    for (int index = 0; index < count; index++) verify(index, found.get(index));
  }

  void liveWatch() throws Exception {
    try (var _ = watch(0)) {
      get(created);
      store();
      receive();
    }
  }

  void resumedWatch() throws Exception {
    try (var _ = watch(store())) {
      receive();
    }
  }

  private String key(int index) {
    return String.format("%s%03d", prefix, index);
  }

  /** Repeats the key with its offset, so that a misplaced part changes the value. */
  private ByteSequence value(int index) {
    String key = key(index);
    var value = new StringBuilder();
    while (value.length() < valueBytes) value.append(key + "@" + value.length() + " ");
    return bytes(value.substring(0, valueBytes));
  }

  /** Returns the revision of the first put. */
  private long store() throws Exception {
    long first = 0;
    for (int index = 0; index < count; index++) {
      var put = get(client.getKVClient().put(bytes(key(index)), value(index)));
      if (index == 0) first = put.getHeader().getRevision();
    }
    return first;
  }

  private Watch.Watcher watch(long revision) {
    var options = WatchOption.builder().isPrefix(true).withRevision(revision).withCreateNotify(true).build();
    var listener =
        Watch.listener(
            response -> {
              created.complete(null);
              response.getEvents().forEach(event -> events.add(event.getKeyValue()));
            });
    return client.getWatchClient().watch(bytes(prefix), options, listener);
  }

  private void receive() throws Exception {
    for (int index = 0; index < count; index++) verify(index, events.poll(TIMEOUT_S, TimeUnit.SECONDS));
  }

  private void verify(int index, KeyValue found) {
    same("key", found == null ? null : found.getKey(), bytes(key(index)));
    same(key(index) + " has its value", found.getValue().equals(value(index)), true);
  }
}
