// Two workers that commit through the manual's settings for HikariCP. Each prints its number after a commit.
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.util.concurrent.locks.LockSupport;

public class User {
    static void work(HikariDataSource pool, int worker) {
        while (true) {
            try (var connection = pool.getConnection()) {
                connection.setAutoCommit(false);
                connection.createStatement().execute("UPDATE counters SET n = n + 1 WHERE worker = " + worker);
                connection.commit();
                System.out.println(worker);
            } catch (SQLException error) {
                System.err.println(error);
            }
            LockSupport.parkNanos(50_000_000);
        }
    }

    public static void main(String[] arguments) {
        var pool = new HikariDataSource(new HikariConfig("recipe.properties"));
        new Thread(() -> work(pool, 1)).start();
        work(pool, 2);
    }
}
