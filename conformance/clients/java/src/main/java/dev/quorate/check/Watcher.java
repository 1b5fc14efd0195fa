package dev.quorate.check;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;

/**
 * Watches a prefix with jetcd, which resumes a watch by itself after the last event.
 * conformance/src/clients/watcher.ts describes the arguments and the output.
 */
public final class Watcher {
  public static void main(String[] arguments) throws Exception {
    Client client = Client.builder().endpoints("http://" + arguments[0]).build();
    var options = WatchOption.builder().isPrefix(true).withRevision(Long.parseLong(arguments[2])).build();
    var listener =
        Watch.listener(
            response -> {
              for (WatchEvent event : response.getEvents()) {
                System.out.println("event " + event.getKeyValue().getModRevision());
              }
            },
            error -> System.out.println("retry " + error),
            () -> {
              System.out.println("error the watch has completed");
              System.exit(1);
            });
    client.getWatchClient().watch(ByteSequence.from(arguments[1], UTF_8), options, listener);
    Thread.currentThread().join();
  }
}
