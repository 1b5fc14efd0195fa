package dev.quorate.check;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Waits in Lock and Campaign for one name, and prints each event as a line. The arguments are the name, the number of
 * waiters and the client URLs. The leases outlive the program, so that a forgotten key stays visible.
 */
public final class Waiters {
  private static final long TTL_S = 600;
  private static final long PAUSE_MS = 200;
  private static final long HOLD_MS = 20;

  public static void main(String[] arguments) throws Exception {
    ByteSequence name = ByteSequence.from(arguments[0], UTF_8);
    Client client = Client.builder().endpoints(arguments[2].split(",")).loadBalancerPolicy("round_robin").build();
    List<Callable<Void>> waiters = new ArrayList<>();
    for (int i = 0; i < Integer.parseInt(arguments[1]); i++) {
      long lease = client.getLeaseClient().grant(TTL_S).get().getID();
      boolean isLock = i % 2 == 0;
      waiters.add(() -> {
        try {
          hold(client, name, lease, isLock);
        } catch (ExecutionException error) {
          System.out.println("failed " + error.getCause());
        }
        return null;
      });
    }
    Executors.newCachedThreadPool().invokeAll(waiters);
    System.exit(0);
  }

  private static void hold(Client client, ByteSequence name, long lease, boolean isLock) throws Exception {
    ByteSequence key = isLock
        ? repeat(() -> client.getLockClient().lock(name, lease)).getKey()
        : repeat(() -> client.getElectionClient().campaign(name, lease, name)).getLeader().getKey();
    System.out.println("acquired " + lease);
    Thread.sleep(HOLD_MS);
    if (repeat(() -> client.getKVClient().get(key)).getCount() == 0) System.out.println("failed without a key");
    System.out.println("releases " + lease);
    repeat(() -> client.getLockClient().unlock(key));
  }

  /** Repeats a call only after Unavailable, as applications do. */
  private static <T> T repeat(Callable<Future<T>> call) throws Exception {
    while (true) {
      try {
        return call.call().get();
      } catch (ExecutionException error) {
        boolean isUnavailable = error.getCause() instanceof EtcdException cause
            ? cause.getErrorCode() == ErrorCode.UNAVAILABLE
            : Status.fromThrowable(error).getCode() == Status.Code.UNAVAILABLE;
        if (!isUnavailable) throw error;
        Thread.sleep(PAUSE_MS);
      }
    }
  }
}
