// pgjdbc against the database in the PG* variables: java -cp postgresql.jar Jdbc.java. Fails with an exception.
import java.io.ByteArrayInputStream;
import java.io.StringReader;
import java.sql.*;
import java.util.*;
import org.postgresql.PGConnection;

public class Jdbc {
    static void expect(Object wanted, Object found) {
        if (!Objects.deepEquals(wanted, found)) {
            throw new AssertionError("expected " + wanted + ", found " + found);
        }
    }

    static List<String> column(ResultSet rows, String name) throws SQLException {
        List<String> values = new ArrayList<>();
        while (rows.next()) {
            values.add(rows.getString(name));
        }
        return values;
    }

    static void batchesAndKeys(Connection c) throws Exception {
        PreparedStatement insert = c.prepareStatement("insert into item (name, tags, details) values (?, ?, ?::jsonb)", new String[] {"id"});
        for (int i = 0; i < 20; i++) {
            insert.setString(1, "item " + i);
            insert.setArray(2, c.createArrayOf("text", new String[] {"a", null}));
            insert.setString(3, "{\"n\": " + i + "}");
            insert.addBatch();
        }
        insert.executeBatch();
        expect(20, column(insert.getGeneratedKeys(), "id").size());
        expect(1L, c.unwrap(PGConnection.class).getCopyAPI().copyIn("copy item (name) from stdin", new StringReader("copied\n")));
        PreparedStatement select = c.prepareStatement("select name from item where details ?? 'n' and id > ? order by id");
        select.setFetchSize(3);
        for (int i = 0; i < 8; i++) { // from the fifth run on, the statement is prepared in the server
            select.setInt(1, i);
            expect(20 - i, column(select.executeQuery(), "name").size());
        }
    }

    static void routines(Connection c) throws SQLException {
        CallableStatement function = c.prepareCall("{? = call names(?)}");
        function.registerOutParameter(1, Types.REF_CURSOR);
        function.setInt(2, 2);
        function.execute();
        expect(List.of("item 0", "item 1"), column((ResultSet) function.getObject(1), "name"));
        CallableStatement procedure = c.prepareCall("call twice(?)");
        procedure.setInt(1, 21);
        procedure.registerOutParameter(1, Types.INTEGER);
        procedure.execute();
        expect(42, procedure.getInt(1));
    }

    static void largeObjects(Connection c) throws SQLException {
        byte[] bytes = new byte[100000];
        new Random(1).nextBytes(bytes);
        PreparedStatement update = c.prepareStatement("update item set picture = ? where id = 1");
        update.setBlob(1, new ByteArrayInputStream(bytes));
        update.execute();
        ResultSet rows = c.createStatement().executeQuery("select picture from item where id = 1");
        rows.next();
        expect(bytes, rows.getBlob(1).getBytes(1, bytes.length));
    }

    static void metadata(DatabaseMetaData m) throws SQLException {
        expect(List.of("item"), column(m.getTables(null, "public", "%", new String[] {"TABLE"}), "TABLE_NAME"));
        expect(List.of("serial", "text", "_text", "jsonb", "oid"), column(m.getColumns(null, "public", "item", "%"), "TYPE_NAME"));
        expect(List.of("id"), column(m.getPrimaryKeys(null, "public", "item"), "COLUMN_NAME"));
        expect(List.of("item_pkey", "item_details"), column(m.getIndexInfo(null, "public", "item", false, true), "INDEX_NAME"));
        expect(List.of("names"), column(m.getFunctions(null, "public", "%"), "FUNCTION_NAME"));
        expect(List.of("n"), column(m.getProcedureColumns(null, "public", "twice", "n"), "COLUMN_NAME"));
        expect(true, column(m.getTypeInfo(), "TYPE_NAME").contains("jsonb"));
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, String> env = System.getenv();
        String url = "jdbc:postgresql://" + env.get("PGHOST") + ":" + env.get("PGPORT") + "/" + env.get("PGDATABASE");
        try (Connection c = DriverManager.getConnection(url, env.get("PGUSER"), "")) {
            c.setAutoCommit(false);
            c.createStatement().execute("""
                create table item (id serial primary key, name text, tags text[], details jsonb, picture oid);
                create index item_details on item using gin (details);
                create function names(n int) returns refcursor language plpgsql as $$
                    declare r refcursor;
                    begin open r for select name from item order by id limit n; return r; end $$;
                create procedure twice(inout n int) language plpgsql as $$ begin n := 2 * n; end $$""");
            batchesAndKeys(c);
            routines(c);
            largeObjects(c);
            metadata(c.getMetaData());
            c.commit();
        }
    }
}
