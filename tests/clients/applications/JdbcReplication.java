// pgjdbc's replication API, used as Debezium uses it, against the database in the PG* variables. Fails with an exception.
import java.nio.ByteBuffer;
import java.sql.*;
import java.util.*;
import org.postgresql.PGConnection;
import org.postgresql.replication.*;

public class JdbcReplication {
    static void expect(Object wanted, Object found) {
        if (!Objects.equals(wanted, found)) {
            throw new AssertionError("expected " + wanted + ", found " + found);
        }
    }

    static Connection connect(String options) throws SQLException {
        Map<String, String> env = System.getenv();
        return DriverManager.getConnection("jdbc:postgresql://" + env.get("PGHOST") + ":" + env.get("PGPORT") + "/" + env.get("PGDATABASE")
                                           + "?user=" + env.get("PGUSER") + options);
    }

    static String value(Statement s, String sql) throws SQLException {
        ResultSet rows = s.executeQuery(sql);
        rows.next();
        return rows.getString(1);
    }

    static PGReplicationStream start(PGReplicationConnection api, LogSequenceNumber position) throws SQLException {
        return api.replicationStream().logical().withSlotName("jdbc").withStartPosition(position)
                  .withSlotOption("proto_version", 1).withSlotOption("publication_names", "jdbc").start();
    }

    // The kinds of one transaction's messages; the positions of its changes are added to the list.
    static String transaction(PGReplicationStream stream, List<LogSequenceNumber> positions) throws SQLException {
        StringBuilder kinds = new StringBuilder();
        for (char kind = 0; kind != 'C';) {
            ByteBuffer message = stream.read();
            kind = (char) message.get();
            kinds.append(kind);
            if ("IUD".indexOf(kind) >= 0) {
                positions.add(stream.getLastReceiveLSN());
            }
        }
        return kinds.toString();
    }

    public static void main(String[] arguments) throws Exception {
        String replication = "&replication=database&assumeMinServerVersion=10&preferQueryMode=simple";
        try (Connection c = connect(""); Connection r = connect(replication); Statement s = c.createStatement()) {
            s.execute("create table followed (id int primary key, name text); create publication jdbc for table followed");
            s.execute("insert into followed values (0, 'before')");
            PGReplicationConnection api = r.unwrap(PGConnection.class).getReplicationAPI();
            ReplicationSlotInfo slot = api.createReplicationSlot().logical().withSlotName("jdbc").withOutputPlugin("pgoutput").make();
            s.execute("insert into followed values (1, 'a'), (2, 'b')");
            s.execute("begin; update followed set name = 'c' where id > 0; delete from followed where id = 1; commit");

            s.execute("begin isolation level repeatable read; set transaction snapshot '" + slot.getSnapshotName() + "'");
            expect("1", value(s, "select count(*) from followed"));
            s.execute("commit");

            List<LogSequenceNumber> positions = new ArrayList<>(), again = new ArrayList<>();
            PGReplicationStream stream = start(api, slot.getConsistentPoint());
            expect("BRIIC", transaction(stream, positions));
            LogSequenceNumber first = stream.getLastReceiveLSN();
            expect("BUUDC", transaction(stream, positions));
            expect(5, new HashSet<>(positions).size());
            stream.setFlushedLSN(first);
            stream.setAppliedLSN(first);
            stream.forceUpdateStatus();
            stream.close();
            expect("t", value(s, "select confirmed_flush_lsn >= '" + first.asString() + "' from pg_replication_slots"));

            stream = start(api, positions.get(3)); // inside the second transaction, which comes whole, with the same positions
            expect("BRUUDC", transaction(stream, again));
            expect(positions.subList(2, 5), again);
            stream.close();
            api.dropReplicationSlot("jdbc");
            expect("0", value(s, "select count(*) from pg_replication_slots"));
        }
    }
}
