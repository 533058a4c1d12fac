import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.LinkedBlockingQueue;

/** Uses keys, a transaction, a watch, a lease, a lock and an election through jetcd. Arguments: HOST:PORT USER PASSWORD. Run with -ea. */
public class UseJetcd {
  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  public static void main(String[] args) {
    // The client's threads would keep the process alive.
    try {
      use(Client.builder().endpoints("http://" + args[0]).user(bytes(args[1])).password(bytes(args[2])).build());
      System.exit(0);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  static void use(Client client) throws Exception {
    var kv = client.getKVClient();
    var isAbsent = new Cmp(bytes("config"), Cmp.Op.EQUAL, CmpTarget.version(0));
    var create = Op.put(bytes("config"), bytes("first"), PutOption.DEFAULT);
    assert kv.txn().If(isAbsent).Then(create).commit().get().isSucceeded();
    assert !kv.txn().If(isAbsent).Then(create).commit().get().isSucceeded();

    var leases = client.getLeaseClient();
    var leased = PutOption.builder().withLeaseId(leases.grant(5).get().getID()).build();
    long created = kv.put(bytes("presence"), bytes("here"), leased).get().getHeader().getRevision();
    var events = new LinkedBlockingQueue<WatchEvent>();
    var fromCreation = WatchOption.builder().withRevision(created).build();
    client.getWatchClient().watch(bytes("presence"), fromCreation, response -> events.addAll(response.getEvents()));
    assert events.take().getEventType() == WatchEvent.EventType.PUT;
    assert events.take().getEventType() == WatchEvent.EventType.DELETE;

    long first = leases.grant(60).get().getID();
    long second = leases.grant(60).get().getID();
    var locks = client.getLockClient();
    var held = locks.lock(bytes("job"), first).get().getKey();
    var waiting = locks.lock(bytes("job"), second);
    assert leases.keepAliveOnce(first).get().getTTL() == 60;
    assert !waiting.isDone();
    locks.unlock(held).get();
    assert !waiting.get().getKey().equals(held);

    var elections = client.getElectionClient();
    elections.campaign(bytes("primary"), first, bytes("node-1")).get();
    assert elections.leader(bytes("primary")).get().getKv().getValue().equals(bytes("node-1"));
  }
}
